#include "kafka/handlers/config_changes.hpp"

#include "api/queue_settings.hpp"
#include "kafka/handlers/topic_settings.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/records/queue_defaults.hpp"

#include <set>

namespace pessoa::kafka {

namespace {

using alteration = alter_topic_request;

struct open_changes {
  exchange x;
  std::shared_ptr<const config_changes> asked;
  std::set<std::pair<int8_t, std::string_view>> twice; // resources that stand in the request more than once
  std::vector<result<void>> outcomes;
};

std::vector<std::string_view> parts_of(std::string_view list) {
  std::vector<std::string_view> out;
  while (!list.empty()) {
    auto end = std::min(list.find(','), list.size());
    if (end > 0) out.push_back(list.substr(0, end));
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return out;
}

std::string with_parts(std::string_view now, std::string_view change, config_operation operation) {
  auto parts = parts_of(now);
  for (auto part : parts_of(change)) {
    auto found = std::find(parts.begin(), parts.end(), part);
    if (operation == config_operation::subtract && found != parts.end()) parts.erase(found);
    if (operation == config_operation::append && found == parts.end()) parts.push_back(part);
  }
  std::string out;
  for (auto part : parts)
    out.append(out.empty() ? "" : ",").append(part);
  return out;
}

// The value that the setting is to have.
result<std::string> value_of(const config_change& in, const actors::topic_route& topic) {
  if (!in.value) return error{ec::invalid_argument, pessoa::quoted(in.name) + " has no value"};
  if (in.operation == config_operation::set) return *in.value;
  for (auto& setting : show_settings(topic.config, topic.chosen, 1, false)) {
    if (setting.name != in.name) continue;
    if (setting.type == config_type::list) return with_parts(setting.value, *in.value, in.operation);
    return error{ec::invalid_config,
                 in.name + " is not a list: it can be set, but not appended to or subtracted from"};
  }
  return with_parts("", *in.value, in.operation); // it has no effect and was never set, or is unknown
}

result<void> add(const config_change& in, const actors::topic_route& topic, alteration& out) {
  if (in.operation < config_operation::set || in.operation > config_operation::subtract)
    return {ec::invalid_argument, "operation " + std::to_string(static_cast<int>(in.operation)) + " on "
                                      + pessoa::quoted(in.name)
                                      + " is not one of set (0), delete (1), append (2), subtract (3)"};
  if (in.operation == config_operation::remove) {
    // Any name may be deleted: MirrorMaker deletes all that are at their default in a newer Kafka.
    if (is_setting_name(in.name)) out.config[in.name] = ""; // back to the default
    return {};
  }
  PESSOA_TRY(auto value, value_of(in, topic));
  if (value.empty() && is_setting_name(in.name) && !classify_setting(in.name, value))
    return {ec::invalid_config,
            pessoa::quoted(in.name) + " needs a value; delete the setting to restore its default"};
  // The controller trims values, and takes an empty one for a deletion.
  out.config[in.name] = value.empty() ? " " : std::move(value);
  return {};
}

// Kafka's reassignment tool sets and clears these around every move. Moves have one budget here.
bool is_throttle(std::string_view name) {
  return name == "leader.replication.throttled.rate" || name == "follower.replication.throttled.rate"
         || name == "replica.alter.log.dirs.io.max.bytes.per.second";
}

// A setting that the resource cannot have may be deleted.
bool has_effect(const resource_change& of, const config_change& change) {
  if (of.type == broker_resource && is_throttle(change.name)) return false;
  if (change.operation != config_operation::remove) return true;
  return of.type == topic_resource || (of.type == group_resource && api::is_queue_setting(change.name));
}

bool changes_nothing(const resource_change& in, bool replaces) {
  const bool has_no_settings = in.type == broker_resource || in.type == client_metrics_resource;
  return (has_no_settings || (in.type == group_resource && !replaces))
         && std::ranges::none_of(in.configs, [&in](const auto& change) { return has_effect(in, change); });
}

result<void> check_once(const open_changes& r, const resource_change& in) {
  if (r.twice.contains({in.type, in.name}))
    return error{ec::invalid_argument, pessoa::quoted(in.name) + " is in the request twice"};
  std::set<std::string_view> seen;
  for (const auto& change : in.configs)
    if (!seen.insert(change.name).second)
      return error{ec::invalid_argument, pessoa::quoted(change.name) + " is changed twice in one request"};
  return {};
}

result<peer::configure_queue> read_queue_change(const open_changes& r, const resource_change& in) {
  PESSOA_CHECK(check_once(r, in));
  peer::configure_queue out{{}, r.asked->replace, r.asked->validate_only};
  for (const auto& change : in.configs) {
    if (!has_effect(in, change)) continue;
    const bool sets = change.operation == config_operation::set;
    if (!sets && change.operation != config_operation::remove)
      return error{ec::invalid_config,
                   pessoa::quoted(change.name) + " is not a list: it can only be set or deleted"};
    if (sets && !change.value)
      return error{ec::invalid_argument, pessoa::quoted(change.name) + " has no value"};
    // An empty value restores every other default, but turns dead letters off.
    out.changes[change.name] = sets                                       ? *change.value
                               : change.name == dead_letter_topic_setting ? default_letter_topic(in.name)
                                                                          : "";
  }
  return out;
}

result<alteration> read(const open_changes& r, const resource_change& in) {
  PESSOA_CHECK(check_once(r, in));
  if (in.type == broker_resource)
    return error{ec::invalid_argument,
                 "the settings of a broker are given when it starts, and cannot be changed here"};
  if (in.type != topic_resource)
    return error{ec::invalid_argument, "resources of type " + std::to_string(in.type)
                                           + " have no settings here: topics (2) and share groups (32) have"};
  auto routes = r.x.to().routes();
  PESSOA_TRY(auto* topic, routes->topic_named(in.name));
  alteration out;
  out.name = in.name;
  out.replaces_config = r.asked->replace;
  out.validate_only = r.asked->validate_only;
  for (const auto& change : in.configs)
    PESSOA_CHECK(add(change, *topic, out));
  return out;
}

kj::Promise<void> change_next(const std::shared_ptr<open_changes>& r) {
  while (r->outcomes.size() < r->asked->resources.size()) {
    const auto& in = r->asked->resources[r->outcomes.size()];
    if (auto allowed = permit_settings(r->x.to(), api::rights::change_settings, in.type, in.name);
        !allowed || changes_nothing(in, r->asked->replace)) {
      r->outcomes.push_back(std::move(allowed));
      continue;
    }
    if (in.type == group_resource) {
      auto change = read_queue_change(*r, in);
      auto done = change ? r->x.to().configure_queue(in.name, std::move(*change))
                         : kj::Promise<result<void>>{result<void>{change.error()}};
      return done.then([r](result<void> outcome) {
        r->outcomes.push_back(std::move(outcome));
        return change_next(r);
      });
    }
    auto wanted = read(*r, in);
    if (wanted)
      return r->x.to().alter_topic(std::move(*wanted)).then([r](result<controller_outcome> done) {
        r->outcomes.push_back(done ? result<void>{} : done.error());
        return change_next(r);
      });
    r->outcomes.emplace_back(wanted.error());
  }
  return kj::READY_NOW;
}

} // namespace

kj::Promise<std::vector<result<void>>> change_configs(exchange x,
                                                      std::shared_ptr<const config_changes> asked) {
  auto r = std::make_shared<open_changes>(open_changes{std::move(x), std::move(asked), {}, {}});
  std::set<std::pair<int8_t, std::string_view>> seen;
  for (auto& in : r->asked->resources)
    if (!seen.emplace(in.type, in.name).second) r->twice.emplace(in.type, in.name);
  return change_next(r).then([r] { return std::move(r->outcomes); });
}

} // namespace pessoa::kafka
