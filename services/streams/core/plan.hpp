// A topology cut into stages at its topics, checked once and shared by all tasks.
#pragma once

#include "pessoa/streams/graph.hpp"
#include "services/streams/core/failure.hpp"

namespace pessoa::streams {

struct stage_input {
  std::string topic;
  size_t node = 0;
  bool feeds_table = false;
  std::optional<size_t> written_by; // the stage that repartitions into it
};

struct stage_store {
  std::string name;
  std::string changelog;
  size_t node = 0; // of an operator, or of a source that keeps marks
};

// Operators that are connected without a topic. A task runs them for one partition of each input.
struct stage {
  std::vector<size_t> nodes;       // each behind its inputs
  std::vector<stage_input> inputs; // by topic name
  std::vector<stage_store> stores;
  std::vector<std::string> outputs; // topics, those of repartitions too
  // A stage with a row_node has one input and one store.
  bool has_rows = false;
};

// In the definition of windows, before the name of their calendar.
inline constexpr const char* calendar_prefix = " ms, in days of ";

// A topic of write(), as a worker has found it.
struct output_topic {
  std::string name, id;
  bool is_restored = false;
};

struct named_part {
  std::string name;
  std::string definition; // everything that its stored data depends on, but for the partition count
  size_t stage = 0;       // that has its state, or reads its topic
  bool repartitions = false;
  bool has_changelog = false;
  bool stems_from_rows = false; // so it gets the whole table when it is new
};

struct plan {
  // Error: invalid_config.
  static result<std::shared_ptr<const plan>> make(const detail::graph& from);

  detail::graph graph;
  std::vector<stage> stages;
  std::vector<named_part> names;
  std::set<std::string> outputs; // topics of write()
  std::set<std::string> marked;  // repartitions with an operator behind them that needs event time
  bool uses_event_time = false;
  std::string dead_letter_topic;

  [[nodiscard]] const std::string& application() const { return graph.application; }
  [[nodiscard]] const named_part* find(const std::string& name) const;
  // As late or unmatched ones, which become dead letters under every policy.
  [[nodiscard]] bool may_drop_records() const;
};

// Whether the records of a stage reach this output topic, also through repartitions.
bool leads_to(const plan& of, size_t stage, const std::string& output);

std::string topology_topic(const std::string& application);
std::string changelog_topic(const std::string& application, const std::string& name);
// Whether it is a changelog or a repartition topic of the application.
bool is_internal_topic_of(const std::string& application, const std::string& topic);

// The number of tasks of each stage. `partitions` has every input that read() names, and the repartition topics that exist.
// Error: invalid_config, when the inputs of a stage differ.
result<std::vector<int32_t>> count_tasks(const plan& of, const std::map<std::string, int32_t>& partitions);

} // namespace pessoa::streams
