#include "services/streams/status/count_series.hpp"

#include "schema/base/joined.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <system_error>
#include <tuple>

namespace pessoa::streams {

namespace {

// The first word tells the node that the offset is a native client's.
constexpr std::string_view native_word = "pessoa", counts_label = " counts=";

constexpr std::array stored_counts{&problem_counts::late_records,     &problem_counts::bad_records,
                                   &problem_counts::bad_rows,         &problem_counts::withdrawn_results,
                                   &problem_counts::missing_rows,     &problem_counts::missing_results,
                                   &problem_counts::unmatched_records};

} // namespace

std::optional<count_series> count_series::from_metadata(std::string_view metadata) {
  const auto label = metadata.find(counts_label);
  if (label == std::string_view::npos) return std::nullopt;
  metadata.remove_prefix(label + counts_label.size());
  count_series out{std::string{metadata.substr(0, metadata.find_first_of(", "))}};
  metadata.remove_prefix(out.id.size());
  for (const auto field : stored_counts) {
    // Release 0.5 does not write the last.
    if (!metadata.starts_with(',')) return field == stored_counts.back() ? std::optional{out} : std::nullopt;
    const auto read =
        std::from_chars(metadata.data() + 1, metadata.data() + metadata.size(), out.counts.*field);
    if (read.ec != std::errc{}) return std::nullopt;
    metadata.remove_prefix(static_cast<size_t>(read.ptr - metadata.data()));
  }
  return out;
}

void count_series::append_to(std::string& metadata) const {
  metadata += joined(metadata.empty() ? native_word : "", counts_label, id);
  for (const auto field : stored_counts)
    metadata += joined(',', counts.*field);
}

problem_counts& operator+=(problem_counts& to, const problem_counts& more) {
  for (const auto field : stored_counts)
    to.*field += more.*field;
  return to;
}

problem_counts events_of(const problem_counts& counts) {
  auto events = counts;
  events.missing_rows = events.missing_results = 0;
  return events;
}

bool is_newer(const problem_counts& a, const problem_counts& b) {
  return std::tie(a.late_records, a.bad_records, a.bad_rows, a.withdrawn_results, a.unmatched_records)
         > std::tie(b.late_records, b.bad_records, b.bad_rows, b.withdrawn_results, b.unmatched_records);
}

} // namespace pessoa::streams
