#include "services/connect/command/prometheus.hpp"

#include "schema/base/prometheus_text.hpp"

#include <algorithm>
#include <set>

namespace pessoa::connect {

std::string to_prometheus(const std::map<std::string, metrics>& by_connector) {
  std::map<std::string, std::string> series; // its lines, by name
  for (const auto& entry : by_connector) {
    const auto& values = entry.second;
    std::set<std::string> names; // a connector's own cannot replace one of the runtime's
    const auto add = [&](std::string name, auto value, std::string_view help) {
      std::ranges::replace_if(
          name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
      name.insert(0, "pessoa_connect_");
      if (!names.insert(name).second) return;
      auto& lines = series[name];
      if (lines.empty()) append_metric_header(lines, name, help, conventional_metric_type(name));
      append_metric_sample(lines, name, format_metric_label("connector", entry.first), std::to_string(value));
    };
    add("records_written_total", values.records.written, "Records stored in a topic or at the destination.");
    add("records_filtered_total", values.records.filtered, "Records that did not satisfy `where`.");
    add("bad_records_total", values.records.bad,
        "Bad records that were skipped or sent to the dead-letter topic.");
    add("failures_total", values.failures, "Failures after which a task or the setup was tried again.");
    add("tasks", values.tasks, "Tasks that this worker owns.");
    add("blocked_tasks", values.blocked_tasks, "Tasks that need a person.");
    add("retrying_tasks", values.retrying_tasks,
        "Tasks whose last attempt failed for a reason that may pass.");
    for (const auto& [name, value] : values.counters)
      add(name + "_total", value, "Counted by the sink; see docs/reference/connectors.md.");
    for (const auto& [name, value] : values.gauges)
      add(name, value,
          name == "lag" ? "Records that this worker's tasks have not written yet, up to the oldest open "
                          "transaction: at most; counted by offsets."
                        : "Summed over this worker's tasks; see docs/reference/connectors.md.");
  }
  std::string out;
  for (const auto& [name, lines] : series)
    out += lines;
  return out;
}

} // namespace pessoa::connect
