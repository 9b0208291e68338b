#include "node/rpc/groups.hpp"

#include "api/groups.hpp"
#include "api/replica_statuses.hpp"
#include "api/rights.hpp"
#include "node/rpc/coordinator_route.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"
#include "schema/records/consumer_assignment.hpp"
#include "schema/wire/cancellation.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::node {

namespace {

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

void write(const std::string& id, const std::string& state, const std::string& protocol_type,
           wire::GroupListing::Builder out) {
  out.setId(text(id));
  out.setState(text(state));
  out.setProtocolType(text(protocol_type));
}

void write(const std::string& id, const api::group_report& report, wire::GroupDescription::Builder out) {
  auto& group = report.group;
  write(id, group.state, group.protocol_type, out.initGroup());
  out.setEpoch(group.generation);
  out.setProtocol(text(group.protocol));
  auto members = out.initMembers(static_cast<unsigned>(group.members.size()));
  for (unsigned i = 0; i < members.size(); ++i)
    write(group.members[i], members[i]);
  auto unassigned = out.initUnassigned(static_cast<unsigned>(report.unassigned.size()));
  for (unsigned i = 0; i < unassigned.size(); ++i)
    write(report.unassigned[i].first, report.unassigned[i].second, unassigned[i]);
  auto offsets = out.initOffsets(static_cast<unsigned>(report.offsets.size()));
  unsigned i = 0;
  for (auto& [at, offset] : report.offsets) {
    auto entry = offsets[i++];
    write(at.first, at.second, entry.initAt());
    entry.setCommitted(offset.next.value());
    entry.setMetadata(text(offset.metadata));
  }
}

void write(const actors::partition_status& status, wire::ReplicaStatus::Builder out) {
  wire::write(status.key.topic, out.initTopic());
  out.setPartition(status.key.index.value());
  out.setLogStart(status.log_start.value());
  out.setLocalStart(status.local_start.value());
  out.setHighWatermark(status.high_watermark.value());
  out.setLogEnd(status.log_end.value());
  out.setBytes(status.bytes);
  out.setTombstonesEnd(status.tombstones_end.value());
  out.setCopiedEnd(status.copied_end.value());
  auto times = out.initTimes(static_cast<unsigned>(status.times.size()));
  for (unsigned i = 0; i < times.size(); ++i)
    times.set(i, status.times[i].value());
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
  return caller.others.sessions().request<protocol::groups_listed>(
      *route, relay_margin, ec::leader_not_available, call,
      [](wire::Admin::ListGroupsResults::Reader answer) {
        protocol::groups_listed out;
        for (auto group : answer.getGroups()) {
          auto& entry = out.groups.emplace_back();
          entry.id = text_of(group.getId());
          entry.state = text_of(group.getState());
          entry.protocol_type = text_of(group.getProtocolType());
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

kj::Promise<void> list_groups(rpc_caller& caller, list_groups_context context) {
  partition_id partition{context.getParams().getPartition()};
  return (partition == partition_id{-1} ? list_all(caller) : list_partition(caller, partition))
      .then([&caller, context](result<protocol::groups_listed> listed) mutable {
        if (!listed) return refuse(context, listed.error());
        caller.to.hide_groups(*listed);
        context.getResults().setFiltered(
            !api::may(caller.to, api::rights::see_cluster, resource_kind::cluster));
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
    return caller.others.sessions().ask(*route, context, relay_margin, ec::leader_not_available,
                                        [id](wire::Session::Client session) {
                                          auto request = admin_of(session).describeGroupRequest();
                                          request.setGroup(text(id));
                                          return request.send();
                                        });
  return api::describe_group(caller.to, id).then([context, id](result<api::group_report> report) mutable {
    if (!report) return refuse(context, report.error());
    write(id, *report, context.getResults().initDescription());
  });
}

kj::Promise<void> delete_group(rpc_caller& caller, delete_group_context context) {
  auto id = text_of(context.getParams().getGroup());
  auto route = route_to_coordinator(caller, id);
  if (!route) return fail(context, route.error());
  if (*route)
    return caller.others.sessions().ask(*route, context, relay_margin, ec::unknown_result,
                                        [id](wire::Session::Client session) {
                                          auto request = admin_of(session).deleteGroupRequest();
                                          request.setGroup(text(id));
                                          return request.send();
                                        });
  return api::delete_group(caller.to, id).then([context](result<void> done) mutable {
    if (!done) refuse(context, done.error());
  });
}

kj::Promise<void> seek_group(rpc_caller& caller, seek_group_context context) {
  auto id = text_of(context.getParams().getGroup());
  allow_cancellation(context);
  return ensure_coordinator(caller, id)
      .then([&caller, id, context](coordinator_route route) mutable -> kj::Promise<void> {
        if (!route) return fail(context, route.error());
        if (*route)
          return caller.others.sessions().ask(*route, context, relay_margin, ec::unknown_result,
                                              [context](wire::Session::Client session) mutable {
                                                auto request = admin_of(session).seekGroupRequest();
                                                request.setGroup(context.getParams().getGroup());
                                                request.setOffsets(context.getParams().getOffsets());
                                                return request.send();
                                              });
        auto offsets = read_group_positions(context.getParams().getOffsets());
        if (!offsets) return fail(context, offsets.error());
        return api::seek_group(caller.to, id, std::move(*offsets)).then([context](result<void> done) mutable {
          if (!done) refuse(context, done.error());
        });
      });
}

kj::Promise<void> delete_group_offsets(rpc_caller& caller, delete_group_offsets_context context) {
  auto id = text_of(context.getParams().getGroup());
  auto topic = text_of(context.getParams().getTopic());
  auto route = route_to_coordinator(caller, id);
  if (!route) return fail(context, route.error());
  auto forward = [id, topic](wire::Session::Client session) {
    auto request = admin_of(session).deleteGroupOffsetsRequest();
    request.setGroup(text(id));
    request.setTopic(text(topic));
    return request.send();
  };
  if (*route) return caller.others.sessions().ask(*route, context, relay_margin, ec::unknown_result, forward);
  return api::delete_group_offsets(caller.to, id, topic).then([context](result<void> done) mutable {
    if (!done) refuse(context, done.error());
  });
}

kj::Promise<void> replica_statuses(rpc_caller& caller, replica_statuses_context context) {
  api::replica_queries queries;
  size_t offsets = 0;
  auto partitions = context.getParams().getPartitions();
  for (auto in : partitions) {
    offsets += in.getOffsets().size();
    if (offsets > api::queried_offsets_max || partitions.size() > partitions_per_request_max)
      return fail(context, {ec::invalid_argument,
                            joined("one call takes at most ", partitions_per_request_max, " partitions and ",
                                   api::queried_offsets_max, " offsets: ask for fewer at a time")});
    auto& wanted = queries[{wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}}];
    for (auto at : in.getOffsets())
      wanted.emplace_back(at);
  }
  return api::local_replica_statuses(caller.to, queries)
      .then([context](const std::vector<actors::partition_status>& statuses) mutable {
        auto list = context.getResults().initStatuses(static_cast<unsigned>(statuses.size()));
        for (unsigned i = 0; i < list.size(); ++i)
          write(statuses[i], list[i]);
      });
}

} // namespace pessoa::node
