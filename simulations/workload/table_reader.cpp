#include "simulations/workload/table_reader.hpp"

#include "client/rpc/group_calls.hpp"
#include "schema/base/joined.hpp"

#include <utility>

namespace pessoa::sim {

namespace {

constexpr world_time look_interval = 50 * millisecond;
constexpr world_time absence_max = 12'000 * millisecond; // four times the topic's delete.retention.ms

} // namespace

table_reader::table_reader(client_process& in, std::string topic, deletion_finder find_deletion,
                           std::string group)
    : process_(in), topic_(std::move(topic)), find_deletion_(std::move(find_deletion)),
      group_(std::move(group)) {}

void table_reader::join_group(int32_t partitions, const std::function<void()>& joined_group) {
  std::vector<client::sought_offset> offsets(static_cast<size_t>(partitions));
  for (int32_t index = 0; index < partitions; ++index)
    offsets[static_cast<size_t>(index)].at = {topic_, index};
  process_.run(client::seek_group(*process_.core(), group_, offsets)
                   .then([this, partitions, joined_group](const client::result<bool>& done) {
                     if (ended_) return;
                     if (done) return joined_group();
                     process_.after(look_interval, [this, partitions, joined_group] {
                       join_group(partitions, joined_group);
                     });
                   }));
}

// A commit that fails leaves a lower offset, which holds more.
void table_reader::commit() {
  std::vector<client::sought_offset> offsets;
  for (const auto& [at, kept] : copies_)
    if (kept.position >= 0) offsets.push_back({at, kept.position, std::nullopt});
  if (group_.empty() || offsets.empty()) return;
  process_.run(
      client::seek_group(*process_.core(), group_, offsets).then([](const client::result<bool>&) {}));
}

void table_reader::start() {
  if (ended_) return;
  process_.run(process_.core()->topic(topic_).then([this](const client::result<client::known_topic>& topic) {
    if (ended_) return;
    topic.ok() ? open(*topic) : stay_away();
  }));
}

void table_reader::end() {
  ended_ = true;
  close();
}

void table_reader::open(const client::known_topic& topic) {
  process_.core()->follow(topic_);
  auto config = process_.config();
  config.reset = client::offset_reset::none;
  consumer_ = std::make_shared<client::consumer_engine>(process_.core(), config);
  process_.core()->add(consumer_);
  std::vector<std::pair<client::topic_partition, topic_id>> all;
  all.reserve(topic.info.partitions.size());
  for (const auto& partition : topic.info.partitions)
    all.emplace_back(client::topic_partition{topic_, partition.index}, topic.id);
  consumer_->assign(all);
  for (const auto& [at, id] : all) {
    const auto& kept = copies_[at];
    static_cast<void>(kept.position < 0
                          ? consumer_->seek(at, client::at_start{})
                          : consumer_->seek(at, kept.position, kept.epoch,
                                            client::deletion_watch::from_metadata(kept.metadata)));
  }
  read(between(process_.of().random().workload, 2, 30));
}

void table_reader::read(int64_t looks_left) {
  if (ended_) return;
  for (const auto& at : consumer_->assignment()) {
    auto& kept = copies_[at];
    if (advance(at, kept)) {
      compare(at, kept);
    } else {
      kept = {};
      group_.clear();
      static_cast<void>(consumer_->seek(at, client::at_start{}));
    }
  }
  if (looks_left == 0) {
    commit();
    return stay_away();
  }
  process_.after(look_interval, [this, looks_left] { read(looks_left - 1); });
}

bool table_reader::advance(const client::topic_partition& at, copy& kept) {
  auto got = consumer_->take_from(at);
  if (!got.ok()) return false;
  if (got->missed) {
    if (!group_.empty())
      group_violation_ = "a reader whose group has its offset was told that " + to_string(*got->missed);
    if (!got->missed->is_certain && !violation_)
      violation_ = "a reader with its mark was told only that " + to_string(*got->missed);
    return false;
  }
  if (got->data) {
    std::vector<client::received> records;
    std::vector<std::shared_ptr<const void>> owners;
    client::chunk_reader batches{std::move(*got->data)};
    if (!batches.read(SIZE_MAX, records, owners).ok()) return false;
    for (const auto& record : records) {
      const std::string key{record.key.value_or("")};
      if (record.value)
        kept.keys[key] = record.offset;
      else
        kept.keys.erase(key);
    }
  }
  // Before its first record, the copy has no mark to store.
  if (!got->position || (kept.position < 0 && kept.keys.empty())) return true;
  kept.position = *got->position;
  kept.epoch = consumer_->epoch(at, kept.position);
  kept.metadata = consumer_->deletions(at).to_metadata();
  return true;
}

void table_reader::compare(const client::topic_partition& at, const copy& kept) {
  for (const auto& [key, written_at] : kept.keys)
    if (const auto deleted_at = find_deletion_(key);
        !violation_ && deleted_at && written_at < *deleted_at && *deleted_at < kept.position)
      violation_ =
          joined("a reader of ", to_string(at), " has come to offset ", kept.position,
                 " without a report, and keeps ", key, ", which was deleted at offset ", *deleted_at);
}

void table_reader::stay_away() {
  close();
  process_.after(between(process_.of().random().workload, 0, absence_max), [this] { start(); });
}

void table_reader::close() {
  if (!consumer_) return;
  consumer_->end({ec::shutting_down, "the reader has stopped"});
  process_.core()->remove(consumer_.get());
  consumer_.reset();
}

} // namespace pessoa::sim
