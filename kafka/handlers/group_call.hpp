// Shared by the handlers of groups: a request to the coordinator, and its answer or Kafka's error number.
#pragma once

#include "kafka/handlers/sliced_reply.hpp"

namespace pessoa::kafka {

constexpr int16_t operator+(protocol::group_error why) { return static_cast<int16_t>(why); }

// The coordinator's answer, or Kafka's error number if there is none.
template <class Answer>
struct group_reply {
  std::optional<Answer> got;
  int16_t number = 0;
};

// `finish` makes the answer from a group_reply<Answer>.
template <class Answer, class Finish>
kj::Promise<answer> ask_group(exchange x, const std::string& group, protocol::group_request asked,
                              Finish finish) {
  return x.to()
      .ask_group(group, std::move(asked))
      .then([x, finish = std::move(finish)](result<protocol::group_answer> done) {
        // The member's other requests on this connection are older than those that another coordinator has
        // had.
        if (!done && done.error().code == ec::disconnected) return closing(done.error());
        group_reply<Answer> reply;
        if (done)
          reply.got = std::move(std::get<Answer>(*done));
        else
          reply.number = x.number_of(done.error().code);
        return finish(x, std::move(reply));
      });
}

// Calls add(key, topic, partition) for each partition of the request that exists and allows the operation. Returns the others' error numbers, by place in the request; 0 for those.
template <class Topics, class Add>
std::vector<int16_t> add_existing(const exchange& x, const api::needs& operation, const Topics& topics,
                                  Add add) {
  std::vector<int16_t> refused;
  auto routes = x.to().routes();
  for (auto& topic : topics) {
    const auto denied = x.denial_of(operation, resource_kind::topic, topic.name);
    auto* route = denied == 0 ? routes->find(topic.name) : nullptr;
    for (auto& in : topic.partitions) {
      auto key = partition_of(route, in.partition_index);
      refused.push_back(key || denied != 0 ? denied : +number::unknown_topic_or_partition);
      if (key) add(*key, topic, in);
    }
  }
  return refused;
}

// Topics that are gone have no name, and are left out.
template <class Assignment>
void write_named_partitions(const actors::routing_snapshot& routes, const std::set<partition_key>& partitions,
                            Assignment& out) {
  for (auto& partition : partitions) {
    auto& topics = out.topic_partitions;
    auto* topic = routes.find(partition.topic);
    if (topic == nullptr) continue;
    if (topics.empty() || topics.back().topic_id != partition.topic) {
      topics.emplace_back().topic_id = partition.topic;
      topics.back().topic_name = topic->name;
    }
    topics.back().partitions.push_back(partition.index.value());
  }
}

// Groups with their members, in the response's `groups`. `describe` fills in an entry with what the group's coordinator has
// told.
template <class Response, class Describe>
kj::Promise<answer> describe_each(exchange x, std::vector<std::string> groups, bool with_rights,
                                  Describe describe) {
  using entry = typename Response::group;
  constexpr int32_t operations = bit(3) | bit(6) | bit(8); // read, delete, describe
  x.frame = {};
  const size_t count = groups.size();
  auto describe_one = [x, groups = std::move(groups), with_rights, describe](size_t index) {
    auto& group = groups[index];
    return x.to()
        .ask_group(group, protocol::describe_group{group})
        .then([x, group, with_rights, describe](result<protocol::group_answer> done) {
          entry out;
          out.group_id = group;
          if (with_rights) out.authorized_operations = x.allowed_of(operations, resource_kind::group, group);
          if (done)
            describe(x, std::get<protocol::group_description>(*done), out);
          else
            out.error_code = x.number_of(done.error().code);
          return out;
        });
  };
  return reply_in_slices<Response, entry>(x, count, std::move(describe_one));
}

} // namespace pessoa::kafka
