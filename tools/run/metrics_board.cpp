#include "tools/run/metrics_board.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/prometheus_text.hpp"
#include "schema/base/text.hpp"

namespace pessoa::run {

void metrics_board::update(const std::string& part, std::string metrics, std::string not_ready) {
  const std::lock_guard lock{mutex_};
  entries_[part] = {std::move(metrics), std::move(not_ready)};
}

void metrics_board::note_end(const std::string& part) {
  const std::lock_guard lock{mutex_};
  entries_[part] = {"", "it has ended", true};
}

void metrics_board::remove(const std::string& part) {
  const std::lock_guard lock{mutex_};
  entries_.erase(part);
}

std::string metrics_board::metrics() const {
  constexpr std::string_view ended = "pessoa_run_part_ended";
  const std::lock_guard lock{mutex_};
  std::map<std::string, std::string> families; // their lines, by the line HELP
  std::string out;
  append_metric_header(out, ended, "1 if the part has failed, or another process has replaced its statement.",
                       "gauge");
  for (const auto& [part, each] : entries_) {
    append_metric_sample(out, ended, format_metric_label("part", part), each.has_ended ? "1" : "0");
    std::string help;
    bool is_new = false;
    for (const auto& line : split_at(each.metrics, '\n')) {
      if (line.starts_with("# HELP")) is_new = !families.contains(help = line);
      if (!line.empty() && (is_new || !line.starts_with('#'))) families[help] += line + '\n';
    }
  }
  for (const auto& [help, lines] : families)
    out += lines;
  return out;
}

std::string metrics_board::not_ready() const {
  const std::lock_guard lock{mutex_};
  std::string out;
  for (const auto& [part, each] : entries_)
    if (!each.not_ready.empty()) out += joined(out.empty() ? "" : "; ", part, ": ", each.not_ready);
  return out;
}

} // namespace pessoa::run
