#include "services/connect/runtime/key_sweep.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

uint64_t hash_of(std::string_view key) { return std::hash<std::string_view>{}(key); }

} // namespace

void key_sweep::mark(const source_record& written) {
  const auto& key = written.record.key;
  if (written.topic != topic_ || !key) return;
  const auto marked = hash_of(*key);
  if (running_)
    late_marks_.insert(marked);
  else
    marks_[marked % marks_.size()].push_back(marked);
}

bool key_sweep::is_marked(hash key) const {
  return std::ranges::binary_search(marks_[key % marks_.size()], key) || late_marks_.contains(key);
}

void key_sweep::start(const sweep_step& step) {
  PESSOA_ASSERT(is_marking(step.topic), step.topic);
  running_.emplace(run(step));
}

std::optional<result<uint64_t>> key_sweep::poll(source_batch& tombstones) {
  if (!running_) return std::nullopt;
  const bool has_ended = running_->poll();
  tombstones = std::exchange(tombstones_, {});
  return has_ended ? std::optional{running_->take()} : std::nullopt;
}

client::routine<uint64_t> key_sweep::run(sweep_step step) {
  for (auto& bucket : marks_) {
    std::ranges::sort(bucket);
    if (bucket.size() > 1000) PESSOA_AWAIT_CHECK(cluster_.yield(duration::zero()));
  }
  const client::record_visitor note = [&](const client::received& record) {
    note_record(record, step);
    return result<void>{};
  };
  const client::record_visitor remove = [&](const client::received& record) {
    add_tombstone(record, step);
    return result<void>{};
  };
  // The source itself has written any record that replaces one of these, so that key is up to date.
  constexpr auto compaction = client::on_compaction::ignore;
  uint64_t count = 0;
  PESSOA_AWAIT_TRY(const auto topic, find_topic(cluster_, topic_));
  for (const auto& partition : topic.info.partitions) {
    unmarked_.clear();
    PESSOA_AWAIT_CHECK(read_up_to(cluster_, topic, partition.index, std::nullopt, note, {}, compaction));
    count += unmarked_.size();
    if (step.does == sweep_step::action::remove && !unmarked_.empty())
      PESSOA_AWAIT_CHECK(read_up_to(cluster_, topic, partition.index, std::nullopt, remove, {}, compaction));
  }
  co_return count;
}

void key_sweep::note_record(const client::received& record, const sweep_step& step) {
  if (!record.key) return;
  const auto key = hash_of(*record.key);
  const auto is_ours = [&](const client::header_ref& header) {
    return header.key == step.headers.front().key;
  };
  if (record.value && !is_marked(key)
      && (step.headers.empty() || std::ranges::any_of(record.headers, is_ours)))
    unmarked_.insert(key);
  else
    unmarked_.erase(key);
}

void key_sweep::add_tombstone(const client::received& record, const sweep_step& step) {
  if (!record.key) return;
  const auto key = hash_of(*record.key);
  if (unmarked_.erase(key) == 0 || is_marked(key)) return;
  tombstones_.add(
      {topic_, {.key = std::string{*record.key}, .headers = step.headers, .partition = record.partition}});
}

} // namespace pessoa::connect
