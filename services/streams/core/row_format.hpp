// The bytes of a table's stored rows, and of the changes that they send to groups. docs/internals/formats/streams.md
//
// Decoding throws std::invalid_argument for bytes that are cut off.
#pragma once

#include "pessoa/streams/graph.hpp"
#include "services/streams/core/number_bytes.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::streams {

struct row_entry {
  int64_t generation = -1; // of the reread that has last seen the row
  bool has_columns = false;
  bool is_bad = false;
  bool must_send = false; // its next refresh sends its contribution even if that is unchanged
  std::string
      columns;       // without them: why its record cannot be read and a newline, or nothing if it is deleted
  std::string items; // by encode_items()

  static detail::state_type type();
};

// Of a row task, as of a commit.
struct row_progress {
  enum class step : uint8_t { following, rereading };

  int64_t position = -1;     // in the input; -1: its start
  int64_t group_offset = -1; // that was committed with this
  int64_t generation = 0;
  int64_t rows = 0, bad_rows = 0;
  std::string statement;
  std::string output_ids; // of the topics that have its results, each before a space

  // -- of the latest reread ---
  step at = step::following;
  int64_t read_until = 0; // earlier records have been read before

  friend bool operator==(const row_progress&, const row_progress&) = default;
  static detail::state_type type();
};

// Sorts the items, so that equal contributions have equal bytes.
void encode_items(std::vector<detail::contribution::item>& items, std::string& out);

// The items of a contribution for one group.
struct group_items {
  size_t grouping = 0;
  std::string_view group;
  int64_t count = 0;
  std::string_view values; // each for take_sized()
};
// Requires: `items` is not empty.
group_items take_group(std::string_view& items);

// A change is the number of retractions, and then the values of the retractions and of the additions.
void encode_change(const group_items& retracted, const group_items& added, std::string& out);

} // namespace pessoa::streams
