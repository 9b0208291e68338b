#include "api/front.hpp"

#include "api/bridge.hpp"
#include "api/cut_rights.hpp"
#include "api/doubtful_change.hpp"
#include "api/letter_defaults.hpp"
#include "api/rights.hpp"
#include "api/user_listing.hpp"
#include "schema/access/match_checks.hpp"
#include "schema/base/joined.hpp"
#include "schema/default_retention.hpp"
#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"

#include <algorithm>
#include <iterator>

namespace pessoa::api {

namespace {

constexpr auto audit_wait_max = 10 * kj::SECONDS; // shorter than clients wait, so that they hear the reason

result<const actors::topic_route*> writable_topic(const actors::routing_snapshot& routes,
                                                  const topic_id& id) {
  auto* topic = routes.find(id);
  if (topic == nullptr) return no_topic_with_id(id);
  if (auto* internal = find_internal_topic(topic->name))
    return error{ec::denied, joined("only ", internal->owner, " may change the records of ", internal->name)};
  return topic;
}

template <class T>
bool succeeded(const result<T>& done) {
  return done.ok();
}
bool succeeded(const result<protocol::group_answer>& done) {
  if (!done) return false;
  if (auto* deleted = std::get_if<protocol::offsets_deleted>(&*done))
    return std::ranges::count(deleted->partitions, protocol::group_error::none) > 0;
  if (const auto* opened = std::get_if<protocol::queue_opened>(&*done)) return !opened->existed;
  return std::get<protocol::group_acknowledged>(*done).error == protocol::group_error::none;
}

// Kafka's tools send settings that mean nothing here. All other callers are told so, and the controller reports the
// remaining mistakes.
result<void> refuse_kafka_only_settings(const caller& who, const std::map<std::string, std::string>& config) {
  if (who.protocol == client_protocol::kafka) return {};
  for (const auto& [name, value] : config) {
    const auto kind = classify_setting(name, value);
    if (value.empty() || !kind) continue;
    PESSOA_CHECK(topic_config{}.set(name, value));
  }
  return {};
}

// A user who asks for uploads must not believe that they happen. A topic that has the value keeps it.
result<void> refuse_uploads_without_bucket(const front& node, const std::string& topic,
                                           const std::map<std::string, std::string>& config) {
  const auto given = config.find(std::string{remote_storage_setting});
  if (given == config.end() || !asks_for_bucket(given->first, given->second) || node.has_bucket()) return {};
  const auto routes = node.routes();
  if (const auto* known = routes->find(topic);
      known != nullptr && known->config.remote_storage && known->chosen.contains(given->first))
    return {};
  return error{ec::invalid_config,
               joined(given->first, "=true needs a bucket: start the nodes with --bucket, or leave it out")};
}

// The settings are stored too, because a node of an earlier release goes by the stored ones.
create_topic_request as_internal_topic(create_topic_request request, int32_t offsets_partitions) {
  if (request.partitions == -1)
    request.partitions = request.name == offsets_topic ? offsets_partitions : transactions_topic_partitions;
  request.config = effective_config(request.name, std::move(request.config));
  return request;
}

int64_t partitions_of(const actors::routing_snapshot& routes, const std::string& name) {
  const auto* topic = routes.find(name);
  return topic != nullptr ? std::ssize(topic->partitions) : 0;
}

struct creation {
  std::set<std::string> names;
  instant deadline;
  creation_errors failed;
};

// One at a time: a request with thousands of names must not fill the controller's queue.
kj::Promise<void> create_next(front& node, const std::shared_ptr<creation>& state) {
  if (state->names.empty()) return kj::READY_NOW;
  if (node.time().now() >= state->deadline) {
    for (auto& name : state->names)
      state->failed.emplace(
          name, error{ec::timed_out, "topic '" + name + "' was not created: its turn did not come in time"});
    return kj::READY_NOW;
  }
  create_topic_request request;
  request.name = *state->names.begin();
  request.committed_only = node.who().protocol != client_protocol::kafka;
  state->names.erase(state->names.begin());
  auto name = request.name;
  return node.create_topic(std::move(request)).then([&node, state, name](result<controller_outcome> done) {
    if (!done && done.error().code != ec::topic_exists)
      state->failed.emplace(name, done.error());
    else if (!done && node.routes()->find(name) == nullptr)
      state->failed.emplace(name, error{ec::leader_not_available,
                                        "topic '" + name + "' exists, but this node does not know it yet"});
    return create_next(node, state);
  });
}

} // namespace

error no_topic_with_id(const topic_id& id) {
  return {ec::unknown_topic_id, "there is no topic with the id " + pessoa::to_string(id)};
}

error still_restoring(const actors::topic_route& topic) {
  if (topic.restore.mirror)
    return {ec::topic_restoring, "topic " + pessoa::quoted(topic.name)
                                     + " is a mirror, and takes records only after 'pessoa mirror promote'"};
  return {ec::topic_restoring, "topic " + pessoa::quoted(topic.name) + " is being restored"};
}

void front::identify(client_protocol protocol, std::string client_id) {
  who_.protocol = protocol;
  who_.client_id = std::move(client_id);
  quotas_.forget();
}

bool front::has_bucket() const { return !routes()->archive.is_nil() || view().bucket != nullptr; }

instant front::deadline_in(uint32_t ms) const {
  return time().now() + std::chrono::milliseconds{std::min(ms, wait_ms_max)};
}

kj::Promise<void> front::after(duration span) {
  return loop().timer().afterDelay(span.count() * kj::NANOSECONDS);
}

std::function<kj::Promise<result<void>>()> front::change_logger(const std::string& action) {
  return [&sink = log(), &on = loop(), auditor = security(), who = who_,
          action]() -> kj::Promise<result<void>> {
    sink.info("admin", to_string(who) + " " + action);
    if (auditor == nullptr) return result<void>{};
    auto line = bridge<bool>(on, {ec::shutting_down, "the node is stopping"});
    auditor->audit_change(who, action, std::move(line.reply));
    auto too_late = on.timer().afterDelay(audit_wait_max).then([] {
      return result<bool>{ec::timed_out, "its disk does not answer"};
    });
    return line.promise.exclusiveJoin(kj::mv(too_late)).then([](const result<bool>& synced) -> result<void> {
      if (synced) return {};
      return {ec::unknown_result,
              joined("the change is made, but the audit log may lack it: ", synced.error().message,
                     "; mend the file that --audit-log names, and do not repeat the change")};
    });
  };
}

template <class T>
kj::Promise<result<T>> front::logged(const std::string& action, kj::Promise<result<T>> done) {
  done = audited_if_in_doubt(security(), who_, action, kj::mv(done));
  return done.then([log_change = change_logger(action)](result<T> outcome) -> kj::Promise<result<T>> {
    if (!succeeded(outcome)) return outcome;
    return log_change().then([outcome = std::move(outcome)](const result<void>& synced) mutable -> result<T> {
      PESSOA_CHECK(synced);
      return std::move(outcome);
    });
  });
}
template kj::Promise<result<controller_outcome>> front::logged(const std::string& action,
                                                               kj::Promise<result<controller_outcome>> done);

kj::Promise<result<controller_outcome>> front::change_access(access_changed change) {
  auto allowed = permit_access_change(change);
  if (allowed && change.entries() > protocol::access_change_entries_max)
    allowed = routes()->access->check(change);
  if (!allowed) return result<controller_outcome>{allowed.error()};
  if (const auto matches = check_can_match(change, list_users(*routes()->access)); !matches)
    log().warn("access", matches.error().message);
  const auto action = describe_access_change(change);
  return logged(action, send_to_controller(std::move(change)));
}

// -- one partition ---

admission front::produce(produce_request request, actors::responder_ptr<protocol::produced> reply) {
  admission out;
  auto snapshot = routes();
  auto topic = writable_topic(*snapshot, request.to.topic);
  if (auto allowed = permit_batch(request); !allowed) topic = allowed.error();
  if (topic && (*topic)->restore.running) topic = still_restoring(**topic);
  if (!topic) {
    reply->answer(topic.error());
    return out;
  }
  auto partition = request.to.index;
  auto relayed_for = std::move(request.relayed_for);
  auto command = make_produce_command(std::move(request), (*topic)->config, out.wrong_record);
  if (!command) {
    // A registration waits only for the present leaders, so a deposed one may lack a schema's id.
    if (const auto& config = (*topic)->config;
        command.error().code == ec::invalid_record && (config.key_guard || config.value_guard))
      refuse_as_leader(**topic, partition, command.error(), reply);
    else
      reply->answer(command.error());
    return out;
  }
  if ((*command)->facts.header.transactional()) (*command)->origin = origin(std::move(relayed_for));
  (*command)->reply = std::move(reply);
  send_batch(*snapshot, **topic, partition, std::move(*command));
  out.accepted = true;
  return out;
}

kj::Promise<result<protocol::produced>> front::produce(produce_request request) {
  auto made = bridge<protocol::produced>(loop(), actors::leader_has_ended());
  produce(std::move(request), std::move(made.reply));
  return kj::mv(made.promise);
}

kj::Promise<result<offset>> front::delete_records(const topic_id& topic, partition_id partition,
                                                  offset before) {
  auto snapshot = routes();
  auto found = writable_topic(*snapshot, topic);
  if (found && (*found)->name == schemas_topic)
    found = error{ec::invalid_config, joined("the records of ", schemas_topic,
                                             " are never deleted: use `pessoa schema delete` for a schema")};
  if (auto allowed = api::permit(*this, rights::delete_records, topic); !allowed) found = allowed.error();
  if (!found) return result<offset>{found.error()};
  auto records = before == offset{-1} ? "all records" : joined("the records before offset ", before);
  return logged(joined("deleted ", records, " of ", (*found)->name, "[", partition, "]"),
                send_deletion(topic, partition, before));
}

// -- consumer groups ---

kj::Promise<result<protocol::group_answer>> front::ask_group(const std::string& group,
                                                             protocol::group_request request) {
  const auto* fetch = std::get_if<protocol::fetch_offsets>(&request);
  if (auto allowed = fetch != nullptr ? permit_fetch(*this, *fetch)
                                      : api::permit(*this, needs_of(request), resource_kind::group, group);
      !allowed)
    return result<protocol::group_answer>{allowed.error()};
  if (std::holds_alternative<protocol::delete_group>(request))
    return logged("deleted consumer group " + pessoa::quoted(group),
                  send_to_group(group, std::move(request)));
  if (std::holds_alternative<protocol::delete_offsets>(request))
    return logged("deleted offsets of consumer group " + pessoa::quoted(group),
                  send_to_group(group, std::move(request)));
  auto* share = std::get_if<protocol::share_request>(&request);
  if (share != nullptr) {
    share->first_settings = first_queue_settings(*this, *share);
    share->first_chooser = first_queue_chooser(*this, *share);
    if (const auto* seek = std::get_if<protocol::seek_queue>(&share->what);
        seek != nullptr && !(seek->positions.empty() && seek->restored_topics.empty()))
      return logged("reset the offsets of queue " + pessoa::quoted(group),
                    seek->positions.empty() ? send_to_group(group, std::move(request)) : send_seek(*share));
    if (const auto* open = std::get_if<protocol::open_queue>(&share->what);
        open != nullptr && open->create_with && !open->validate_only)
      return logged("created queue " + pessoa::quoted(group), send_to_group(group, std::move(request)));
    if (const auto* forget = std::get_if<protocol::forget_queue_topics>(&share->what);
        forget != nullptr && !forget->topics.empty())
      return logged("deleted offsets of queue " + pessoa::quoted(group),
                    send_to_group(group, std::move(request)));
  }
  if (auto* commit = std::get_if<protocol::commit_offsets>(&request);
      commit != nullptr && commit->transaction)
    commit->transaction->origin = origin(commit->transaction->origin);
  auto add_caller = [this](auto* member) {
    if (member == nullptr) return;
    member->client_id = who_.client_id;
    member->client_host = who_.host();
  };
  add_caller(std::get_if<protocol::join_group>(&request));
  add_caller(std::get_if<protocol::consumer_group_heartbeat>(&request));
  if (share != nullptr) add_caller(std::get_if<protocol::share_heartbeat>(&share->what));
  return send_to_group(group, std::move(request));
}

kj::Promise<result<protocol::groups_listed>> front::list_groups() {
  using listed = result<protocol::groups_listed>;
  auto snapshot = routes();
  auto* topic = snapshot->find(offsets_topic);
  auto count = topic != nullptr ? topic->partitions.size() : 0;
  auto all = kj::heapArrayBuilder<kj::Promise<listed>>(count);
  for (size_t i = 0; i < count; ++i)
    all.add(groups_of(partition_id{static_cast<int32_t>(i)}));
  return kj::joinPromises(all.finish()).then([](kj::Array<listed> lists) -> listed {
    protocol::groups_listed out;
    for (auto& list : lists) {
      if (!list && list.error().code == ec::not_leader) continue; // another node lists them
      if (!list) return list.error();
      std::move(list->groups.begin(), list->groups.end(), std::back_inserter(out.groups));
    }
    return out;
  });
}

kj::Promise<result<void>> front::ensure_internal_topic(std::string_view name) {
  if (routes()->find(name) != nullptr) return result<void>{};
  create_topic_request request;
  request.name = name;
  // The node creates it for itself, so it is not the caller's change.
  return send_to_controller(as_internal_topic(std::move(request), offsets_partitions()))
      .then([this](result<controller_outcome> made) -> kj::Promise<result<void>> {
        // Another node may have been faster.
        if (!made && made.error().code != ec::topic_exists) return result<void>{made.error()};
        return all_ready().then([] { return result<void>{}; });
      });
}

// -- transactions ---

kj::Promise<result<protocol::transaction_answer>>
front::ask_transaction(protocol::transaction_request request) {
  using outcome = result<protocol::transaction_answer>;
  const auto id = *protocol::transactional_id_of(request);
  if (auto allowed = api::permit(*this, needs_of(request), resource_kind::transactional_id, id); !allowed)
    return outcome{allowed.error()};
  const auto snapshot = routes();
  const auto* topic = snapshot->find(transactions_topic);
  if (topic == nullptr) return outcome{ec::not_leader, "there is no transaction coordinator yet"};
  const bool aborts = std::holds_alternative<protocol::force_abort>(request);
  auto sent = send_to_transactions(partition_of_group(id, topic->partitions.size()), std::move(request));
  return aborts ? logged("aborted the transaction of " + pessoa::quoted(id), kj::mv(sent)) : kj::mv(sent);
}

kj::Promise<result<void>> front::request_abort(const partition_key& key, const producer_identity& producer) {
  send_abort(key, producer);
  return change_logger(joined("asked to abort the transaction of producer ", producer.producer))();
}

// -- the cluster ---

kj::Promise<result<controller_outcome>> front::create_topic(create_topic_request request) {
  if (auto allowed = permit_change(*this, request); !allowed)
    return result<controller_outcome>{allowed.error()};
  add_default_retention(request, default_retention_ms(), routes()->feature_level);
  if (request.restore_source != 0) { // with all the settings that the topic had, Kafka's too
    auto action =
        joined("began to ", request.mirror ? "mirror" : "restore", " topic ", pessoa::quoted(request.name));
    return logged(action, send_to_controller(std::move(request)));
  }
  if (auto checked = refuse_kafka_only_settings(who_, request.config); !checked)
    return result<controller_outcome>{checked.error()};
  if (auto checked = refuse_uploads_without_bucket(*this, request.name, request.config); !checked)
    return result<controller_outcome>{checked.error()};
  if (is_internal_topic(request.name)) request = as_internal_topic(std::move(request), offsets_partitions());
  if (request.partitions == -1) request.partitions = request.name == schemas_topic ? 1 : default_partitions();
  if (request.validate_only) return send_to_controller(std::move(request));
  const bool is_metered = !is_internal_topic(request.name) && routes()->find(request.name) == nullptr;
  if (auto charged = charge_mutations(is_metered ? request.partitions : 0); !charged)
    return result<controller_outcome>{charged.error()};
  auto action = "created topic " + pessoa::quoted(request.name);
  return logged(action, send_to_controller(std::move(request)));
}

kj::Promise<result<controller_outcome>> front::alter_topic(alter_topic_request request) {
  if (auto allowed = permit_change(*this, request); !allowed)
    return result<controller_outcome>{allowed.error()};
  if (auto checked = refuse_kafka_only_settings(who_, request.config); !checked)
    return result<controller_outcome>{checked.error()};
  if (auto checked = refuse_uploads_without_bucket(*this, request.name, request.config);
      !checked && request.restore_source == 0)
    return result<controller_outcome>{checked.error()};
  if (const auto known = routes(); const auto* topic = known->find(request.name))
    prevent_implied_retention(request, topic->chosen, known->feature_level);
  if (request.partitions == -1) return send_alteration(std::move(request));
  return check_can_grow(request).then(
      [this, request](const result<void>& can) -> kj::Promise<result<controller_outcome>> {
        if (!can) return result<controller_outcome>{can.error()};
        return send_alteration(request);
      });
}

kj::Promise<result<controller_outcome>> front::send_alteration(alter_topic_request request) {
  if (request.validate_only) return send_to_controller(std::move(request));
  if (const auto present = partitions_of(*routes(), request.name); present > 0)
    if (auto charged = charge_mutations(request.partitions - present); !charged)
      return result<controller_outcome>{charged.error()};
  auto action =
      (request.restore_source != 0 ? "restored topic " : "altered topic ") + pessoa::quoted(request.name);
  request.config.erase(std::string{keys_unchecked_setting}); // only prepare_lookups() may confirm it
  if (!has_bucket() || std::ranges::none_of(request.config, [](const auto& setting) {
        return is_index_setting(setting.first);
      }))
    return logged(action, send_to_controller(std::move(request)));
  return check_can_be_indexed(request).then(
      [this, action, request](const result<void>& can) -> kj::Promise<result<controller_outcome>> {
        if (!can) return result<controller_outcome>{can.error()};
        return logged(action, send_to_controller(request));
      });
}

kj::Promise<result<controller_outcome>> front::delete_topic(std::string name) {
  if (auto allowed = permit_deletion(name); !allowed) return result<controller_outcome>{allowed.error()};
  if (auto charged = charge_mutations(partitions_of(*routes(), name)); !charged)
    return result<controller_outcome>{charged.error()};
  auto action = "deleted topic " + pessoa::quoted(name);
  return logged(action, send_to_controller(delete_topic_request{std::move(name), std::nullopt}));
}

kj::Promise<result<controller_outcome>> front::delete_topic(topic_id id) {
  auto snapshot = routes();
  auto* topic = snapshot->find(id);
  if (auto allowed = topic != nullptr && sees_topic(*this, topic->name)
                         ? permit_deletion(topic->name)
                         : api::permit(*this, rights::see_topic, id);
      !allowed)
    return result<controller_outcome>{allowed.error()};
  if (auto charged = charge_mutations(topic != nullptr ? std::ssize(topic->partitions) : 0); !charged)
    return result<controller_outcome>{charged.error()};
  return logged("deleted topic " + (topic != nullptr ? pessoa::quoted(topic->name) : pessoa::to_string(id)),
                send_to_controller(delete_topic_request{{}, id}));
}

kj::Promise<result<controller_outcome>> front::acknowledge_recovery() {
  if (auto allowed = api::permit(*this, rights::operate_cluster, resource_kind::cluster); !allowed)
    return result<controller_outcome>{allowed.error()};
  if (auto now = routes(); now->recovery.removed.empty() && now->losses.empty())
    return result<controller_outcome>{ec::not_found,
                                      "this cluster was never recovered and reports no lost records, "
                                      "so there is nothing to acknowledge"};
  return logged("acknowledged the recovery and the lost records",
                send_to_controller(acknowledge_recovery_request{}));
}

kj::Promise<result<std::vector<actors::lost_offsets>>>
front::accept_loss(const partition_key& key, const partition_origin& in_bucket, const std::string& name) {
  return logged("accepted the loss of records in " + name, send_loss_acceptance(key, in_bucket));
}

kj::Promise<result<controller_outcome>> front::operate(operator_request request) {
  if (auto allowed = permit_change(*this, request); !allowed)
    return result<controller_outcome>{allowed.error()};
  auto action = describe_change(request);
  auto sent =
      send_to_controller(std::visit([](auto& one) { return controller_request{std::move(one)}; }, request));
  return action.empty() ? kj::mv(sent) : logged(action, kj::mv(sent));
}

kj::Promise<creation_errors> front::create_topics(std::set<std::string> names, instant deadline) {
  auto state = std::make_shared<creation>(creation{std::move(names), deadline, {}});
  return create_next(*this, state).then([this] { return all_ready(); }).then([state] {
    return std::move(state->failed);
  });
}

} // namespace pessoa::api
