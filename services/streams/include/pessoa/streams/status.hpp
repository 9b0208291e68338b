// How an application is doing, by its consumer group and by the reports that its workers leave in the cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::streams {

enum class condition : uint8_t {
  running,
  restarting, // it has workers again after an error, and they have not worked yet
  stalled,    // a worker keeps trying again after an error
  failed,     // no workers: an error has ended the last one
  lost,       // no workers: one has vanished without a report, because it was killed or cut off
  stopped,    // no workers: they were stopped on purpose
  inactive,   // no workers, and no report of why, as after a worker of an earlier release
  unknown,    // the group or the reports could not be read
};
// The enumerator's name.
std::string_view name_of(condition of);

struct reported_error {
  std::string message, remedy; // untrusted text, which may quote records
  int64_t time_ms = 0;         // since 1970, by the worker's clock
  bool ended_worker = false;
  bool is_past = false;       // the application has worked, or was stopped, since then
  bool at_start = false;      // the worker had not joined the others yet
  std::string statement = {}; // of that worker, if the application has another
};

// Of committed transactions, since the application's first run or its reset.
struct problem_counts {
  uint64_t late_records = 0;
  uint64_t bad_records = 0;       // skipped, or sent to the dead-letter topic
  uint64_t bad_rows = 0;          // times that a stored row of a table has turned bad
  uint64_t withdrawn_results = 0; // times that a group's result could no longer be computed
  // -- as of the last commits ---
  uint64_t missing_rows = 0;    // rows of tables that are left out as bad
  uint64_t missing_results = 0; // groups whose result is withdrawn
  // -- like the first four ---
  uint64_t unmatched_records = 0; // of a stream, that have found no row in a joined table

  friend bool operator==(const problem_counts&, const problem_counts&) = default;
};

// Why the latest row was left out, and why the latest result was withdrawn. Untrusted text; each may be empty.
struct missing_causes {
  std::string row, result;
};

// When the latest such record was committed: since 1970, by the worker's clock. None: no worker has reported one.
struct latest_records {
  std::optional<int64_t> late_ms = {}, unmatched_ms = {};
};

struct application_status {
  streams::condition condition = streams::condition::unknown;
  std::optional<int64_t> since_ms = {}; // when it stalled, failed or was stopped
  std::string statement = {};           // see settings::statement; untrusted text
  std::optional<reported_error> last_error = {};
  std::optional<problem_counts> counts = {}; // none: no worker has reported, or the reports could not be read
  std::string problem = {};                  // why the reports could not be read
  missing_causes causes = {};                // only of those that are missing now
  latest_records latest = {};
};

} // namespace pessoa::streams
