// One connector as the runtime sees it, however it was configured.
#pragma once

#include "client/scan.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/ownership_offsets.hpp"
#include "services/connect/runtime/record_selection.hpp"

#include <set>

namespace pessoa::connect {

enum class bad_record_policy : uint8_t { stop, skip, dead_letter };

// None: the record is filtered out. The error invalid_record makes it a bad record. Runs on the connector's thread.
using record_transform = std::function<result<std::optional<key_and_value>>(const client::received&)>;

using record_predicate = std::function<result<bool>(const client::received&)>;
// For a row that a snapshot has sent again. False: the sink skips it. Runs on the connector's thread.
// `is_appended` tells which records the sink would append; it is empty for a sink that does not append.
using repeat_filter =
    std::function<result<bool>(const client::received&, const record_predicate& is_appended)>;
using repeat_filter_maker = std::function<repeat_filter(const client::cluster&)>;

inline constexpr std::string_view view_type = "source view";

// Also the name of its group.
inline std::string state_topic_of(const std::string& connector) { return "connect." + connector; }

struct context;
class worker_reports;

struct definition {
  std::string name;
  std::string type;                       // "source postgres"
  std::map<std::string, uint32_t> digest; // a checksum of each setting that decides where records go
  std::function<std::unique_ptr<source>()> make_source; // one of these two
  std::function<std::unique_ptr<sink>()> make_sink;
  int32_t tasks = 1;               // of a source
  std::vector<std::string> topics; // of a sink
  record_transform transform;      // may be empty
  bad_record_policy on_bad_record = bad_record_policy::stop;
  std::optional<int32_t> partitions, replicas;        // of topics that it creates
  conversion_maker make_conversion = {};              // may be empty
  bool uses_schemas = false;                          // that conversion does
  std::shared_ptr<record_conversion> conversion = {}; // from that, once the cluster is known
  repeat_filter_maker make_repeat_filter = {};        // may be empty
  repeat_filter passes_repeat = {};                   // from that
  selection_maker make_selection = {};                // may be empty
  std::shared_ptr<record_selection> selection = {};   // from that; `transform` applies it
  std::set<std::string> latest_topics = {};           // those that `select` reads as latest(topic)
  bool changes_keys = false;
  bool is_staged = false; // a staged_sink, whose `topics` may have patterns
  bool is_shared = false; // a source that declines to own its tables
  // Of a view: works on its cache while the worker has no task. True: that has caught up. Runs on the connector's thread.
  // Error also: invalid_record, if it has caught up, but a bad row holds its results back.
  std::function<result<bool>()> stand_by = {};
  // Of a view. Its object takes the place of the statuses in the state topic.
  std::function<std::unique_ptr<worker_reports>(context&)> make_reports = {};

  [[nodiscard]] bool is_source() const { return make_source != nullptr; }
  // A source that compares its results with its topic at each opening, and so mends whatever that has lost.
  [[nodiscard]] bool is_view() const { return type == view_type; }
  // Of a sink's topic: its keys identify rows.
  [[nodiscard]] bool has_row_keys(const client::topic_info& topic) const {
    return client::is_compacted(topic) || latest_topics.contains(topic.name);
  }
  [[nodiscard]] std::string as_owner() const { return (is_view() ? "query " : "source ") + name; }
  // A view has the names of a stream application.
  [[nodiscard]] std::string group() const { return is_view() ? name : state_topic_of(name); }
  [[nodiscard]] std::string state_topic() const { return group().append(is_view() ? view_state_suffix : ""); }
  [[nodiscard]] std::string dead_letter_topic() const { return group() + ".dead"; }
};

inline std::string reset_command(const std::string& connector) {
  return command_for("connect reset FILE", connector, "--yes");
}

} // namespace pessoa::connect
