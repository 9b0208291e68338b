// The content of the topic APP.topology: what each name meant when its state was made. docs/internals/formats/streams.md
#pragma once

#include "pessoa/client.hpp"
#include "services/streams/core/plan.hpp"

namespace pessoa::streams {

struct recorded_name {
  std::string definition;
  int32_t partitions = 0;
  std::map<std::string, std::string> topic_ids; // of its internal topics

  [[nodiscard]] std::string describe() const {
    return joined(definition, "; ", partitions, partitions == 1 ? " partition" : " partitions");
  }
  friend bool operator==(const recorded_name&, const recorded_name&) = default;
};

struct recorded_stage {
  std::vector<std::string> inputs, outputs;
  friend bool operator==(const recorded_stage&, const recorded_stage&) = default;
};

// A topic with the results of a table, as it was when they were first written there.
struct recorded_output {
  std::string id;
  int32_t partitions = 0;
  friend bool operator==(const recorded_output&, const recorded_output&) = default;
};

// The one name of a live view (services/view/), which has a single task and no operators of this library.
inline constexpr const char* view_name = "view";
inline constexpr const char* view_definition = "a live view, which needs release 0.7";

struct topology_record {
  std::map<std::string, recorded_name> names;
  std::vector<recorded_stage> stages;
  std::map<std::string, std::string> input_ids; // by name; empty in the records of release 0.3
  std::string statement;                        // see statement_tag; empty for other applications
  bool allows_provenance = false;               // in repartitions; no worker of release 0.4 can start then
  std::map<std::string, recorded_output> table_outputs = {}; // by name
  std::set<std::string> read_columns = {};                   // see read_column_tag
  std::string types = {};                                    // see types_tag

  // Without topic ids.
  static topology_record of(const plan& from, const std::vector<int32_t>& task_counts);

  [[nodiscard]] bool is_view() const {
    return names.contains(view_name) && names.at(view_name).definition == view_definition;
  }

  // Errors: invalid_config; unsupported_version, for a record of a newer release.
  result<void> apply(const client::received& record);
  // The records that turn it into `next`.
  [[nodiscard]] std::vector<client::record> changes_to(const topology_record& next) const;
  // Error: invalid_config, with each name that has changed, or has vanished without being forgotten.
  [[nodiscard]] result<void> check_successor(const topology_record& next, const plan& of) const;
};

// For a thread that may block. Error also: not_found.
result<topology_record> fetch_record(const client::cluster& cluster, const std::string& application);

} // namespace pessoa::streams
