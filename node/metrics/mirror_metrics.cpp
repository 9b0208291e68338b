#include "node/metrics/mirror_metrics.hpp"

#include "api/groups.hpp"
#include "schema/mirror_report.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

std::map<std::string, const actors::topic_route*> unpromoted_mirrors(const actors::routing_snapshot& routes) {
  std::map<std::string, const actors::topic_route*> out;
  for (const auto& [id, topic] : routes.topics)
    if (topic->restore.mirror && topic->restore.running) out.emplace(topic->name, topic.get());
  return out;
}

struct mirrored_topic_figures {
  // Every state has a series, so that an alert ends with the next scrape.
  std::map<std::string_view, double> partitions{
      {"copying", 0}, {"incomplete", 0}, {"stale", 0}, {"stopped", 0}};
  double records = 0, seconds = 0, report_age = 0;
  bool has_all_reports = true, is_healthy = true;

  void add(const mirror_report& report, int64_t position, int64_t now_ms) {
    const auto verdict = judge_mirror(report, position, now_ms);
    ++partitions[shown_state(verdict)];
    records += static_cast<double>(verdict.lag_records);
    seconds = std::max(seconds, static_cast<double>(verdict.lag_seconds));
    report_age = std::max(report_age, static_cast<double>(now_ms - report.reported_ms) / 1000);
    is_healthy = is_healthy && verdict.is_healthy() && report.left_out.empty();
  }

  void add_unreported() {
    ++partitions["stale"];
    has_all_reports = is_healthy = false;
  }

  [[nodiscard]] std::optional<double> if_known(double value) const {
    return has_all_reports ? std::optional{value} : std::nullopt;
  }
};

} // namespace

kj::Promise<void> mirror_metrics::look() {
  const auto view = reader_.node().view();
  const auto place = api::find_group_partition(*view.routes, mirror_group);
  const bool is_reporter =
      place ? place->route->coordinator != nullptr : api::live_controller(view) == view.self;
  if (!is_reporter || unpromoted_mirrors(*view.routes).empty())
    drop();
  else if (!place)
    show({});
  else // the group need not be in the list: a mirror may have ended before its first report
    return reader_.with_groups([this](const auto&) { return read_reports(); }, [this] { drop(); });
  return kj::READY_NOW;
}

kj::Promise<void> mirror_metrics::read_reports() {
  const std::string group{mirror_group};
  return reader_.node()
      .ask_group(group, protocol::fetch_offsets{group, std::nullopt})
      .then([this](const result<protocol::group_answer>& answer) {
        if (!answer) return drop(); // its coordinator has just moved
        committed_reports reports;
        for (const auto& each : std::get<protocol::offsets_fetched>(*answer).offsets)
          reports.emplace(each.partition, each);
        show(reports);
      });
}

void mirror_metrics::show(const committed_reports& reports) {
  const auto routes = reader_.node().routes();
  const auto mirrors = unpromoted_mirrors(*routes);
  std::erase_if(shown_, [&](const auto& each) { return !mirrors.contains(each.first); });
  bool is_healthy = true;
  for (const auto& [name, topic] : mirrors)
    is_healthy = show_topic(*topic, reports) && is_healthy;
  healthy_.set(registry_, "pessoa_mirror_healthy", "1 if `pessoa mirror status` finds nothing wrong.", {},
               is_healthy ? 1 : 0);
}

bool mirror_metrics::show_topic(const actors::topic_route& topic, const committed_reports& reports) {
  const auto now_ms = reader_.node().time().wall().value();
  const auto copy_id = pessoa::to_string(topic.id);
  mirrored_topic_figures figures;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto committed = reports.find({topic.id, partition_id{static_cast<int32_t>(i)}});
    const auto report =
        committed == reports.end() ? std::nullopt : parse_mirror_report(committed->second.metadata, copy_id);
    if (report)
      figures.add(*report, committed->second.next.value(), now_ms);
    else
      figures.add_unreported();
  }

  auto& series = shown_[topic.name];
  const metric_labels labels{{"topic", topic.name}};
  series.records.set(registry_, "pessoa_mirror_lag_records",
                     "Records of its source that a mirrored topic lacks: at most; counted by offsets.",
                     labels, figures.if_known(figures.records));
  series.seconds.set(registry_, "pessoa_mirror_lag_seconds",
                     "Time since a mirrored topic last had all records of its source.", labels,
                     figures.if_known(figures.seconds));
  series.report_age.set(registry_, "pessoa_mirror_report_age_seconds",
                        "Age of the mirror's last report about a topic.", labels,
                        figures.if_known(figures.report_age));
  for (const auto& [state, count] : figures.partitions)
    series.partitions[state].set(registry_, "pessoa_mirror_partitions",
                                 "Partitions of a mirrored topic: copying, incomplete, stopped or stale.",
                                 {{"topic", topic.name}, {"state", std::string{state}}}, count);
  return figures.is_healthy;
}

void mirror_metrics::drop() {
  shown_.clear();
  healthy_ = {};
}

} // namespace pessoa::node
