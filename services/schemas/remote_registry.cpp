#include "services/schemas/remote_registry.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "schema/http/http_transport.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"

#include <algorithm>
#include <deque>
#include <mutex>
#include <set>

namespace pessoa::schemas {

namespace {

// An escape has up to six bytes.
constexpr size_t answer_bytes_max = 8 * registry::schema_bytes_max;
constexpr size_t remote_schemas_max = 3000;
constexpr size_t remote_versions_max = 100; // the newest; each costs a request
constexpr std::chrono::seconds answer_time_max{30};

struct remote_schema {
  struct reference {
    std::string name, path;
  };
  std::optional<int32_t> id;
  std::string type, text;
  std::vector<reference> references;
  std::optional<std::string> writers_rule = {};
};

std::string version_path(const std::string& subject, const std::string& version) {
  return "/subjects/" + percent_encode(subject) + "/versions/" + version;
}

bool has_member(const program::json& object, const char* name) {
  return object.contains(name) && !object[name].is_null();
}

std::optional<std::string> find_writers_rule(const program::json& rules) {
  for (const auto* kind : {"domainRules", "encodingRules"}) {
    if (!has_member(rules, kind)) continue;
    for (const auto& rule : rules[kind])
      if (rule.value("disabled", program::json{}) != true && rule.value("mode", program::json{}) != "READ")
        return rule.at("name").get<std::string>();
  }
  return std::nullopt;
}

// A reference without a context, as in :.eu:orders, has that of the subject that refers to it.
std::string in_context_of(const program::json& answer, const std::string& subject) {
  const auto parent = has_member(answer, "subject") ? answer["subject"].get<std::string>() : "";
  const auto end = parent.find(':', 1);
  const bool inherits = parent.starts_with(":.") && end != parent.npos && !subject.starts_with(":.");
  return inherits ? parent.substr(0, end + 1) + subject : subject;
}

std::optional<remote_schema> parse_answer(const std::string& body) {
  try {
    const auto answer = json_io::parse<program::json>(body);
    remote_schema out{{}, "AVRO", answer.at("schema").get<std::string>(), {}};
    if (has_member(answer, "schemaType")) answer["schemaType"].get_to(out.type);
    if (has_member(answer, "id") && answer["id"].is_number_integer() && answer["id"] > 0
        && answer["id"] <= INT32_MAX)
      out.id = answer["id"].get<int32_t>();
    if (has_member(answer, "ruleSet")) out.writers_rule = find_writers_rule(answer["ruleSet"]);
    if (!has_member(answer, "references")) return out;
    for (const auto& each : answer["references"]) {
      const auto version = each.at("version").get<int64_t>();
      // Old records may need a version that has been deleted since.
      out.references.push_back(
          {each.at("name").get<std::string>(),
           version_path(in_context_of(answer, each.at("subject").get<std::string>()),
                        version == -1 ? "latest" : std::to_string(version) + "?deleted=true")});
    }
    return out;
  } catch (const program::json::exception&) {
    return std::nullopt;
  }
}

// A proxy or a wrong path answers 404 too, but without one of these codes.
bool says_not_found(const http_response& answer) {
  if (answer.status != 404) return false;
  const auto body = json_io::try_parse<program::json>(answer.body);
  if (!body.contains("error_code") || !body["error_code"].is_number_integer()) return false;
  return body["error_code"].get<int64_t>() / 10 == 4040;
}

class remote_source final : public registry::schema_source {
public:
  remote_source(remote_registry where, const std::string& authority)
      : where_(std::move(where)), name_("the registry at " + authority),
        transport_({"pessoa/" PESSOA_VERSION, where_.ca_file, "the registry's CA file (--registry-ca)",
                    answer_bytes_max, answer_time_max}) {}

  client::result<registry::found_schema> find(const registry::schema_name& name) override {
    if (const std::lock_guard lock{known_mutex_}; known_.contains(name))
      return registry::found_schema{known_[name]};
    const auto what = "schema " + name.text();
    PESSOA_TRY(const auto found, get_named(name, what));
    PESSOA_TRY(auto parsed, parse(found, what));
    remember(name, parsed);
    return registry::found_schema{std::move(parsed)};
  }

  client::result<registry::identified_schema> latest(const std::string& subject) override {
    const auto what = "subject " + pessoa::quoted(subject);
    PESSOA_TRY(const auto found, get(version_path(subject, "latest"), what));
    if (!found.id) return not_a_registry("an answer without an id");
    PESSOA_TRY(auto parsed, parse(found, what));
    remember({*found.id}, parsed);
    return registry::identified_schema{*found.id, std::move(parsed), found.writers_rule};
  }

  client::result<std::vector<registry::schema_ptr>> versions(const std::string& subject) override {
    const auto what = "subject " + pessoa::quoted(subject);
    PESSOA_TRY(const auto body,
               get_body("/subjects/" + percent_encode(subject) + "/versions?deleted=true", what));
    const auto numbers = json_io::try_parse<program::json>(body);
    if (!numbers.is_array() || !std::ranges::all_of(numbers, &program::json::is_number_integer))
      return not_a_registry("something else than the versions of " + what);
    std::vector<registry::schema_ptr> out;
    for (auto i = numbers.size() - std::min(numbers.size(), remote_versions_max); i < numbers.size(); ++i) {
      const auto found = get(version_path(subject, program::print(numbers[i]) + "?deleted=true"), what);
      const auto parsed = found ? parse(*found, what) : found.error();
      if (parsed)
        out.push_back(*parsed);
      else if (parsed.error().code != ec::not_found && !registry::is_bad_record(parsed.error()))
        return parsed.error();
    }
    return out;
  }

private:
  struct gathered {
    std::set<std::string> begun, finished; // names
    std::deque<std::string> texts;
    std::vector<registry::dependency> dependencies;
  };

  // Also without the topic, for the results of a preview.
  void remember(const registry::schema_name& name, const registry::schema_ptr& schema) {
    const std::lock_guard lock{known_mutex_};
    if (known_.size() >= remote_schemas_max) known_.clear();
    known_[name] = schema;
    for (const bool is_key : {false, true})
      known_.try_emplace({name.id, is_key, name.guid}, schema);
  }

  // An id is unique only within a context, which Confluent's registry finds by the subject. Others take that for a filter.
  client::result<remote_schema> get_named(const registry::schema_name& name, const std::string& what) {
    if (name.id == 0) return get("/schemas/guids/" + name.guid, what, true);
    const auto path = "/schemas/ids/" + name.text();
    if (name.topic.empty()) return get(path, what);
    auto found =
        get(joined(path, "?subject=", percent_encode(name.topic), name.is_key ? "-key" : "-value"), what);
    return found || found.error().code != ec::not_found ? found : get(path, what);
  }

  [[nodiscard]] client::error not_a_registry(const std::string& answer) const {
    return client::with_remedy(ec::invalid_config, name_ + " gives " + answer,
                               "check the registry's URL, with its path");
  }

  [[nodiscard]] client::error unusable(const std::string& what, const std::string& reason) const {
    return client::with_remedy(ec::invalid_record, joined(what, " of ", name_, " cannot be used: ", reason),
                               "correct the schema in that registry");
  }

  // The body is never shown: a server may repeat the login.
  [[nodiscard]] client::error failure(const http_response& answer, const std::string& what) const {
    const auto status = "HTTP " + std::to_string(answer.status);
    if (says_not_found(answer))
      return client::with_remedy(ec::not_found, name_ + " has no " + what, "check the registry's URL");
    if (answer.may_pass()) return client::with_remedy(ec::disconnected, name_ + " answers " + status, "");
    if (answer.status == 401 || answer.status == 403)
      return client::with_remedy(
          ec::denied, name_ + " denies access with " + status,
          "check the registry's login (PESSOA_REGISTRY_LOGIN=USER:PASSWORD), and its rights");
    return not_a_registry(answer.is_redirect() ? "a redirect, which is not followed"
                                               : status + " for " + what);
  }

  client::result<std::string> get_body(const std::string& path, const std::string& what,
                                       bool may_lack_route = false) {
    const std::lock_guard lock{transport_mutex_};
    const auto answer =
        transport_.send({.method = "GET",
                         .url = where_.url + path,
                         .headers = {{"Accept", "application/vnd.schemaregistry.v1+json, application/json"},
                                     {"Confluent-Accept-Unknown-Properties", "true"}},
                         .user = where_.user,
                         .password = where_.password});
    if (!answer)
      return client::with_remedy(answer.error().code, "the registry at " + answer.error().message,
                                 transport_.remedy_for(answer.error()), answer.error().reason);
    if (may_lack_route && answer->status == 404) return {ec::not_found, name_ + " has no " + what};
    if (!answer->succeeded()) return failure(*answer, what);
    return answer->body;
  }

  client::result<remote_schema> get(const std::string& path, const std::string& what,
                                    bool may_lack_route = false) {
    PESSOA_TRY(const auto body, get_body(path, what, may_lack_route));
    auto parsed = parse_answer(body);
    if (!parsed) return not_a_registry("something else than a schema for " + what);
    return std::move(*parsed);
  }

  client::result<void> gather(const remote_schema& of, const std::string& what, gathered& into) {
    for (const auto& each : of.references) {
      if (into.finished.contains(each.name)) continue;
      const auto reference = "reference " + pessoa::quoted(each.name);
      if (!into.begun.insert(each.name).second) return unusable(what, "its " + reference + " needs itself");
      if (into.begun.size() > registry::references_max)
        return unusable(what, joined("it has more than ", registry::references_max, " references"));
      auto found = get(each.path, reference);
      if (!found)
        return found.error().code == ec::not_found ? unusable(what, "its " + reference + " does not exist")
                                                   : found.error();
      if (found->text.size() > registry::schema_bytes_max)
        return unusable(what, "its " + reference + " is too large");
      PESSOA_CHECK(gather(*found, what, into));
      into.dependencies.push_back({each.name, into.texts.emplace_back(std::move(found->text))});
      into.finished.insert(each.name);
    }
    return {};
  }

  client::result<registry::schema_ptr> parse(const remote_schema& found, const std::string& what) {
    const auto format = registry::parse_schema_format(found.type);
    if (!format) return unusable(what, "its type " + pessoa::quoted(found.type) + " is unknown");
    gathered references;
    PESSOA_CHECK(gather(found, what, references));
    auto parsed = registry::parse_schema(*format, found.text, references.dependencies);
    if (!parsed) return unusable(what, parsed.error().message);
    return std::move(*parsed);
  }

  const remote_registry where_;
  const std::string name_;
  std::mutex transport_mutex_, known_mutex_;
  http_transport transport_;
  std::map<registry::schema_name, registry::schema_ptr> known_;
};

// Returns USER:PASSWORD as it was written, or nothing.
std::string take_login(std::string& url) {
  const auto scheme_end = url.find("://");
  if (scheme_end == url.npos) return {};
  const auto begin = scheme_end + 3, at = url.rfind('@', url.find('/', begin));
  if (at == url.npos || at < begin) return {};
  auto login = url.substr(begin, at - begin);
  url.erase(begin, at + 1 - begin);
  return login;
}

} // namespace

client::result<std::shared_ptr<registry::schema_source>> make_remote_source(const remote_registry& where) {
  const auto refuse = [](const std::string& why) {
    return client::error{ec::invalid_argument, "the registry's URL " + why};
  };
  auto plain = where;
  if (const auto login = take_login(plain.url); plain.user.empty()) {
    const auto colon = login.find(':');
    plain.user = *percent_decode(login.substr(0, colon), bad_escape::keep);
    plain.password = *percent_decode(colon == login.npos ? "" : login.substr(colon + 1), bad_escape::keep);
  }
  if (plain.url.find_first_of("?#@") != plain.url.npos)
    return refuse("cannot have a query or a fragment; in a password, write / as %2F");
  while (plain.url.ends_with('/'))
    plain.url.pop_back();
  const auto parsed = parse_http_url(plain.url);
  if (!parsed) return refuse(parsed.error().message);
  return std::shared_ptr<registry::schema_source>{
      std::make_shared<remote_source>(std::move(plain), parsed->authority)};
}

} // namespace pessoa::schemas
