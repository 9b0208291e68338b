// Everything in a cluster that needs attention, gathered within a time limit. docs/reference/status.md
#pragma once

#include "pessoa/cluster.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::status {

// Worst first. `unknown` and `hidden` mean that a failure could have gone unseen.
enum class status_severity : uint8_t { failed, unknown, hidden, warning };
inline constexpr std::array status_severities{status_severity::failed, status_severity::unknown,
                                              status_severity::hidden, status_severity::warning};

// Trouble in an earlier part often causes trouble in a later one.
enum class status_part : uint8_t { cluster, bucket, mirrors, connectors, queries, queues, groups };
inline constexpr std::array status_parts{status_part::cluster,    status_part::bucket,  status_part::mirrors,
                                         status_part::connectors, status_part::queries, status_part::queues,
                                         status_part::groups};

std::string_view severity_name(status_severity severity);
std::string_view part_name(status_part part);

struct status_finding {
  status_severity severity = status_severity::failed;
  status_part part = status_part::cluster;
  std::string message;                  // one line of printable text
  std::string command = {};             // safe to paste; empty if none would help the caller
  std::optional<std::string> name = {}; // of the topic, connector, query, queue or group; any bytes
  int64_t size = 0;                     // of the trouble, such as the number of dead jobs
  std::vector<status_part> unseen = {}; // further parts that are unknown or hidden for this reason
  std::string remedy = {};              // one line; unlike `command`, it may advise a change
  bool is_about_past = false;           // it does not tell whether its subject works now
};

struct status_report {
  std::string cluster_id, address;      // empty: no node has answered
  std::vector<status_finding> findings; // by severity, then by part, then the largest first

  // None: there is no finding.
  [[nodiscard]] std::optional<status_severity> worst() const;
  [[nodiscard]] std::optional<status_severity> worst_in(status_part part) const;
  // Everything was examined, and nothing has failed.
  [[nodiscard]] bool is_ok() const {
    return worst().value_or(status_severity::warning) == status_severity::warning;
  }
};

struct status_options {
  std::chrono::milliseconds timeout;
  std::vector<std::string> connection_flags; // with which the findings' commands reach this cluster
  // For a caller that has a recent list. Names suffice, and mirrors also need their ids, marks and partitions' indexes.
  std::optional<std::vector<client::topic_info>> topics = {};
};

// Makes a connection of its own, and returns shortly after the timeout at the latest. A cluster that cannot be reached is a
// finding. Errors: the other ones of cluster::connect(), such as denied.
client::result<status_report> gather_status(const client::settings& settings, const status_options& options);

} // namespace pessoa::status
