#include "node/rpc/groups.hpp"

#include "node/rpc/coordinator_route.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/records/consumer_assignment.hpp"
#include "schema/records/group_records.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::node {

namespace {

using outcome = result<protocol::group_answer>;

error no_group(const std::string& id) {
  return {ec::not_found, "there is no consumer group " + pessoa::quoted(id)};
}

void write(const std::string& topic, int32_t partition, wire::TopicPartition::Builder out) {
  out.setTopic(text(topic));
  out.setPartition(partition);
}

void write(const protocol::group_description::member& member, wire::GroupMember::Builder out) {
  out.setId(text(member.id));
  if (member.instance) out.setInstanceId(text(*member.instance));
  out.setClientId(text(member.client_id));
  out.setHost(text(member.client_host));
  std::vector<std::pair<std::string, int32_t>> parts;
  if (auto read = read_consumer_assignment(member.assignment))
    for (auto& [topic, partitions] : *read)
      for (auto partition : partitions)
        parts.emplace_back(topic, partition);
  auto list = out.initAssignment(static_cast<unsigned>(parts.size()));
  for (unsigned i = 0; i < parts.size(); ++i)
    write(parts[i].first, parts[i].second, list[i]);
}

void write(const actors::routing_snapshot& routes, const protocol::offsets_fetched& committed,
           wire::GroupDescription::Builder out) {
  std::map<std::pair<std::string, int32_t>, const protocol::fetched_offset*> named;
  for (auto& offset : committed.offsets)
    if (auto* topic = routes.find(offset.partition.topic))
      named[{topic->name, offset.partition.index.value()}] = &offset;
  auto list = out.initOffsets(static_cast<unsigned>(named.size()));
  unsigned i = 0;
  for (auto& [at, offset] : named) {
    write(at.first, at.second, list[i].initAt());
    list[i].setCommitted(offset->next.value());
    list[i].setMetadata(text(offset->metadata));
    ++i;
  }
}

void write(const std::string& id, const std::string& state, const std::string& protocol_type,
           wire::GroupListing::Builder out) {
  out.setId(text(id));
  out.setState(text(state));
  out.setProtocolType(text(protocol_type));
}

wire::Admin::Client admin_of(wire::Session::Client& session) {
  return session.adminRequest().send().getAdmin();
}

using listing = result<protocol::groups_listed>;

kj::Promise<listing> list_partition(rpc_caller& caller, partition_id partition) {
  auto route = route_to_coordinator(caller, partition);
  if (!route) return listing{route.error()};
  if (!*route) return caller.to.groups_of(partition);
  auto call = [partition](wire::Session::Client session) {
    auto request = admin_of(session).listGroupsRequest();
    request.setPartition(partition.value());
    return request.send();
  };
  return caller.others->request<protocol::groups_listed>(*route, relay_margin, ec::leader_not_available, call,
                                                         [](wire::Admin::ListGroupsResults::Reader answer) {
                                                           protocol::groups_listed out;
                                                           for (auto group : answer.getGroups()) {
                                                             auto& entry = out.groups.emplace_back();
                                                             entry.id = text_of(group.getId());
                                                             entry.state = text_of(group.getState());
                                                             entry.protocol_type =
                                                                 text_of(group.getProtocolType());
                                                           }
                                                           return out;
                                                         });
}

kj::Promise<listing> list_all(rpc_caller& caller) {
  auto routes = caller.to.routes();
  auto* offsets = routes->find(offsets_topic);
  auto count = offsets != nullptr ? offsets->partitions.size() : 0;
  auto all = kj::heapArrayBuilder<kj::Promise<listing>>(count);
  for (size_t i = 0; i < count; ++i)
    all.add(list_partition(caller, partition_id{static_cast<int32_t>(i)}));
  return kj::joinPromises(all.finish()).then([](kj::Array<listing> parts) -> listing {
    protocol::groups_listed out;
    for (auto& part : parts) {
      if (!part) return part.error();
      std::move(part->groups.begin(), part->groups.end(), std::back_inserter(out.groups));
    }
    std::sort(out.groups.begin(), out.groups.end(), [](auto& a, auto& b) { return a.id < b.id; });
    return out;
  });
}

} // namespace

result<void> complete(std::vector<protocol::offset_to_commit>& offsets,
                      const actors::routing_snapshot& routes) {
  for (auto& offset : offsets) {
    auto& at = offset.partition;
    auto* topic = at.topic.is_nil() ? routes.find(offset.topic) : routes.find(at.topic);
    if (topic == nullptr || at.index.value() < 0
        || static_cast<size_t>(at.index.value()) >= topic->partitions.size())
      return error{ec::unknown_partition,
                   "there is no partition " + offset.topic + "-" + std::to_string(at.index.value())};
    at.topic = topic->id;
    offset.topic = topic->name;
    // An epoch that does not exist yet would keep every later reader away.
    offset.epoch = std::min(offset.epoch, topic->partitions[static_cast<size_t>(at.index.value())].epoch);
    offset.metadata = native_mark;
  }
  return {};
}

kj::Promise<void> list_groups(rpc_caller& caller, list_groups_context context) {
  partition_id partition{context.getParams().getPartition()};
  return (partition == partition_id{-1} ? list_all(caller) : list_partition(caller, partition))
      .then([context](result<protocol::groups_listed> listed) mutable {
        if (!listed) return refuse(context, listed.error());
        auto out = context.getResults().initGroups(static_cast<unsigned>(listed->groups.size()));
        for (unsigned i = 0; i < out.size(); ++i) {
          auto& group = listed->groups[i];
          write(group.id, group.state, group.protocol_type, out[i]);
        }
      });
}

kj::Promise<void> describe_group(rpc_caller& caller, describe_group_context context) {
  auto id = text_of(context.getParams().getGroup());
  auto route = route_to_coordinator(caller, id);
  if (!route) return fail(context, route.error());
  if (*route)
    return caller.others->ask(*route, context, relay_margin, ec::leader_not_available,
                              [id](wire::Session::Client session) {
                                auto request = admin_of(session).describeGroupRequest();
                                request.setGroup(text(id));
                                return request.send();
                              });
  auto& to = caller.to;
  auto asked = kj::heapArrayBuilder<kj::Promise<outcome>>(2);
  asked.add(to.ask_group(id, protocol::describe_group{id}));
  asked.add(to.ask_group(id, protocol::fetch_offsets{id, std::nullopt}));
  return kj::joinPromises(asked.finish()).then([context, id, &to](kj::Array<outcome> answers) mutable {
    for (auto& answer : answers)
      if (!answer) return refuse(context, answer.error());
    auto& group = std::get<protocol::group_description>(*answers[0]);
    if (group.state == "Dead") return refuse(context, no_group(id));
    auto out = context.getResults().initDescription();
    write(id, group.state, group.protocol_type, out.initGroup());
    out.setEpoch(group.generation);
    out.setProtocol(text(group.protocol));
    auto members = out.initMembers(static_cast<unsigned>(group.members.size()));
    for (unsigned i = 0; i < members.size(); ++i)
      write(group.members[i], members[i]);
    write(*to.routes(), std::get<protocol::offsets_fetched>(*answers[1]), out);
  });
}

kj::Promise<void> delete_group(rpc_caller& caller, delete_group_context context) {
  auto id = text_of(context.getParams().getGroup());
  auto route = route_to_coordinator(caller, id);
  if (!route) return fail(context, route.error());
  if (*route)
    return caller.others->ask(*route, context, relay_margin, ec::unknown_result,
                              [id](wire::Session::Client session) {
                                auto request = admin_of(session).deleteGroupRequest();
                                request.setGroup(text(id));
                                return request.send();
                              });
  return caller.to.ask_group(id, protocol::delete_group{id}).then([context, id](outcome done) mutable {
    if (!done) return refuse(context, done.error());
    auto why = std::get<protocol::group_acknowledged>(*done).error;
    if (why == protocol::group_error::group_id_not_found) return refuse(context, no_group(id));
    if (why != protocol::group_error::none)
      refuse(context, {ec::invalid_argument, "consumer group " + pessoa::quoted(id)
                                                 + " has members: stop them before it is deleted"});
  });
}

kj::Promise<void> seek_group(rpc_caller& caller, seek_group_context context) {
  auto id = text_of(context.getParams().getGroup());
  context.allowCancellation();
  return ensure_coordinator(caller, id)
      .then([&caller, id, context](coordinator_route route) mutable -> kj::Promise<void> {
        if (!route) return fail(context, route.error());
        if (*route)
          return caller.others->ask(*route, context, relay_margin, ec::unknown_result,
                                    [context](wire::Session::Client session) mutable {
                                      auto request = admin_of(session).seekGroupRequest();
                                      request.setGroup(context.getParams().getGroup());
                                      request.setOffsets(context.getParams().getOffsets());
                                      return request.send();
                                    });
        auto& to = caller.to;
        auto offsets = read_group_positions(context.getParams().getOffsets());
        auto known = offsets ? complete(*offsets, *to.routes()) : result<void>{offsets.error()};
        if (!known) return fail(context, known.error());
        protocol::commit_offsets asked;
        asked.group = id;
        asked.offsets = std::move(*offsets);
        return to.ask_group(id, std::move(asked)).then([context, id](outcome done) mutable {
          if (!done) return refuse(context, done.error());
          for (auto why : std::get<protocol::offsets_committed>(*done).offsets)
            if (why != protocol::group_error::none)
              return refuse(context, {ec::invalid_argument,
                                      "consumer group " + pessoa::quoted(id)
                                          + " has members: stop them before its offsets are reset"});
        });
      });
}

} // namespace pessoa::node
