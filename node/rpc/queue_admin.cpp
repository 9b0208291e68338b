#include "node/rpc/queue_admin.hpp"

#include "api/groups.hpp"
#include "api/operator_requests.hpp"
#include "api/queue_settings.hpp"
#include "api/queues.hpp"
#include "node/rpc/coordinator_route.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "protocol/queue/queue_config.hpp"
#include "schema/base/joined.hpp"

#include <kj/vector.h>

namespace pessoa::node {

namespace {

constexpr size_t queue_page_partitions_max = 2'000, queue_page_bytes = 4U << 20U;

result<void> check_is_here(const coordinator_route& route) {
  PESSOA_CHECK(route);
  if (*route == nullptr) return {};
  return {ec::not_leader, "the queue's coordinator is at " + (*route)->address() + ": ask there"};
}

// Runs `serve` with the queue's name, if its coordinator is here. Only a creation makes the topic of groups.
template <class Context, class Serve>
kj::Promise<void> at_coordinator(rpc_caller& caller, Context context, bool creates, Serve serve) {
  const auto queue = text_of(context.getParams().getQueue());
  if (auto valid = check_queue_name(queue); !valid) return fail(context, valid.error());
  if (!creates && caller.to.routes()->find(offsets_topic) == nullptr)
    return fail(context, {ec::not_found, "there is no queue " + pessoa::quoted(queue)});
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return ensure_coordinator(caller, queue)
      .then([context, queue, serve](const coordinator_route& route) mutable -> kj::Promise<void> {
        if (auto here = check_is_here(route); !here) return fail(context, here.error());
        return serve(queue);
      })
      .attach(std::move(*parked));
}

template <class Context>
kj::Promise<void> answer_with(Context context, kj::Promise<result<void>> work) {
  return work.then([context](const result<void>& done) mutable {
    if (!done) refuse(context, done.error());
  });
}

void write_queue_partition(const api::queue_partition_report& partition, const std::string& encoded,
                           wire::QueuePartition::Builder out) {
  const auto& progress = partition.progress;
  out.initAt().setTopic(text(partition.topic));
  out.getAt().setPartition(partition.key.index.value());
  wire::write(partition.key.topic, out.initTopicId());
  out.setFirstPartitions(partition.first_partitions);
  out.setProgress(text(encoded).asBytes());
  out.setStart(progress.start().value());
  out.setEnd(progress.end.value());
  const auto counts = progress.count_by_state();
  out.setReady(counts.ready);
  out.setDelayed(counts.delayed);
  out.setHeld(counts.held);
  out.setDying(counts.dying);
  out.setDead(progress.dead);
  out.setExpired(progress.expired);
}

void write_queue_header(const api::queue_report& report, wire::QueueDescription::Builder out) {
  auto config = report.settings;
  for (const auto& setting : api::queue_setting_table())
    config.try_emplace(std::string{setting.name}, setting.default_value);
  write_settings(config, out.initConfig(static_cast<unsigned>(config.size())));
  write_settings(report.settings, out.initChosen(static_cast<unsigned>(report.settings.size())));
  out.setWorkers(report.workers);
  out.setCreated(report.created);
  out.setSeekRevivesLetters(true);
  out.setHiddenTopics(report.hidden_topics);
  out.setLettersChosenBy(text(report.letters_chosen_by));
  out.setLetterRefusal(text(report.letter_refusal));
  out.setLetterRemedy(text(report.letter_remedy));
}

// Requires: `out` has its `next`.
kj::Promise<void> write_waiting_jobs(api::front& node, const share_settings& settings,
                                     const api::queue_partition_report& partition,
                                     wire::QueuePartition::Builder out) {
  const auto routes = node.routes();
  const auto* topic = routes->find(partition.key.topic);
  if (topic == nullptr || !topic->config.index_due) return kj::READY_NOW;
  out.setScheduled(-1);
  const offset next{out.getNext()};
  const auto config = protocol::queue_config::parse(settings);
  if (next == no_offset || !config) return kj::READY_NOW;
  const auto timing = partition.progress.timing.value_or(due_progress{.floor = next});
  return node.count_waiting_jobs(partition.key, {timing.cursor, timing.floor, next, config->read_committed})
      .then([out](const result<job_counts_by_time>& counts) mutable {
        if (!counts) return;
        out.setScheduled(counts->scheduled + counts->unread);
        out.setScheduledUnread(counts->unread);
        out.setOverdue(counts->overdue);
        out.setNextDue(counts->next_due.value());
      });
}

kj::Promise<void> write_queue_page(api::front& node, const std::shared_ptr<const api::queue_report>& report,
                                   describe_queue_context context) {
  const auto from = context.getParams().getFrom();
  const std::pair first{text_of(from.getTopic()), from.getPartition()};
  const auto& all = report->partitions;
  const auto begin =
      std::ranges::lower_bound(all, first, {}, [](const api::queue_partition_report& partition) {
        return std::pair{partition.topic, partition.key.index.value()};
      });
  std::vector<std::string> encoded;
  auto end = begin;
  for (size_t bytes = 0;
       end != all.end() && encoded.size() < queue_page_partitions_max && bytes < queue_page_bytes; ++end)
    bytes += encoded.emplace_back(encode(end->progress)).size();
  if (end != all.end()) {
    context.getResults().initNext().setTopic(text(end->topic));
    context.getResults().getNext().setPartition(end->key.index.value());
  }
  auto description = context.getResults().initDescription();
  write_queue_header(*report, description);
  auto list = description.initPartitions(static_cast<unsigned>(encoded.size()));
  kj::Vector<kj::Promise<void>> asked;
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& partition = begin[i];
    write_queue_partition(partition, encoded[i], list[i]);
    if (!context.getParams().getWithBounds()) continue;
    asked.add(
        node.partition_bounds(partition.key)
            .then([&node, report, &partition,
                   out = list[i]](const result<peer::partition_bounds>& bounds) mutable -> kj::Promise<void> {
              if (!bounds || bounds->high_watermark == no_offset) return kj::READY_NOW;
              out.setLogStart(bounds->log_start.value());
              out.setHighWatermark(bounds->high_watermark.value());
              out.setNext(partition.next(report->settings, *bounds).value());
              // The dispatcher counts these at its next fetch.
              if (partition.progress.end != no_offset && partition.progress.end < bounds->log_start)
                out.setExpired(partition.progress.expired + (bounds->log_start - partition.progress.end));
              return write_waiting_jobs(node, report->settings, partition, out);
            }));
  }
  return kj::joinPromises(asked.releaseAsArray());
}

result<protocol::seek_queue> read_seek(wire::Admin::SeekQueueParams::Reader in, const api::front& node) {
  PESSOA_TRY(auto offsets, read_group_positions(in.getOffsets()));
  const auto routes = node.routes();
  PESSOA_CHECK(api::resolve_offsets(offsets, *routes));
  protocol::seek_queue out;
  for (const auto& each : offsets)
    out.positions[each.partition] = each.next;
  if (in.getDropsScheduled())
    out.keeps_due_after = no_timestamp;
  else if (in.getKeepsDueAfter() >= 0)
    out.keeps_due_after = timestamp{in.getKeepsDueAfter()};
  return out;
}

result<protocol::seek_queue> read_restored(capnp::List<wire::QueuePartition>::Reader in) {
  const error too_large{ec::message_too_large,
                        joined("one call has at most ", queue_page_partitions_max, " partitions, and ",
                               queue_page_bytes, " bytes of progress")};
  if (in.size() > queue_page_partitions_max) return too_large;
  protocol::seek_queue out;
  size_t bytes = 0;
  for (const auto partition : in) {
    const partition_key key{wire::read<topic_id>(partition.getTopicId()),
                            partition_id{partition.getAt().getPartition()}};
    const auto data = partition.getProgress();
    bytes += data.size();
    if (bytes > queue_page_bytes) return too_large;
    auto progress = decode_queue_progress(as_text({data.begin(), data.size()}));
    if (!progress) return error{ec::invalid_argument, progress.error().message};
    out.restored_topics[key.topic] = std::max(partition.getFirstPartitions(), 0);
    if (progress->end != no_offset) out.restored[key] = std::move(*progress);
  }
  return out;
}

} // namespace

result<void> check_queue_name(std::string_view queue) {
  if (!queue.empty() && queue.size() <= protocol::group_id_bytes_max) return {};
  return {ec::invalid_argument,
          joined("the name of a queue has 1 to ", protocol::group_id_bytes_max, " bytes")};
}

kj::Promise<void> create_queue(rpc_caller& caller, create_queue_context context) {
  return at_coordinator(caller, context, true, [&caller, context](const std::string& queue) mutable {
    const auto in = context.getParams();
    const auto topics = read_topics(in.getTopics());
    auto settings = read_settings(in.getConfig());
    if (!topics || !settings) return fail(context, topics ? settings.error() : topics.error());
    return api::create_queue(caller.to, queue, *topics, std::move(*settings), in.getValidateOnly(),
                             in.getRestored())
        .then([context](const result<bool>& created) mutable {
          if (!created) return refuse(context, created.error());
          context.getResults().setCreated(*created);
        });
  });
}

kj::Promise<void> open_queue(rpc_caller& caller, open_queue_context context) {
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) mutable {
    const auto topics = read_topics(context.getParams().getTopics());
    if (!topics) return fail(context, topics.error());
    return api::open_queue(caller.to, queue, *topics)
        .then([context](const result<std::vector<std::string>>& names) mutable {
          if (!names) return refuse(context, names.error());
          write_lines(*names, context.getResults().initTopics(static_cast<unsigned>(names->size())));
        });
  });
}

kj::Promise<void> describe_queue(rpc_caller& caller, describe_queue_context context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) {
    return api::describe_queue(caller.to, queue)
        .then([&caller, call = context](result<api::queue_report> report) mutable {
          if (!report) return fail(call, report.error());
          return write_queue_page(caller.to, std::make_shared<const api::queue_report>(std::move(*report)),
                                  call);
        });
  });
}

kj::Promise<void> alter_queue(rpc_caller& caller, alter_queue_context context) {
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) mutable {
    auto changes = read_settings(context.getParams().getConfig());
    if (!changes) return fail(context, changes.error());
    return answer_with(context,
                       api::alter_queue(caller.to, queue,
                                        {std::move(*changes), false, context.getParams().getValidateOnly()}));
  });
}

kj::Promise<void> seek_queue(rpc_caller& caller, seek_queue_context context) {
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) mutable {
    auto change = read_seek(context.getParams(), caller.to);
    if (!change) return fail(context, change.error());
    return answer_with(context, api::seek_queue(caller.to, queue, std::move(*change)));
  });
}

kj::Promise<void> delete_queue(rpc_caller& caller, delete_queue_context context) {
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) mutable {
    const auto topics = read_topics(context.getParams().getTopics());
    if (!topics) return fail(context, topics.error());
    return answer_with(context, api::delete_queue(caller.to, queue, *topics));
  });
}

kj::Promise<void> restore_queue(rpc_caller& caller, restore_queue_context context) {
  return at_coordinator(caller, context, false, [&caller, context](const std::string& queue) mutable {
    auto change = read_restored(context.getParams().getPartitions());
    if (!change) return fail(context, change.error());
    return answer_with(context, api::seek_queue(caller.to, queue, std::move(*change)));
  });
}

} // namespace pessoa::node
