#include "pessoa/connect/settings.hpp"

#include "pessoa/connect/connector.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/local_path.hpp"
#include "schema/files/small_file.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

namespace pessoa::connect {

result<std::string> secret::reveal() const {
  if (kind_ == place::literal) return name_;
  std::string text;
  if (kind_ == place::variable) {
    const char* value = std::getenv(name_.c_str());
    if (value == nullptr)
      return blocked("the environment variable " + pessoa::quoted(name_) + " is not set",
                     "set it, or name a file: { file = \"PATH\" }");
    text = value;
  } else {
    auto content = read_text_file(name_);
    if (!content)
      return blocked(content.error().message, "name a file with the secret that this user can read");
    text = std::move(*content);
    if (text.ends_with('\n')) text.pop_back();
  }
  if (text.empty() || text.find_first_of(std::string_view{"\0\r\n", 3}) != text.npos)
    return blocked("the secret in " + pessoa::quoted(name_, 200)
                       + " is empty, or has a line break or a zero byte",
                   "store it as one line of UTF-8");
  return text;
}

settings::settings(std::string file, std::string section, std::string name,
                   std::map<std::string, entry> entries)
    : file_(std::move(file)), section_(std::move(section)), name_(std::move(name)),
      entries_(std::move(entries)) {}

// -- mistakes ---

error settings::mistake(const std::string& key, const std::string& why) const {
  const auto found = entries_.find(key);
  if (file_.empty())
    return blocked(why.starts_with("has no") ? "the " + section_ + ' ' + why : why, ""); // from flags
  return blocked(joined(file_, found == entries_.end() ? "" : joined(" line ", found->second.line), ": [",
                        section_, '.', name_, "] ", why),
                 section_ == "source" || section_ == "sink"
                     ? "docs/reference/connectors.md lists each connector's settings"
                     : "docs/reference/run.md lists the settings");
}

void settings::refuse(const std::string& key, const std::string& why) {
  if (!mistake_) mistake_ = mistake(key, key + ' ' + why);
}

void settings::require(const std::string& key) {
  if (!has(key)) refuse(key, "is missing");
}

// A misspelt key comes first: it is why another one is missing.
result<void> settings::verdict() const {
  for (const auto& [key, given] : entries_) {
    const auto table = key.substr(0, key.find('.'));
    if (asked_.contains(key) || (mistake_ && asked_.contains(table))) continue;
    const auto guess = nearest(table, {asked_.begin(), asked_.end()});
    return mistake(key, "has no setting " + pessoa::quoted(key)
                            + (guess.empty() || guess == table ? "" : "; did you mean " + guess + "?"));
  }
  return mistake_ ? *mistake_ : result<void>{};
}

// -- values ---

bool settings::has(const std::string& key) {
  asked_.insert(key);
  return entries_.contains(key);
}

template <class T>
const T* settings::find(const std::string& key, const char* expected) {
  if (!has(key)) return nullptr;
  const auto* value = std::get_if<T>(&entries_.at(key).value);
  if (value == nullptr) refuse(key, std::string{"must be "} + expected);
  return value;
}

std::string settings::text(const std::string& key, const std::string& fallback) {
  const auto* value = find<std::string>(key, "a text in quotation marks");
  if (value != nullptr && value->find('\0') != value->npos) refuse(key, "has a zero byte");
  return value != nullptr ? *value : fallback;
}

std::string settings::text(const std::string& key) {
  require(key);
  auto value = text(key, "");
  if (value.empty()) refuse(key, "is empty");
  return value;
}

std::vector<std::string> settings::texts(const std::string& key) {
  require(key);
  if (has(key) && std::holds_alternative<std::string>(entries_.at(key).value)) return {text(key)};
  const auto* list = find<std::vector<std::string>>(key, R"(a list of texts, such as ["a", "b"])");
  if (list == nullptr) return {};
  if (list->empty()) refuse(key, "is empty");
  for (const auto& each : *list) {
    if (each.empty() || each.find('\0') != each.npos)
      refuse(key, "has an entry that is empty, or has a zero byte");
    if (std::ranges::count(*list, each) > 1) refuse(key, "has " + pessoa::quoted(each) + " twice");
  }
  return *list;
}

std::string settings::choice(const std::string& key, const std::vector<std::string>& allowed) {
  auto value = text(key, allowed.front());
  if (std::ranges::find(allowed, value) != allowed.end()) return value;
  refuse(key, "is " + pessoa::quoted(value) + ", and must be one of " + program::join(allowed, ", "));
  return allowed.front();
}

bool settings::flag(const std::string& key) {
  const auto* value = find<bool>(key, "true or false, without quotation marks");
  return value != nullptr && *value;
}

int64_t settings::number(const std::string& key, int64_t fallback, int64_t min, int64_t max) {
  const auto* value = find<int64_t>(key, "a whole number, without quotation marks");
  if (value == nullptr) return fallback;
  if (*value < min || *value > max) refuse(key, joined("must be between ", min, " and ", max));
  return std::clamp(*value, min, max);
}

size_t settings::bytes(const std::string& key, size_t fallback, size_t min, size_t max) {
  if (!has(key)) return fallback;
  const auto* plain = std::get_if<int64_t>(&entries_.at(key).value);
  const auto amount = program::parse_amount(plain != nullptr ? std::to_string(*plain) : text(key), "bytes");
  if (amount && *amount >= min && *amount <= max) return *amount;
  refuse(key, joined("must be a size such as \"16MiB\", between ", min, " and ", max, " bytes",
                     amount ? "" : "; " + amount.error().message));
  return fallback;
}

std::chrono::milliseconds settings::duration(const std::string& key, std::chrono::milliseconds fallback) {
  const auto* given = find<std::string>(key, "a time with its unit, such as \"60s\"");
  if (given == nullptr) return fallback;
  const auto span = program::parse_duration(*given);
  if (span && *span <= std::chrono::hours{24}) return *span;
  refuse(key, "must be a time with its unit, such as \"60s\", and at most a day");
  return fallback;
}

std::string settings::directory() const {
  return std::filesystem::absolute(file_.empty() ? "flags" : file_).parent_path().lexically_normal();
}

std::string settings::path(const std::string& key) {
  if (!has(key)) return "";
  const auto given = text(key);
  if (const auto why = why_no_local_path(given)) refuse(key, *why);
  return std::filesystem::path{directory()} / given;
}

std::optional<secret> settings::secret(const std::string& key) {
  const auto* value = find<connect::secret>(key, R"(a secret: { env = "NAME" } or { file = "PATH" })");
  if (value == nullptr && !keys_in(key).empty())
    refuse(key, R"(must be { env = "NAME" } or { file = "PATH" })");
  return value != nullptr ? std::optional{*value} : std::nullopt;
}

std::optional<secret> settings::text_or_secret(const std::string& key) {
  if (!has(key) || !std::holds_alternative<std::string>(entries_.at(key).value)) return secret(key);
  return connect::secret{connect::secret::place::literal, text(key)};
}

std::vector<std::string> settings::keys_in(const std::string& table) {
  if (has(table)) refuse(table, "must be a table");
  std::vector<std::string> keys;
  for (const auto& [key, given] : entries_)
    if (key.starts_with(table + '.')) keys.push_back(key);
  return keys;
}

} // namespace pessoa::connect
