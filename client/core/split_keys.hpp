// The rule for readers of tables: a key lies in one partition, because only there its records have an order.
//
// While one known partitioner fits all keys, none can be in two partitions, and checking a key costs one hash. Otherwise all
// keys of tables are remembered, and the recent ones of streams. A key's partition alone stops no reader.
//
// Pure. docs/internals/protocols/split-keys.md
#pragma once

#include "client/core/key_mark.hpp"
#include "client/core/key_table.hpp"
#include "pessoa/error.hpp"
#include "schema/partitioners.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

// The topics that share their partitions' numbers, as the inputs of a join do.
struct key_scope {
  static constexpr int64_t endless = INT64_MAX;

  std::vector<std::string> topics = {}; // without repartitions; none for an export, whose topic is unknown
  std::set<std::string> tables = {};    // of these and of the repartitions; the others are streams
  bool has_repartitions = false;
  // Two records of streams can meet in the reader's state if their times differ by at most this. 0: they only look up tables.
  int64_t reach_ms = 0;

  [[nodiscard]] static key_scope of_table(const std::string& topic) { return {{topic}, {topic}}; }
};

// Requires: places.is_split().
[[nodiscard]] error split_key_error(const key_scope& scope, std::optional<std::string_view> key,
                                    const key_places& places);

// For a reader that does not hold all keys, or has only some partitions.
class split_keys {
public:
  static constexpr size_t table_keys_max = 12'000'000; // they take 256 MiB

  struct keyed_record {
    std::string_view key;
    int32_t partition = 0;
    bool is_value = true;
    std::optional<int64_t> stream_time_ms = {}; // none in a table
  };

  split_keys(key_scope scope, int32_t partitions, size_t keys_max = table_keys_max);

  // For a record that counts towards the reader's results. Error: invalid_record, if its key is in two partitions, or if
  // that cannot be told because the tables have too many keys.
  result<void> use(const keyed_record& record);
  // The reader takes event time from the records' content, which a survey does not decode.
  void distrust_times();

  // -- a survey reads all partitions; a split key fails it only if the reader uses that ---
  [[nodiscard]] bool needs_survey() const { return has_uses_ && !is_settled_; }
  // Other readers may rely on a partitioner that some of this one's keys do not fit.
  [[nodiscard]] bool has_strays() const { return has_strays_; }
  result<void> see(const keyed_record& record);
  // It has seen the next records of every partition that has some.
  void end_round();
  void set_partitions(int32_t count);

  // -- marks of a table's partition ---
  // Requires: the keys before `end` were used, or skipped by a mark that is still trusted. None with strays.
  [[nodiscard]] std::optional<key_mark> mark(int32_t partition, int64_t end) const;
  // Takes the place of use() for the keys before the mark, as long as that is trusted.
  void skip(int32_t partition, const key_mark& before);
  // Whether none of the mark's keys is a stray. Any use or survey can end that.
  [[nodiscard]] bool trusts(const key_mark& mark) const;

  [[nodiscard]] const key_scope& scope() const { return scope_; }

private:
  result<void> add(const keyed_record& record, bool is_used);
  void note_empty_key(int32_t partition, bool is_row);
  result<void> add_row(std::string_view key, const key_table::entry& more);
  result<void> add_timeless(std::string_view key, const key_table::entry& more);
  result<void> add_to_periods(std::string_view key, const key_table::entry& more, int64_t time_ms);
  [[nodiscard]] result<void> judge(std::string_view key, key_table::entry known,
                                   const key_table::entry& more = {}) const;

  key_scope scope_;
  int32_t partitions_;
  size_t keys_max_;
  partitioner_set usual_ = partitioner_set::all();    // these have fitted all keys before the first stray
  partitioner_set surveyed_ = partitioner_set::all(); // these fit the keys that other readers see too
  bool has_strays_ = false;
  // A survey has left one partitioner, so every other reader's survey leaves the same or none.
  bool is_settled_;
  bool has_uses_ = false;
  std::set<int32_t> empty_key_partitions_;
  bool has_empty_row_ = false;
  key_table rows_;
  key_table timeless_;                   // keys of streams that meet tables, or state without an end
  std::map<int64_t, key_table> periods_; // keys of streams, by their time divided by the reach
  size_t period_keys_ = 0;
};

} // namespace pessoa::client
