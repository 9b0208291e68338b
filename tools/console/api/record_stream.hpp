// Chooses the records of a request, and gives them the form of its stream.
#pragma once

#include "client/scan.hpp"
#include "services/program/json.hpp"
#include "tools/console/api/record_filter.hpp"
#include "tools/console/api/record_output.hpp"
#include "tools/console/api/topic_cursor.hpp"

namespace pessoa::console {

// It is exceeded by at most one record.
inline constexpr size_t chunk_bytes_max = 64U << 10U;

struct read_options {
  record_filter filter;
  request_decoder decoder;
  bool keeps_bytes = false; // only the filter sees decoded records
  std::optional<int64_t> limit;
  std::optional<size_t> preview_bytes;
  std::string format;        // "page", "jsonl", "csv" or "events"
  std::string on_bad_record; // "stop", "skip" or "report"
  int32_t partitions = 0;    // of the topic, in an export
};

struct verdict {
  bool is_returned = false;
  std::optional<std::string> why_bad = {};
};
// A part that cannot be decoded is returned with the reason, unless the caller wants to stop. Error: the request ends.
client::result<verdict> judge_record(read_options& options, const decoded_record& record);

shown_record to_shown(const decoded_record& record, const read_options& options);
size_t size_of(const client::received& record);
program::json deleted_as_json(const client::omission& deleted);

// Returns whether the record is among the results. With `write`, a large one is written at once, behind what `out` has.
// Errors: those of judge_record(); disconnected, if the caller has gone.
client::result<bool> append_streamed(std::string& out, const client::received& record, read_options& options,
                                     const topic_cursor& behind, const body_writer& write = {});

// All three are empty in a format that has no place for them.
std::string deleted_line(const read_options& options, const client::omission& deleted);
std::string failure_line(const read_options& options, const client::error& why);
// An event stream begins with its position, for a caller that connects again before the first record.
std::string stream_head(const read_options& options, const topic_cursor& at);
std::string heartbeat(const read_options& options, const topic_cursor& at,
                      std::chrono::steady_clock::duration silence);

} // namespace pessoa::console
