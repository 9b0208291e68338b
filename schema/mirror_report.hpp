// How `pessoa mirror` tells the destination about one partition: it commits its position to the group `__mirror`, with a
// report as the offset's metadata. docs/internals/protocols/mirror.md has the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

inline constexpr std::string_view mirror_group = "__mirror";
// Has the reports whose state is not `copying` once more, so that a second mirror's report cannot replace them.
inline constexpr std::string_view mirror_fault_group = "__mirror_faults";
inline constexpr int64_t mirror_report_stale_ms = 60'000;

[[nodiscard]] constexpr bool is_mirror_group(std::string_view id) {
  return id == mirror_group || id == mirror_fault_group;
}

// In order of gravity. The state of a copy never goes back.
enum class mirror_state : uint8_t { copying, incomplete, stopped };
[[nodiscard]] std::string_view name_of(mirror_state state);

// Times are in milliseconds since 1970, by the mirror's clock.
struct mirror_report {
  std::string copy_id;      // of the destination's topic
  std::string source;       // its addresses, as in --from
  int64_t source_end = 0;   // its high watermark
  int64_t caught_up_ms = 0; // the copy has all that the source had then; at first, when the copy began
  int64_t reported_ms = 0;
  mirror_state state = mirror_state::copying;
  std::string reason = {};   // for a state other than `copying`
  std::string obstacle = {}; // why nothing is copied for now, such as an unreachable source
  std::string left_out =
      {};                 // the topics, settings and groups that are not copied, and why; only in partition 0
  bool has_begun = false; // until then, offsets that the source removes are not missed

  friend bool operator==(const mirror_report&, const mirror_report&) = default;
};

// Long texts are cut, so that it fits an offset's metadata.
[[nodiscard]] std::string encode_mirror_report(const mirror_report& report);
// None if it is no report, or that of another topic of this name. Unknown fields are skipped; an unknown state is `stopped`.
// Control characters in texts become spaces.
[[nodiscard]] std::optional<mirror_report> parse_mirror_report(std::string_view metadata,
                                                               std::string_view copy_id);

struct mirror_verdict {
  mirror_state state = mirror_state::copying; // `stopped` also while there is an obstacle
  std::string reason = {};
  int64_t lag_records = 0; // offsets, so markers and gaps count
  int64_t lag_seconds = 0;
  bool is_stale = false; // no mirror seems to run: the lag in records is the last known one

  [[nodiscard]] bool is_healthy() const { return state == mirror_state::copying && !is_stale; }
};

// `position` is the committed offset.
[[nodiscard]] mirror_verdict judge_mirror(const mirror_report& report, int64_t position, int64_t now_ms);

// "copying", "incomplete", "stopped", or "stale" for a partition that was copying when it was last reported.
[[nodiscard]] std::string_view shown_state(const mirror_verdict& verdict);

} // namespace pessoa
