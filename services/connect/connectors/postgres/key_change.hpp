// A view's change of all its keys, from when a step meets it until that step is committed. Pure.
//
// A former key and a new one can name one row, and their records come in any order. So the step begins again, empties the
// table, and takes only the records of the new keys, which the view has written for all rows.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "schema/key_generation.hpp"

#include <optional>
#include <string>

namespace pessoa::connect {

struct key_change {
  int64_t generation = 0;
  // -- the tombstone that has shown it ---
  std::string topic_id;
  int32_t partition = 0;
  int64_t offset = 0;
  bool has_emptied_table = false; // in the open step

  // None unless the batch shows a later change than `known`.
  [[nodiscard]] static std::optional<key_change> find(const sink_batch& batch,
                                                      const std::optional<key_change>& known) {
    for (const auto& each : batch.records)
      if (key_generation::deletes_former_key(each)
          && key_generation::of(each) > (known ? known->generation : 0))
        return key_change{key_generation::of(each), batch.of.topic.id, batch.of.index, each.offset};
    return std::nullopt;
  }

  [[nodiscard]] bool supersedes(const client::received& record) const {
    return key_generation::of(record) < generation || key_generation::deletes_former_key(record);
  }

  // Another worker may have committed it.
  [[nodiscard]] bool is_past(const sink_partition& opened, int64_t stored_offset) const {
    return opened.topic.id != topic_id || (opened.index == partition && stored_offset > offset);
  }
};

} // namespace pessoa::connect
