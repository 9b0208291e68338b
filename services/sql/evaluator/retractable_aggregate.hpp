// An aggregate whose inputs can be taken back exactly, for continuous queries over tables.
//
// A sum keeps its inputs apart by scale. min, max, DISTINCT and lists keep one entry for each value, outside the state of
// their group. docs/internals/formats/streams.md has the bytes. Functions throw data_error.
#pragma once

#include "services/sql/evaluator/aggregate.hpp"

namespace pessoa::sql {

// The entries of one group, in the order of their keys' bytes. A view is valid until the next call.
class value_entries {
public:
  virtual std::optional<std::string_view> find(std::string_view key) = 0;
  virtual void put(std::string_view key, std::string_view value) = 0;
  virtual void erase(std::string_view key) = 0;
  // The least key with the prefix that is not below `from`.
  virtual std::optional<std::string> first_key(std::string_view prefix, std::string_view from) = 0;

protected:
  ~value_entries() = default;
};

struct retractable_accumulator {
  struct partial_sum {
    int64_t count = 0;
    decimal total;
  };
  int64_t count = 0; // of inputs, or of distinct values
  std::vector<partial_sum>
      sums; // one for each scale, unless that overflows; of intervals, the microseconds and the days
  std::string extreme; // the key of its entry; empty: none

  void encode(std::string& out) const;
  // Removes it from the front.
  static retractable_accumulator take(std::string_view& in);
};

class retractable_aggregate {
public:
  // `of` outlives it. `index` tells its entries from those of the group's other aggregates.
  retractable_aggregate(const aggregate& of, size_t index) : of_(of), index_(index) {}

  // `input`: of aggregate::input_of(). The bytes include the key of its entry, so that a retraction does not compute that again.
  void append_input(std::string& out, const value& input) const;
  // Removes an input from the front, and adds it (`sign` 1) or takes it back (-1). No sum is too large for this.
  void apply(retractable_accumulator& state, std::string_view& inputs, int64_t sign,
             value_entries& entries) const;
  // As if only the present inputs had been added.
  [[nodiscard]] accumulator present(const retractable_accumulator& state, value_entries& entries) const;

private:
  [[nodiscard]] bool finds_extreme() const;
  [[nodiscard]] bool has_entries() const { return of_.is_distinct_ || of_.keeps_inputs_ || finds_extreme(); }
  [[nodiscard]] bool sums_intervals() const { return of_.argument_.of == type::interval; }
  [[nodiscard]] std::string key_prefix() const;
  [[nodiscard]] std::string distinct_key(const std::string& input) const;
  [[nodiscard]] std::string extreme_key(const value& input, std::string_view encoded) const;
  void apply_to_extreme(retractable_accumulator& state, std::string_view key, std::string_view encoded,
                        int64_t sign, value_entries& entries) const;
  [[nodiscard]] bool precedes(std::string_view key, std::string_view other, value_entries& entries) const;
  [[nodiscard]] std::string seek_extreme(std::string_view gone, value_entries& entries) const;

  const aggregate& of_;
  size_t index_;
};

} // namespace pessoa::sql
