#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/files/small_file.hpp"
#include "schema/files/text_decoding.hpp"
#include "schema/http/aws_profiles.hpp"

#include <kj/io.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <system_error>
#include <tuple>

namespace pessoa {

namespace {

error bad_credentials(std::string why) { return {ec::invalid_argument, std::move(why)}; }

std::string without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto first = text.find_first_not_of(blanks);
  return first == text.npos ? "" : std::string{text.substr(first, text.find_last_not_of(blanks) + 1 - first)};
}

std::string without_quotes(const std::string& text) {
  const bool is_quoted =
      text.size() >= 2 && (text.front() == '"' || text.front() == '\'') && text.back() == text.front();
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

std::string with_home(const std::string& path) {
  const auto home = aws_variable("HOME");
  return path.starts_with("~/") && !home.empty() ? home + path.substr(1) : path;
}

enum class aws_file : uint8_t { own, config, credentials };

// AWS's tools try SSO, the keys of `credentials`, a process, and the keys of `config`, in this order.
void drop_outranked_sources(const aws_profile& added, std::map<std::string, std::string>& merged) {
  const bool has_sso = (merged.contains("sso_account_id") || merged.contains("sso_role_name"))
                       && (merged.contains("sso_session") || merged.contains("sso_start_url"));
  if (has_sso) merged.erase("credential_process");
  if (has_sso || (added.values.contains("credential_process") && !added.has_keys()))
    merged.erase("aws_access_key_id");
}

// `what` names the file in errors.
result<void> add_named_profiles(const std::string& path, const std::string& what, aws_file kind,
                                aws_profiles& into) {
  constexpr std::string_view word = "profile ";
  const auto text = read_aws_file(path);
  if (!text && text.error().code == ec::not_found && kind != aws_file::own) return {};
  auto parsed = text ? parse_aws_profiles(*text) : text.error();
  if (!parsed) return bad_credentials(joined(what, ": ", parsed.error().message));
  for (auto& [section, profile] : *parsed) {
    const bool has_word = section.starts_with(word) && kind != aws_file::credentials;
    if (kind == aws_file::config) {
      if (!has_word && section != "default") continue;
      if (profile.values.contains("credential_process")) profile.values.erase("aws_access_key_id");
    }
    auto& values =
        into[has_word ? without_quotes(without_blanks(section.substr(word.size()))) : section].values;
    // A token belongs to the keys beside it.
    if (profile.has_keys()) values.erase("aws_session_token");
    for (const auto& [name, value] : profile.values)
      values[name] = value;
    drop_outranked_sources(profile, values);
  }
  return {};
}

} // namespace

std::string aws_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : without_blanks(value);
}

result<std::string> read_aws_file(const std::string& path) {
  // No error shows the path: it may be a key that was given in its place.
  const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC)};
  if (file.get() < 0)
    return {errno == ENOENT ? ec::not_found : ec::invalid_argument, std::generic_category().message(errno)};
  PESSOA_TRY(auto raw, read_descriptor(file.get(), "it", settings_bytes_max));
  PESSOA_TRY(auto text, decode_text(std::move(raw), "it"));
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return text;
}

result<s3_credentials> checked_credentials(s3_credentials given) {
  for (const auto* text : {&given.access_key, &given.secret_key, &given.session_token})
    if (std::ranges::any_of(*text, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
      return bad_credentials("a key or the session token has a control character");
  return given;
}

std::string aws_profile::value(const std::string& name) const {
  const auto found = values.find(name);
  return found == values.end() ? "" : without_quotes(found->second);
}

bool aws_profile::has_keys() const {
  return !value("aws_access_key_id").empty() || !value("export aws_access_key_id").empty();
}

result<s3_credentials> aws_profile::keys() const {
  const std::string start = value("aws_access_key_id").empty() ? "export " : "";
  for (const std::string needed : {"aws_access_key_id", "aws_secret_access_key"})
    if (value(start + needed).empty()) return bad_credentials("it lacks a line " + needed + " = KEY");
  return checked_credentials({value(start + "aws_access_key_id"), value(start + "aws_secret_access_key"),
                              value(start + "aws_session_token")});
}

result<aws_profiles> parse_aws_profiles(std::string_view text) {
  aws_profiles profiles;
  std::string profile = "default";
  size_t number = 0, last_indent = 0;
  std::string* last_value = nullptr;
  for (const auto& raw : split_at(with_line_feeds(text), '\n')) {
    ++number;
    const auto line = without_blanks(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    const auto indent = raw.find_first_not_of(" \t");
    const auto end = line.starts_with('[') ? line.rfind(']') : line.npos;
    if (last_value != nullptr && indent > last_indent) {
      *last_value += (last_value->empty() ? "" : " ") + line;
    } else if (end != line.npos) {
      last_value = nullptr;
      profile = without_blanks(line.substr(1, end - 1));
      profiles.try_emplace(profile);
    } else if (const auto equals = line.find_first_of("=:"); equals != line.npos) {
      last_value = &profiles[profile].values[lower_case(without_blanks(line.substr(0, equals)))];
      *last_value = without_blanks(line.substr(equals + 1));
      last_indent = indent;
    } else {
      return bad_credentials(joined("line ", number, " must be like aws_access_key_id = KEY, or [default]"));
    }
  }
  return profiles;
}

result<aws_profile> default_aws_profile(const aws_profiles& profiles) {
  if (profiles.empty()) return aws_profile{};
  const auto found = profiles.size() == 1 ? profiles.begin() : profiles.find("default");
  if (found == profiles.end())
    return bad_credentials(
        "it has several profiles; name one of them [default], or choose one with bucket-profile");
  return found->second;
}

result<aws_profiles> read_named_aws_profiles(const std::string& file) {
  aws_profiles out;
  if (!file.empty()) {
    PESSOA_CHECK(add_named_profiles(file, "the file of bucket-credentials", aws_file::own, out));
    return out;
  }
  const auto home = aws_variable("HOME");
  for (const auto& [variable, usual, kind] :
       {std::tuple{"AWS_CONFIG_FILE", "config", aws_file::config},
        std::tuple{"AWS_SHARED_CREDENTIALS_FILE", "credentials", aws_file::credentials}}) {
    if (const auto path = aws_variable(variable); !path.empty())
      PESSOA_CHECK(add_named_profiles(with_home(path), joined("the file of ", variable), kind, out));
    else if (!home.empty())
      PESSOA_CHECK(add_named_profiles(joined(home, "/.aws/", usual), joined("~/.aws/", usual), kind, out));
  }
  return out;
}

bool names_missing_aws_file(const char* variable) {
  const auto path = aws_variable(variable);
  if (path.empty()) return false;
  const auto text = read_aws_file(with_home(path));
  return !text && text.error().code == ec::not_found;
}

} // namespace pessoa
