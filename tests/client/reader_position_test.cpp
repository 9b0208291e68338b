// The check of a reader's position, against a model that knows which records the reader really has.
#include "client/worker/reader_position.hpp"

#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::client::test {

namespace {

struct modelled_record {
  int serial = 0; // no other record has it, in any log
  int key = 0;
  bool is_tombstone = false;
  bool is_compacted_away = false;
};

// The second partition of a topic. It remembers removed records too, so their index is their offset.
struct modelled_log {
  topic_info topic;
  std::vector<modelled_record> records;
  std::vector<int64_t> epoch_starts{0}; // by epoch
  int64_t start = 0, cleaned = 0;
  deletion_marks marks;

  [[nodiscard]] int64_t end() const { return std::ssize(records); }
  [[nodiscard]] modelled_record& at(int64_t offset) { return records[static_cast<size_t>(offset)]; }
  [[nodiscard]] int32_t epoch_of(int64_t offset) const {
    return static_cast<int32_t>(std::ranges::upper_bound(epoch_starts, offset) - epoch_starts.begin()) - 1;
  }
  [[nodiscard]] int64_t end_of(int32_t epoch) const {
    return epoch + 1 < std::ssize(epoch_starts) ? epoch_starts[static_cast<size_t>(epoch) + 1] : end();
  }
  void elect_with_end(int64_t kept) {
    records.resize(static_cast<size_t>(kept));
    for (auto& each : epoch_starts)
      each = std::min(each, kept);
    epoch_starts.push_back(kept);
  }
};

class position_history {
public:
  explicit position_history(uint64_t seed) : dice_(seed) {
    recreate();
    start_over();
  }

  void step(std::map<position_fate, int>& seen) {
    const auto roll = dice_.below(100);
    if (roll < 40) return append();
    if (roll < 45) return log_.elect_with_end(log_.end());
    if (roll < 49) return truncate(seen);
    if (roll < 52) return static_cast<void>(log_.start = between(log_.start, log_.end()));
    if (roll < 72) return compact();
    if (roll < 73) return recreate();
    if (roll < 79) return restore(seen);
    return_and_read(seen);
  }

private:
  int64_t between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(dice_.below(static_cast<uint64_t>(high - low + 1)));
  }
  // No loss goes below it.
  [[nodiscard]] int64_t settled() const { return std::max(log_.start, log_.cleaned); }

  void append() {
    log_.records.push_back({++serials_, static_cast<int>(dice_.below(4)), dice_.below(3) == 0});
  }

  void truncate(std::map<position_fate, int>& seen) {
    if (restores_ > 0) return_and_read(seen); // the header's limit: a restore hides truncations
    log_.elect_with_end(between(settled(), log_.end()));
    is_truncated_ = true;
  }

  // A tombstone goes one round after the values that it deletes.
  void compact() {
    const auto below = between(log_.cleaned, log_.end());
    std::set<int> later_keys;
    for (auto offset = below - 1; offset >= log_.start; --offset) {
      auto& each = log_.at(offset);
      if (each.is_compacted_away) continue;
      each.is_compacted_away = !later_keys.insert(each.key).second;
      if (each.is_compacted_away || !each.is_tombstone || offset >= log_.cleaned) continue;
      each.is_compacted_away = true;
      log_.marks.tombstones_end = std::max(log_.marks.tombstones_end, offset + 1);
      purged_.emplace_back(offset, each.key);
    }
    log_.marks.cleaned_by_all = log_.cleaned = below;
  }

  void recreate() {
    log_ = {};
    log_.topic.id = std::to_string(++serials_);
    log_.topic.partitions.resize(2);
    is_replaced_ = true;
    restores_ = 0;
  }

  void restore(std::map<position_fate, int>& seen) {
    if (is_truncated_ || restores_ == 4) return_and_read(seen);
    const auto stable_end = dice_.below(2) == 0 ? log_.end() : between(settled(), log_.end());
    auto& topic = log_.topic;
    topic.origins.insert(topic.origins.begin(), {topic.id, "cut", {0, log_.end()}, {0, stable_end}});
    topic.origins.resize(std::min<size_t>(topic.origins.size(), 4));
    if (dice_.below(8) == 0) topic.origins.clear();
    topic.id = std::to_string(++serials_);
    topic.restore_source = 1;
    lacks_origin_ = lacks_origin_ || topic.origins.empty();
    ++restores_;
    for (auto offset = stable_end; offset < log_.end(); ++offset)
      log_.at(offset).serial = ++serials_;
    stored_.deletions = deletion_watch::from_metadata(deletion_watch::metadata_for_copy(
        stored_.deletions.to_metadata(), stored_.offset, log_.marks.tombstones_end));
    log_.marks = {};
    log_.epoch_starts = {0, settled()};
  }

  void start_over() {
    stored_ = {log_.topic.id, log_.start};
    passed_.clear();
    keys_.clear();
    purged_.clear();
    read_on();
  }

  void read_on() {
    static_cast<void>(stored_.deletions.check({}, stored_.offset, log_.start, log_.marks));
    for (const auto until = between(stored_.offset, log_.end()); stored_.offset < until; ++stored_.offset) {
      const auto& each = log_.at(stored_.offset);
      passed_[stored_.offset] = each.serial;
      if (!each.is_compacted_away && each.is_tombstone) keys_.erase(each.key);
      if (!each.is_compacted_away && !each.is_tombstone) keys_.insert(each.key);
    }
    stored_.topic_id = log_.topic.id;
    stored_.epoch = log_.epoch_of(stored_.offset - 1);
    stored_.deletions = deletion_watch::from_metadata(stored_.deletions.to_metadata());
    is_replaced_ = is_truncated_ = lacks_origin_ = false;
    restores_ = 0;
  }

  [[nodiscard]] std::optional<int64_t> first_lost_offset() {
    for (const auto& [offset, serial] : passed_)
      if (offset >= log_.end() || log_.at(offset).serial != serial) return offset;
    return std::nullopt;
  }

  void return_and_read(std::map<position_fate, int>& seen) {
    using enum position_fate;
    const bool has_mark = restores_ > 0 || stored_.offset <= log_.start || dice_.below(10) > 0;
    if (!has_mark) stored_.deletions = deletion_watch::resume(std::nullopt);
    const auto got = check_position(
        stored_, {&log_.topic, 1, log_.start, log_.end(), log_.end_of(stored_.epoch), log_.marks});
    ++seen[got.is];
    if (is_replaced_ || lacks_origin_) {
      REQUIRE(got.is == (restores_ > 0 && log_.topic.origins.empty() ? unknown_copy : replaced));
      REQUIRE(!got.restores);
      return start_over();
    }
    REQUIRE(got.restores == restores_);
    if (const auto lost = first_lost_offset()) {
      REQUIRE(got.is == (restores_ > 0 ? ahead_of_restore : truncated));
      REQUIRE(std::pair{got.from, got.to} == std::pair{*lost, stored_.offset});
    } else if (stored_.offset < log_.start) {
      REQUIRE(got.is == expired);
      REQUIRE(std::pair{got.from, got.to} == std::pair{stored_.offset, log_.start});
    } else {
      judge_deletions(got, has_mark);
    }
    has_mark && (got.is == same || got.is == restored) ? read_on() : start_over();
  }

  // The check knows no keys, so it may also report a tombstone of a key that the reader lacks.
  void judge_deletions(const position_verdict& got, bool has_mark) const {
    using enum position_fate;
    bool is_any_unread = false;
    for (const auto& [offset, key] : purged_) {
      if (offset < stored_.offset) continue;
      is_any_unread = true;
      if (keys_.contains(key)) REQUIRE((got.from <= offset && offset < got.to));
    }
    if (got.is == (restores_ > 0 ? restored : same)) return;
    REQUIRE(got.is == (has_mark ? deletions_missed : deletions_in_doubt));
    if (has_mark) REQUIRE(is_any_unread);
  }

  seeded_random dice_;
  int serials_ = 0;
  modelled_log log_;
  // -- the reader ---
  reader_position stored_;
  std::map<int64_t, int> passed_; // serials, by offset
  std::set<int> keys_;
  std::vector<std::pair<int64_t, int>> purged_; // offsets and keys of the tombstones that went since it began
  // -- since it last read ---
  bool is_replaced_ = false, is_truncated_ = false, lacks_origin_ = false;
  size_t restores_ = 0;
};

topic_info restored_from_a(std::vector<int64_t> stable_ends) {
  topic_info out{.name = "t", .id = "b", .restore_source = 1};
  out.partitions.resize(stable_ends.size());
  out.origins.push_back({"a", "cut", stable_ends, stable_ends});
  return out;
}

} // namespace

TEST_CASE("reader position: the verdict tells what has really happened to the partition",
          "[client][position]") {
  using enum position_fate;
  std::map<position_fate, int> seen;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    position_history history{seed};
    for (int step = 0; step < 300; ++step)
      history.step(seen);
  }
  for (const auto fate : {replaced, unknown_copy, ahead_of_restore, truncated, expired, deletions_missed,
                          deletions_in_doubt, restored, same}) {
    CAPTURE(fate);
    CHECK(seen[fate] >= 20);
  }
}

TEST_CASE("reader position: a mirror continues its source only after its promotion", "[client][position]") {
  auto mirror = restored_from_a({5});
  mirror.mirror = mirror.restoring = true;
  CHECK(check_position({"a", 3}, {&mirror}).is == position_fate::unpromoted);
  CHECK(check_position({"b", 3}, {&mirror}).is == position_fate::same);
  CHECK(descends_from(mirror, "a"));
  mirror.restoring = false;
  CHECK(check_position({"a", 3}, {&mirror}).is == position_fate::restored);
}

TEST_CASE("reader position: a partition that a restore lacks is a loss if the reader has records of it",
          "[client][position]") {
  const auto topic = restored_from_a({5});
  CHECK(check_position({"a", 1}, {&topic, 1}).is == position_fate::ahead_of_restore);
  CHECK(check_position({"a", 0}, {&topic, 1}).is == position_fate::partition_missing);
}

TEST_CASE("reader position: without an epoch only the bounds count, and without an offset nothing does",
          "[client][position]") {
  CHECK(check_position({.offset = 7}, {.end = 6}).is == position_fate::truncated);
  CHECK(check_position({.offset = 7}, {.start = 7, .end = 7, .epoch_end = 0}).is == position_fate::same);
  CHECK(check_position({}, {.start = 7, .end = 7}).is == position_fate::same);
}

} // namespace pessoa::client::test
