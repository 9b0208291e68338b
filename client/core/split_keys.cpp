#include "client/core/split_keys.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::client {

namespace {

// A stream's keys have no bound, so the oldest are forgotten.
constexpr size_t stream_keys_max = 750'000, stream_periods_max = 4096;

error key_refusal(std::string message, std::string hint) {
  error why{ec::invalid_record, std::move(message)};
  why.hint = std::move(hint);
  return why;
}

std::string names_in(const key_scope& scope) {
  if (scope.topics.empty()) return "the exported topic";
  std::string names;
  for (const auto& each : scope.topics)
    names += (names.empty() ? "" : " and ") + each;
  return (scope.topics.size() > 1 ? "topics " : "topic ") + names;
}

std::string advise_copy(const key_scope& scope) {
  const bool has_several = scope.topics.size() > 1;
  const bool has_streams =
      std::ranges::any_of(scope.topics, [&scope](const auto& each) { return !scope.tables.contains(each); });
  // A copy keeps its source's partitioner unless it is told another. Repartitions have murmur2.
  return joined("read a copy that has each key in one partition: ",
                command_for("topic copy", scope.topics.empty() ? "TOPIC" : scope.topics.front()), " NEW",
                has_several || scope.has_repartitions ? " --partitioner murmur2" : "",
                has_several ? ", and likewise the others" : "",
                scope.topics.empty() ? "; export it with 'pessoa consume'" : "",
                has_streams ? "\n  or: let a new application repartition the stream, with key_by()" : "");
}

} // namespace

error split_key_error(const key_scope& scope, std::optional<std::string_view> key, const key_places& places) {
  PESSOA_ASSERT(places.is_split(), places.first, places.other);
  return key_refusal(joined(key ? "the key " + pessoa::quoted(*key) : "a key", " of ", names_in(scope),
                            " is in partitions ", std::min(places.first, places.other), " and ",
                            std::max(places.first, places.other), ", so its records have no order"),
                     joined(key && key->empty()
                                ? "librdkafka places an empty key at random, so give such records a key"
                                : "let all producers use one partitioner",
                            ", and ", advise_copy(scope)));
}

split_keys::split_keys(key_scope scope, int32_t partitions, size_t keys_max)
    : scope_(std::move(scope)), partitions_(partitions), keys_max_(keys_max), is_settled_(partitions == 1) {
  PESSOA_ASSERT(partitions > 0 && keys_max > 0 && scope_.reach_ms >= 0, partitions, keys_max);
}

result<void> split_keys::use(const keyed_record& record) {
  has_uses_ = true;
  if (partitions_ == 1 && record.partition == 0 && is_settled_) return {};
  return add(record, true);
}

void split_keys::distrust_times() {
  if (scope_.reach_ms > 0) scope_.reach_ms = key_scope::endless;
}

result<void> split_keys::see(const keyed_record& record) {
  surveyed_ = surveyed_.fitting(as_bytes(record.key), partition_id{record.partition}, partitions_);
  return add(record, false);
}

void split_keys::end_round() { is_settled_ = !has_strays_ && !surveyed_.has_several(); }

void split_keys::set_partitions(int32_t count) {
  if (std::exchange(partitions_, count) == count) return;
  has_strays_ = true;
  is_settled_ = false;
}

std::optional<key_mark> split_keys::mark(int32_t partition, int64_t end) const {
  if (has_strays_ || partitions_ == 1 || end <= 0) return std::nullopt;
  return key_mark{end, partitions_, usual_, has_empty_row_ && empty_key_partitions_.contains(partition)};
}

void split_keys::skip(int32_t partition, const key_mark& before) {
  has_uses_ = true;
  if (before.has_empty_key) note_empty_key(partition, true);
}

bool split_keys::trusts(const key_mark& mark) const {
  return !has_strays_ && mark.partitions == partitions_ && !(mark.fitting & usual_).empty();
}

// A table's empty key fits one partition only, so that a mark cannot hide its other records.
void split_keys::note_empty_key(int32_t partition, bool is_row) {
  empty_key_partitions_.insert(partition);
  has_empty_row_ = has_empty_row_ || is_row;
  if (!has_empty_row_ || empty_key_partitions_.size() == 1) return;
  has_strays_ = true;
  is_settled_ = false;
}

result<void> split_keys::add(const keyed_record& record, bool is_used) {
  const auto key = record.key;
  if (key.empty()) note_empty_key(record.partition, !record.stream_time_ms);
  const auto fitting = usual_.fitting(as_bytes(key), partition_id{record.partition}, partitions_);
  has_strays_ = has_strays_ || fitting.empty();
  if (!has_strays_) usual_ = fitting;
  is_settled_ = is_settled_ && !has_strays_;
  // An empty key fits anywhere.
  if (is_settled_ && !key.empty()) return {};
  key_table::entry more{{record.partition, -1, record.is_value}, is_used};
  if (!record.stream_time_ms) return add_row(key, more);
  if (scope_.reach_ms == key_scope::endless) return add_timeless(key, more);
  if (scope_.reach_ms > 0) PESSOA_CHECK(add_to_periods(key, more, *record.stream_time_ms));
  // No survey reads a table that a repartition brings, so the reader of its rows must notice the stream's keys.
  if (scope_.tables.empty() || (!is_used && !scope_.has_repartitions)) return {};
  more.places.has_value = false; // lookups contradict only a row
  return add_timeless(key, more);
}

result<void> split_keys::add_row(std::string_view key, const key_table::entry& more) {
  if (rows_.size() < keys_max_ || key.empty() || !rows_.find(key).empty())
    return judge(key, rows_.add(key, more), timeless_.find(key));
  if (!has_strays_) return {};
  return key_refusal(joined("the keys of ", names_in(scope_), " fit no single partitioner, and more than ",
                            keys_max_, " are too many to check that each is in one partition"),
                     "let all producers use murmur2, crc32 or fnv1a, and " + advise_copy(scope_));
}

result<void> split_keys::add_timeless(std::string_view key, const key_table::entry& more) {
  if (timeless_.size() == stream_keys_max) timeless_ = {};
  return judge(key, timeless_.add(key, more), rows_.find(key));
}

// Each record enters its own period and the next, so any two within the reach share one.
result<void> split_keys::add_to_periods(std::string_view key, const key_table::entry& more, int64_t time_ms) {
  while (period_keys_ >= stream_keys_max || periods_.size() > stream_periods_max)
    period_keys_ -= periods_.extract(periods_.begin()).mapped().size();
  const auto own = std::min(time_ms / scope_.reach_ms, INT64_MAX - 1);
  for (const auto period : {own, own + 1}) {
    auto& keys = periods_[period];
    const auto before = keys.size();
    const auto known = keys.add(key, more);
    period_keys_ += keys.size() - before;
    PESSOA_CHECK(judge(key, known));
  }
  return {};
}

result<void> split_keys::judge(std::string_view key, key_table::entry known,
                               const key_table::entry& more) const {
  known.add(more);
  if (known.is_used && known.places.is_split()) return split_key_error(scope_, key, known.places);
  return {};
}

} // namespace pessoa::client
