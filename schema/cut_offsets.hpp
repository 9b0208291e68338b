// An owner's cut, as it lies among the offsets of the owner's group. docs/internals/protocols/cuts.md
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

// The metadata of such an offset, which is the partition's end at the newest cut.
struct cut_note {
  enum class standing : uint8_t {
    at_cut,       // the partition has no committed record beyond it
    beyond_cut,   // it has a part of a transaction or of a snapshot
    before_first, // the table has had no cut yet, and the offset is 0
  };
  standing is = standing::at_cut;
  // -- unless it is at the cut ---
  int64_t written_end = 0; // behind the owner's last record
  int64_t since_ms = 0;    // when the first such record was written

  // None: the offset belongs to no cut.
  static std::optional<cut_note> decode(std::string_view metadata);
  [[nodiscard]] std::string encode() const;
};

[[nodiscard]] bool is_cut_note(std::string_view metadata);
// The group that has the cuts of "source shop" or "query totals". Empty without an owner.
[[nodiscard]] std::string cut_group_of(std::string_view owner);

} // namespace pessoa
