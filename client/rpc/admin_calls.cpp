#include "client/rpc/admin_calls.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/setting_units.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::client {

namespace {

template <class T>
using call = std::function<kj::Promise<result<T>>(engine&, wire::Admin::Client&)>;

// A call of the admin capability, repeated as `mode` allows.
template <class T>
kj::Promise<result<T>> ask_admin(engine& core, std::string what, engine::repeat mode, call<T> ask) {
  return core.ask<T>(std::move(what), mode,
                     [&core, ask = std::move(ask)](link& at) -> kj::Promise<result<T>> {
                       if (at.admin_refused()) return result<T>{*at.admin_refused()};
                       return ask(core, at.admin());
                     });
}

// Nodes take only Kafka's plain numbers.
result<void> remove_units(std::map<std::string, std::string>& config) {
  for (auto& [key, value] : config) {
    PESSOA_TRY(value, setting_without_unit(key, value));
  }
  return {};
}

// Later calls see this change.
void note(engine& core, int64_t index) {
  core.metadata().at_least(metadata_index{index});
  core.refresh(true);
}

event_page read_event_page(wire::EventPage::Reader in) {
  auto copy = [](capnp::Text::Reader from) { return std::string{from.cStr(), from.size()}; };
  event_page page{{}, {in.getProcess(), in.getLast()}, in.getMissed(), in.getMore(), std::nullopt};
  for (auto e : in.getEvents())
    page.events.push_back({in.getNode(), e.getTime(), e.getIndex(), copy(e.getKind()), e.getFromMetadata(),
                           e.getNode(), copy(e.getTopic()), e.getPartition(), e.getEpoch(), e.getRecords(),
                           copy(e.getText())});
  return page;
}

actor_info read_actor(wire::ActorInfo::Reader in) {
  actor_info out;
  out.role = in.getRole();
  out.depth = in.getDepth();
  if (in.getPartition() >= 0) out.partition = topic_partition{in.getTopic(), in.getPartition()};
  if (in.getEpoch() >= 0) out.epoch = in.getEpoch();
  if (in.getOtherNode() >= 0) out.other_node = in.getOtherNode();
  out.group.assign(in.getGroup().begin(), in.getGroup().end());
  out.count = in.getCount();
  return out;
}

} // namespace

kj::Promise<result<actor_page>> list_actors(engine& core, int32_t node, const topic_partition& from) {
  return ask_admin<actor_page>(
      core, "listing the actors of node " + std::to_string(node), engine::repeat::always,
      [node, from](engine&, wire::Admin::Client& to) {
        auto out = to.actorsRequest();
        out.setNode(node);
        out.initFrom().setTopic(text(from.topic));
        out.getFrom().setPartition(from.partition);
        return out.send().then([](capnp::Response<wire::Admin::ActorsResults>&& r) -> result<actor_page> {
          if (r.hasError()) return error_of(r.getError());
          actor_page page;
          for (auto actor : r.getActors())
            page.actors.push_back(read_actor(actor));
          if (r.hasNext()) page.next = topic_partition{r.getNext().getTopic(), r.getNext().getPartition()};
          return page;
        });
      });
}

kj::Promise<result<topic_info>> create_topic(engine& core, const new_topic& given) {
  auto topic = given;
  if (const auto plain = remove_units(topic.config); !plain) return result<topic_info>{plain.error()};
  if (topic.replicas && (*topic.replicas < 1 || *topic.replicas > std::numeric_limits<int16_t>::max()))
    return result<topic_info>{ec::invalid_replication_factor, std::to_string(*topic.replicas) + " replicas"};
  return ask_admin<topic_info>(
      core, "creating topic " + topic.name, engine::repeat::when_certain,
      [topic](engine& core, wire::Admin::Client& to) {
        auto out = to.createTopicRequest();
        auto request = out.initRequest();
        request.setName(text(topic.name));
        request.setPartitions(topic.partitions.value_or(-1));
        request.setReplicas(static_cast<int16_t>(topic.replicas.value_or(-1)));
        request.setCommittedOnly(topic.committed_only);
        write_config(topic.config, request.initConfig(static_cast<capnp::uint>(topic.config.size())));
        return out.send().then(
            [&core](capnp::Response<wire::Admin::CreateTopicResults>&& r) -> result<topic_info> {
              if (r.hasError()) return error_of(r.getError());
              note(core, r.getIndex());
              return read_topic(r.getTopic()).info;
            });
      });
}

kj::Promise<result<int64_t>> delete_topic(engine& core, std::string_view name) {
  return ask_admin<int64_t>(
      core, "deleting topic " + std::string{name}, engine::repeat::when_certain,
      [name = std::string{name}](engine& core, wire::Admin::Client& to) {
        auto out = to.deleteTopicRequest();
        out.setName(text(name));
        return out.send().then(
            [&core](capnp::Response<wire::Admin::DeleteTopicResults>&& r) -> result<int64_t> {
              if (r.hasError()) return error_of(r.getError());
              note(core, r.getIndex());
              return r.getIndex();
            });
      });
}

kj::Promise<result<int64_t>> acknowledge_recovery(engine& core) {
  return ask_admin<int64_t>(
      core, "acknowledging the recovery", engine::repeat::always, [](engine&, wire::Admin::Client& to) {
        return to.acknowledgeRecoveryRequest().send().then(
            [](capnp::Response<wire::Admin::AcknowledgeRecoveryResults>&& r) -> result<int64_t> {
              if (r.hasError()) return error_of(r.getError());
              return r.getIndex();
            });
      });
}

kj::Promise<result<partition_verification>> verify_partition(engine& core, const topic_partition& at) {
  return ask_admin<partition_verification>(
      core, "verifying " + to_string(at), engine::repeat::always, [at](engine&, wire::Admin::Client& to) {
        auto out = to.verifyPartitionRequest();
        out.setTopic(text(at.topic));
        out.setPartition(at.partition);
        return out.send().then(
            [](capnp::Response<wire::Admin::VerifyPartitionResults>&& r) -> result<partition_verification> {
              if (r.hasError()) return error_of(r.getError());
              partition_verification report{r.getReport().getReplicas(), r.getReport().getBytes(), {}};
              for (auto problem : r.getReport().getProblems())
                report.problems.emplace_back(problem.cStr(), problem.size());
              return report;
            });
      });
}

kj::Promise<result<event_page>> read_events(engine& core, int32_t node, event_position after,
                                            std::chrono::milliseconds wait) {
  // The answer must come before the request times out.
  auto wait_max = std::chrono::duration_cast<std::chrono::milliseconds>(core.config().request_timeout / 2);
  auto wait_ms = static_cast<uint32_t>(std::clamp(wait, {}, wait_max).count());
  return ask_admin<event_page>(
      core, "reading the events of node " + std::to_string(node), engine::repeat::always,
      [node, after, wait_ms](engine&, wire::Admin::Client& to) {
        auto out = to.eventsRequest();
        out.setNode(node);
        out.setProcess(after.process);
        out.setAfter(after.sequence);
        out.setWaitMs(wait_ms);
        return out.send().then(
            [after](capnp::Response<wire::Admin::EventsResults>&& r) -> result<event_page> {
              if (!r.hasError()) return read_event_page(r.getPage());
              auto why = error_of(r.getError());
              // That a node is down is an answer: repeating the call would hide it.
              if (why.code != ec::leader_not_available) return why;
              return event_page{{}, after, 0, false, std::move(why)};
            });
      });
}

kj::Promise<result<topic_info>> alter_topic(engine& core, const topic_change& given) {
  auto change = given;
  if (const auto plain = remove_units(change.config); !plain) return result<topic_info>{plain.error()};
  if (change.replicas && (*change.replicas < 1 || *change.replicas > std::numeric_limits<int16_t>::max()))
    return result<topic_info>{ec::invalid_replication_factor, std::to_string(*change.replicas) + " replicas"};
  return ask_admin<topic_info>(
      core, "changing topic " + change.name, engine::repeat::when_certain,
      [change](engine& core, wire::Admin::Client& to) {
        auto out = to.alterTopicRequest();
        auto request = out.initRequest();
        request.setName(text(change.name));
        request.setPartitions(change.partitions.value_or(-1));
        request.setReplicas(static_cast<int16_t>(change.replicas.value_or(-1)));
        write_config(change.config, request.initConfig(static_cast<capnp::uint>(change.config.size())));
        return out.send().then(
            [&core](capnp::Response<wire::Admin::AlterTopicResults>&& r) -> result<topic_info> {
              if (r.hasError()) return error_of(r.getError());
              note(core, r.getIndex());
              return read_topic(r.getTopic()).info;
            });
      });
}

kj::Promise<result<topic_description>> describe_topic(engine& core, std::string_view name) {
  return ask_admin<topic_description>(
      core, "describing topic " + std::string{name}, engine::repeat::always,
      [name = std::string{name}](engine&, wire::Admin::Client& to) {
        auto out = to.describeTopicRequest();
        out.setName(text(name));
        return out.send().then(
            [](capnp::Response<wire::Admin::DescribeTopicResults>&& r) -> result<topic_description> {
              if (r.hasError()) return error_of(r.getError());
              return read_description(r.getDescription());
            });
      });
}

kj::Promise<result<int64_t>> delete_records(engine& core, const topic_partition& at,
                                            std::optional<int64_t> before) {
  if (before && *before < 0)
    return result<int64_t>{ec::invalid_argument,
                           "records below offset " + std::to_string(*before) + " cannot be deleted"};
  // Repeating it is harmless with an offset, but not without one.
  auto mode = before ? engine::repeat::always : engine::repeat::when_certain;
  return ask_admin<int64_t>(
      core, "deleting records of " + to_string(at), mode, [at, before](engine&, wire::Admin::Client& to) {
        auto out = to.deleteRecordsRequest();
        out.setTopic(text(at.topic));
        out.setPartition(at.partition);
        out.setBefore(before.value_or(-1));
        return out.send().then([](capnp::Response<wire::Admin::DeleteRecordsResults>&& r) -> result<int64_t> {
          if (r.hasError()) return error_of(r.getError());
          return r.getLogStart();
        });
      });
}

} // namespace pessoa::client
