// The content of the topic in which an application's workers leave their reports. docs/internals/formats/streams.md
//
// No result depends on it. So a reader ignores the records that it does not understand.
#pragma once

#include "pessoa/error.hpp"
#include "pessoa/record.hpp"
#include "pessoa/streams/status.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace pessoa::streams {

// The topic is named like the changelog of this name, so that the tools of earlier releases hide and reset it too.
inline constexpr std::string_view reports_name = "_reports";
std::string reports_topic(const std::string& application);

// Cuts long texts.
reported_error make_reported_error(const client::error& why, int64_t time_ms);

struct reported_statement {
  std::string text;
  std::string checksum;              // as in the topology's record
  std::set<std::string> inputs = {}; // the topics that its tasks read; empty if unknown

  // Cuts a long text.
  static reported_statement of(std::string_view text, std::string checksum);
  friend bool operator==(const reported_statement&, const reported_statement&) = default;
};

struct worker_report {
  condition state = condition::running; // running, restarting, stalled, failed or stopped
  int64_t since_ms = 0;
  std::optional<reported_error> error = {}; // if it is stalled or has failed
  std::set<std::string> peers = {};         // the other members when it was stopped
  int64_t offset = -1;                      // of its record

  [[nodiscard]] bool has_ended() const { return state == condition::failed || state == condition::stopped; }
};

// The sum of series that no task continues.
struct retired_counts {
  problem_counts counts;
  std::set<std::string> series; // those among them whose own records may still exist
};

class application_reports {
public:
  // Of the topic APP.topology. Workers and errors count only for that very topic, and not in its mirror or after its restore.
  explicit application_reports(std::string topology_id) : topology_id_(std::move(topology_id)) {}

  void apply(const client::received& record);

  // -- records for the topic ---
  [[nodiscard]] static client::record statement_record(const reported_statement& of);
  [[nodiscard]] client::record error_record(const reported_error& of) const;
  // The member id of a worker that has failed before it joined is empty.
  [[nodiscard]] client::record worker_record(const std::string& member, const worker_report& of) const;
  [[nodiscard]] static client::record worker_deletion(const std::string& member);
  [[nodiscard]] static client::record series_record(const std::string& id, const problem_counts& counts);
  [[nodiscard]] static client::record series_deletion(const std::string& id);
  [[nodiscard]] static client::record retired_record(const retired_counts& of);
  // One for each that is not empty.
  [[nodiscard]] static std::vector<client::record> cause_records(const missing_causes& of);
  [[nodiscard]] static std::vector<client::record> cause_deletions();
  [[nodiscard]] static std::vector<client::record> time_records(const latest_records& of);

  bool is_empty = true; // it has no record that is understood
  std::optional<reported_statement> statement;
  std::optional<reported_error> last_error;
  int64_t last_error_offset = -1;
  std::map<std::string, worker_report> workers; // by member id
  std::set<std::string> foreign_workers;        // of another topology topic
  std::map<std::string, problem_counts> series; // copies of those in the offsets, a few seconds behind; by id
  retired_counts retired;
  missing_causes causes;
  latest_records latest;

private:
  void remove(std::string_view key);

  std::string topology_id_;
};

} // namespace pessoa::streams
