#include "services/program/profile.hpp"

#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"
#include "services/program/files.hpp"

#include <algorithm>
#include <filesystem>
#include <unistd.h>

namespace pessoa::program {

namespace {

// JSON values are copied and printed by recursion, and their objects are lists.
constexpr size_t profile_bytes_max = 64U << 10U;
constexpr int profile_depth_max = 32;

std::string config_root(const environment& env) {
  return base_directory(env, "XDG_CONFIG_HOME", ".config") + "/pessoa";
}

} // namespace

result<std::string> check_profile_name(std::string_view text) {
  bool good = !text.empty() && text.size() <= 64 && text.front() != '.' && text.front() != '-';
  for (char c : text)
    good = good
           && ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.'
               || c == '_' || c == '-');
  if (!good)
    return error{ec::invalid_argument,
                 pessoa::quoted(text)
                     + " is not a valid name: letters, digits, '.', '_' and '-', at most 64"};
  return std::string{text};
}

profile_store::profile_store(const environment& env) : root_(config_root(env)) {}

std::string profile_store::path(const std::string& name) const {
  return root_ + "/profiles/" + name + ".json";
}

result<profile> profile_store::load(const std::string& name) const {
  PESSOA_CHECK([&]() -> result<void> {
    PESSOA_TRY(auto checked, check_profile_name(name));
    (void)checked;
    return {};
  }());
  auto text = read_text_file(path(name), profile_bytes_max);
  if (!text && text.error().code == ec::not_found) {
    auto known = names();
    auto guess = nearest(name, {known.begin(), known.end()});
    return error{ec::not_found, "there is no profile " + pessoa::quoted(name)
                                    + (guess.empty() ? "; 'pessoa profile list' shows them"
                                                     : "; did you mean " + guess + "?")};
  }
  if (!text) return text.error();
  bool is_too_deep = false;
  auto parsed = json_io::try_parse<json>(*text, [&](int depth, json::parse_event_t, json&) {
    is_too_deep = is_too_deep || depth > profile_depth_max;
    return !is_too_deep;
  });
  auto damaged = error{ec::invalid_argument,
                       "the profile " + path(name) + " is damaged: repair the file, or move it away"};
  if (is_too_deep || !parsed.is_object() || !parsed.contains("bootstrap") || !parsed["bootstrap"].is_array())
    return damaged;
  profile out;
  out.name = name;
  for (auto& address : parsed["bootstrap"]) {
    if (!address.is_string()) return damaged;
    out.bootstrap.push_back(address.get<std::string>());
  }
  if (auto id = parsed.find("clusterId"); id != parsed.end() && id->is_string())
    out.cluster_id = id->get<std::string>();
  for (const auto& [key, into] :
       {std::pair{"secretFile", &out.secret_file}, {"clientSettings", &out.client_settings}})
    if (auto file = parsed.find(key); file != parsed.end() && file->is_string())
      *into = file->get<std::string>();
  if (auto dev = parsed.find("dev"); dev != parsed.end()) out.dev = *dev;
  return out;
}

result<void> profile_store::save(const profile& p) const {
  PESSOA_TRY(auto name, check_profile_name(p.name));
  json out{{"bootstrap", p.bootstrap}};
  if (!p.cluster_id.empty()) out["clusterId"] = p.cluster_id;
  if (!p.secret_file.empty()) out["secretFile"] = p.secret_file;
  if (!p.client_settings.empty()) out["clientSettings"] = p.client_settings;
  if (!p.dev.is_null()) out["dev"] = p.dev;
  return write_file(path(name), json_io::print(out, {.indent = 2, .replaces_invalid_utf8 = true}) + "\n");
}

void profile_store::remove(const std::string& name) const { ::unlink(path(name).c_str()); }

std::vector<std::string> profile_store::names() const {
  std::vector<std::string> out;
  std::error_code trouble;
  for (auto& entry : std::filesystem::directory_iterator{root_ + "/profiles", trouble}) {
    auto file = entry.path();
    if (file.extension() == ".json") out.push_back(file.stem().string());
  }
  std::sort(out.begin(), out.end());
  return out;
}

std::string profile_store::selected() const {
  auto text = read_text_file(root_ + "/selected");
  if (!text) return {};
  auto name = text->substr(0, text->find('\n'));
  return name;
}

result<void> profile_store::select(const std::string& name) const {
  if (name.empty()) {
    ::unlink((root_ + "/selected").c_str());
    return {};
  }
  return write_file(root_ + "/selected", name + "\n");
}

} // namespace pessoa::program
