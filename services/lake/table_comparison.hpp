// Compares a table with the records that its topic still has, up to the table's offsets.
#pragma once

#include "services/connect/runtime/definition.hpp"
#include "services/lake/record_resolver.hpp"
#include "services/lake/table.hpp"

#include <string>
#include <vector>

namespace pessoa::lake {

// By which the sink makes rows of records.
struct row_rules {
  topic_types types;
  bool keeps_misfits = false;
};

// Rows or records of one kind, with the origins of the first few.
struct row_tally {
  uint64_t count = 0;
  std::vector<std::string> examples; // "partition 0, offset 17"
};

struct comparison {
  uint64_t equal = 0;
  row_tally missing, doubled, changed, extra;
  row_tally misfits;         // rows with a value in `_rest`, unless the sink keeps such
  uint64_t lost_offsets = 0; // that the topic has removed before the table got them
  // -- not compared ---
  uint64_t without_records = 0; // rows whose records the topic no longer has
  uint64_t bad_records = 0;     // that the sink cannot store
  uint64_t newer_offsets = 0;   // beyond the table's
  std::vector<std::string> converted_columns;

  [[nodiscard]] bool differs() const {
    return missing.count + doubled.count + changed.count + extra.count + misfits.count + lost_offsets > 0;
  }
};

// `of` is ready to run on the cluster, and `with` is open. With little memory, both sides are read several times. Blocks.
result<comparison> compare_table(const client::cluster& cluster, const connect::definition& of,
                                 const client::topic_info& topic, table& with, const row_rules& rules,
                                 size_t memory_bytes);

} // namespace pessoa::lake
