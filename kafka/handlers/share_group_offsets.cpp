// DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets: a queue's progress, for administrators.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"
#include "schema/internal_topics.hpp"

#include <kj/vector.h>

namespace pessoa::kafka {

namespace {

using offsets_question = describe_share_group_offsets_request::group;
using offsets_entry = describe_share_group_offsets_response::group;

// Sets the error of the whole response or entry. Returns whether there is one.
template <class Out>
bool write_group_error(const exchange& x, const result<protocol::group_error>& why, Out& out) {
  using protocol::group_error;
  out.error_code = why ? +*why : x.number_of(why.error().code);
  if (!why)
    out.error_message = client_text(why.error());
  else if (*why == group_error::non_empty_group)
    out.error_message = "the share group has members or workers: stop them first";
  else if (*why == group_error::group_id_not_found)
    out.error_message = "there is no share group of this name";
  return out.error_code != 0;
}

template <class Answer>
result<protocol::group_error> group_error_of(const result<protocol::group_answer>& done) {
  if (!done) return done.error();
  return std::get<Answer>(*done).error;
}

// Queues read no internal topics.
result<const actors::topic_route*> queue_topic_for(const exchange& x, const api::needs& operation,
                                                   const actors::routing_snapshot& routes,
                                                   const std::string& name) {
  if (is_internal_topic(name)) return error{ec::unknown_topic, "share groups cannot read internal topics"};
  return x.topic_for(operation, routes, name);
}

// Every topic that the queue has read and the caller may see.
void list_all_offsets(const exchange& x, const protocol::queue_described& known, offsets_entry& out) {
  const auto routes = x.to().routes();
  for (const auto& [key, progress] : known.partitions) {
    const auto* topic = routes->find(key.topic);
    if (topic == nullptr || !x.sees_topic(topic->name)) continue;
    if (out.topics.empty() || out.topics.back().topic_id != key.topic)
      out.topics.push_back({topic->name, key.topic});
    out.topics.back().partitions.push_back({key.index.value(), no_offset.value(), no_epoch.value()});
  }
}

void list_named_offsets(const exchange& x, const offsets_question& asked, offsets_entry& out) {
  const auto routes = x.to().routes();
  for (const auto& named : *asked.topics) {
    const auto* topic = routes->find(named.topic_name);
    const auto denial = x.denial_of(api::rights::fetch_offsets, resource_kind::topic, named.topic_name);
    auto& entry = out.topics.emplace_back();
    entry.topic_name = named.topic_name;
    if (topic != nullptr && denial == 0) entry.topic_id = topic->id;
    for (const auto index : named.partitions)
      entry.partitions.push_back({index, no_offset.value(), no_epoch.value(), -1, denial});
  }
}

// The lag stays -1 where the partition's leader does not answer.
kj::Promise<offsets_entry> add_positions(const exchange& x, const protocol::queue_described& known,
                                         offsets_entry listed) {
  auto out = std::make_shared<offsets_entry>(std::move(listed));
  kj::Vector<kj::Promise<void>> lags;
  for (auto& topic : out->topics)
    for (auto& partition : topic.partitions) {
      const auto found = known.partitions.find({topic.topic_id, partition_id{partition.partition_index}});
      if (found == known.partitions.end() || found->second.end == no_offset) continue;
      partition.start_offset = found->second.start.value();
      partition.leader_epoch = found->second.epoch.value();
      if (x.version < 1) continue;
      lags.add(x.to()
                   .partition_bounds(found->first)
                   .then([out, &partition,
                          progress = found->second](const result<peer::partition_bounds>& bounds) {
                     if (!bounds || bounds->high_watermark == no_offset) return;
                     partition.lag =
                         progress.open
                         + std::max<int64_t>(
                             bounds->high_watermark - std::max(progress.end, bounds->log_start), 0);
                   }));
    }
  return kj::joinPromises(lags.releaseAsArray()).then([out] { return std::move(*out); });
}

kj::Promise<offsets_entry> describe_offsets(const exchange& x, const offsets_question& asked) {
  return x.to()
      .ask_group(asked.group_id, protocol::share_request{asked.group_id, protocol::describe_queue{}})
      .then([x, asked](const result<protocol::group_answer>& done) -> kj::Promise<offsets_entry> {
        offsets_entry out;
        out.group_id = asked.group_id;
        if (write_group_error(x, group_error_of<protocol::queue_described>(done), out)) return out;
        const auto& known = std::get<protocol::queue_described>(*done);
        asked.topics ? list_named_offsets(x, asked, out) : list_all_offsets(x, known, out);
        return add_positions(x, known, std::move(out));
      });
}

// `out` has the entries of the topics, which count only if the coordinator agrees.
template <class Response, class Change>
kj::Promise<answer> change_offsets(exchange x, const std::string& group, Change change, Response out) {
  x.frame = {};
  return x.to()
      .ask_group(group, protocol::share_request{group, std::move(change)})
      .then([x, out = std::move(out)](const result<protocol::group_answer>& done) mutable {
        if (write_group_error(x, group_error_of<protocol::group_acknowledged>(done), out))
          out.responses.clear();
        return in_room(x, [x, out = std::move(out)] { return reply(x, out); });
      });
}

} // namespace

template <>
kj::Promise<answer> describe_share_group_offsets_handler::handle(exchange x,
                                                                 describe_share_group_offsets_request asked) {
  for (const auto& group : asked.groups)
    if (group.topics)
      if (const auto count = count_partitions(*group.topics); !count) return closing(count.error());
  x.frame = {};
  const auto count = asked.groups.size();
  return reply_in_slices<describe_share_group_offsets_response, offsets_entry>(
      x, count,
      [x, groups = std::move(asked.groups)](size_t index) { return describe_offsets(x, groups[index]); });
}

template <>
kj::Promise<answer> alter_share_group_offsets_handler::handle(exchange x,
                                                              alter_share_group_offsets_request asked) {
  if (const auto count = count_partitions(asked.topics); !count) return closing(count.error());
  const auto routes = x.to().routes();
  protocol::seek_queue seek;
  alter_share_group_offsets_response out;
  for (const auto& named : asked.topics) {
    const auto topic = queue_topic_for(x, api::rights::commit_offsets, *routes, named.topic_name);
    auto& entry = out.responses.emplace_back();
    entry.topic_name = named.topic_name;
    if (topic) entry.topic_id = (*topic)->id;
    for (const auto& partition : named.partitions) {
      const auto key = topic ? partition_of(*topic, partition.partition_index) : std::nullopt;
      const bool is_offset = partition.start_offset >= 0 && partition.start_offset <= INT64_MAX / 2;
      auto& told = entry.partitions.emplace_back();
      told.partition_index = partition.partition_index;
      if (key && is_offset) {
        seek.positions[*key] = offset{partition.start_offset};
        continue;
      }
      const auto why = !topic ? topic.error()
                       : !key ? error{ec::unknown_partition, "the topic has no such partition"}
                              : error{ec::invalid_argument, "the start offset is negative or too large"};
      told.error_code = x.number_of(why.code);
      told.error_message = client_text(why);
    }
  }
  return change_offsets(std::move(x), asked.group_id, std::move(seek), std::move(out));
}

template <>
kj::Promise<answer> delete_share_group_offsets_handler::handle(exchange x,
                                                               delete_share_group_offsets_request asked) {
  if (const auto count = check_partition_count(asked.topics.size()); !count) return closing(count.error());
  const auto routes = x.to().routes();
  protocol::forget_queue_topics forget;
  delete_share_group_offsets_response out;
  for (const auto& named : asked.topics) {
    const auto topic = queue_topic_for(x, api::rights::delete_offsets, *routes, named.topic_name);
    auto& entry = out.responses.emplace_back();
    entry.topic_name = named.topic_name;
    if (topic) {
      entry.topic_id = (*topic)->id;
      forget.topics.insert(entry.topic_id);
    } else {
      entry.error_code = x.number_of(topic.error().code);
      entry.error_message = client_text(topic.error());
    }
  }
  return change_offsets(std::move(x), asked.group_id, std::move(forget), std::move(out));
}

} // namespace pessoa::kafka
