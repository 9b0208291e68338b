#include "services/connect/runtime/output_watch.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace pessoa::connect {

std::string output_watch::loss::describe() const {
  return joined("topic ", at.topic, ", partition ", at.partition,
                " has lost records that the source had written, up to offset ", offset);
}

routine<void> output_watch::load(const stored_state& stored) {
  for (const auto& each : stored.outputs) {
    const auto& name = each.first.second;
    PESSOA_AWAIT(const auto found, find_topic(context_.cluster, name));
    if (!found && !client::is_permanent(found.error())) co_return found.error();
    if (found && found->info.id == each.second.topic_id) topics_[name].committed = each.second;
  }
  co_return result<void>{};
}

client::delivery_callback output_watch::track(const std::string& topic, const std::string& id) {
  auto& known = topics_[topic];
  if (!known.open) {
    if (known.committed.topic_id != id) known = {.committed = {id, {}}};
    known.open = std::make_shared<deliveries>();
    known.open->topic = topic;
  }
  // The producer keeps the engine alive.
  return [open = known.open, core = context_.cluster.core().get()](const result<client::delivery>& stored) {
    if (!stored) return;
    const std::lock_guard lock{open->mutex};
    auto& range = open->ranges[stored->partition];
    if (range.first < 0) range.first = stored->offset;
    range.last = client::receipt_of(*core, open->topic, *stored);
  };
}

// Deleted topics are left out. So are partitions without a leader, which must not hold up the writes to others.
pending<output_watch::epochs> output_watch::find_epochs() {
  std::map<std::string, std::string> ids; // by name
  for (const auto& [name, topic] : topics_)
    ids[name] = topic.committed.topic_id;
  return context_.cluster.call<epochs>([ids](client::engine& core) -> kj::Promise<result<epochs>> {
    epochs out;
    for (const auto& [name, id] : ids)
      if (const auto* known = core.metadata().topic(name); known != nullptr && known->info.id == id)
        for (const auto& partition : known->info.partitions)
          if (partition.leader >= 0) out[{name, partition.index}] = partition.epoch;
    return result<epochs>{std::move(out)};
  });
}

// `epoch`: the partition's; -1 if it has no leader.
routine<bool> output_watch::is_lost(watched& topic, client::topic_partition at, int32_t epoch) {
  const auto receipt = topic.committed.receipts.at(at.partition);
  if (topic.open) {
    const std::lock_guard lock{topic.open->mutex};
    if (const auto written = topic.open->ranges.find(at.partition); written != topic.open->ranges.end()) {
      if (written->second.first <= receipt.offset) co_return true;
      epoch = std::max(epoch, written->second.last.epoch);
    }
  }
  const auto checked = topic.checked_epochs.find(at.partition);
  if (checked != topic.checked_epochs.end() && (epoch < 0 || epoch == checked->second)) co_return false;
  PESSOA_AWAIT_TRY(const auto fate, client::check_write(context_.cluster, at, receipt));
  topic.checked_epochs[at.partition] = epoch;
  co_return fate == client::write_fate::lost;
}

routine<std::vector<output_watch::loss>> output_watch::find_losses() {
  std::vector<loss> losses;
  if (topics_.empty()) co_return losses;
  PESSOA_AWAIT_TRY(const auto present, find_epochs());
  for (auto& topic : topics_)
    for (const auto& written : topic.second.committed.receipts) {
      const client::topic_partition at{topic.first, written.first};
      const auto led = present.find(at);
      const auto epoch = led == present.end() ? -1 : led->second;
      PESSOA_AWAIT_TRY(const bool lacks_write, is_lost(topic.second, at, epoch));
      if (!lacks_write) continue;
      losses.push_back({at, written.second.offset});
      break;
    }
  co_return losses;
}

void output_watch::forget(const std::string& topic) {
  auto& known = topics_.at(topic);
  known.committed.receipts.clear();
  known.is_changed = true;
}

void output_watch::add_records(std::vector<client::record>& to, cut_writer& cuts) {
  for (auto& [name, topic] : topics_) {
    if (const auto open = std::exchange(topic.open, nullptr)) {
      const std::lock_guard lock{open->mutex};
      for (const auto& [partition, range] : open->ranges) {
        const auto before = topic.committed.receipts.find(partition);
        PESSOA_ASSERT(before == topic.committed.receipts.end() || before->second.offset < range.first, name,
                      partition);
        topic.committed.receipts[partition] = range.last;
        topic.checked_epochs[partition] = range.last.epoch;
        topic.is_changed = true;
        cuts.note_write({name, partition}, range.last.offset);
      }
    }
    if (std::exchange(topic.is_changed, false))
      to.push_back(output_record(task_, context_.of(), name, topic.committed));
  }
}

} // namespace pessoa::connect
