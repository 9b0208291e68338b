#include "simulations/workload/stream_model.hpp"

#include "pessoa/streams/topology.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

using ms = std::chrono::milliseconds;

constexpr int64_t hop_ms = 2000, hopping_size_ms = 4000, sum_size_ms = 5000, total_size_ms = 20'000,
                  gap_ms = 700, within_ms = 500;

std::string window_text(int64_t start, int64_t end, int64_t value) {
  return streams::codec<streams::windowed<int64_t>>::encode({start, end, value});
}

std::vector<stream_record> all_but_the_last(const stream_records& input, const std::string& topic) {
  std::vector<stream_record> out;
  if (input.contains(topic))
    for (const auto& [partition, records] : input.at(topic))
      std::ranges::copy_if(records, std::back_inserter(out),
                           [](const auto& record) { return !record.key.starts_with(last_stream_key); });
  std::ranges::sort(out, {}, &stream_record::time);
  return out;
}

struct window_total {
  int64_t value = 0, time = 0;
  void add(int64_t amount, int64_t at) { *this = {value + amount, std::max(time, at)}; }
};
using window_totals = std::map<std::pair<std::string, int64_t>, window_total>; // by key and start

void expect_tardy(const std::vector<stream_record>& partition, stream_results& out) {
  window_totals windows;
  std::map<std::string, window_total> counts;
  int64_t now = 0;
  for (const auto& record : partition) {
    now = std::max(now, record.time);
    bool late = true;
    for (auto start = record.time / hop_ms * hop_ms; start >= 0 && start + hopping_size_ms > record.time;
         start -= hop_ms)
      if (start + hopping_size_ms + stream_grace_ms > now) {
        windows[{record.key, start}].add(1, record.time);
        late = false;
      }
    if (late) out["tardy-late"].insert(record);
    auto& count = counts[record.key];
    count.add(1, record.time);
    out["tardy-counts"].insert({record.key, std::to_string(count.value), count.time});
  }
  for (const auto& [at, total] : windows)
    if (at.second + hopping_size_ms + stream_grace_ms <= now)
      out["tardy-windows"].insert(
          {at.first, window_text(at.second, at.second + hopping_size_ms, total.value), total.time});
}

void expect_sums(const std::vector<stream_record>& events, stream_results& out) {
  window_totals sums, totals;
  for (const auto& event : events) {
    sums[{event.key, event.time / sum_size_ms * sum_size_ms}].add(std::stoll(event.value), event.time);
    totals[{"all", event.time / total_size_ms * total_size_ms}].add(std::stoll(event.value), event.time);
  }
  for (const auto& [at, sum] : sums)
    out["sums"].insert({at.first, window_text(at.second, at.second + sum_size_ms, sum.value), sum.time});
  for (const auto& [at, sum] : totals)
    out["sums-of-sums"].insert(
        {at.first, window_text(at.second, at.second + total_size_ms, sum.value), sum.time});
}

void expect_sessions(const std::vector<stream_record>& events, stream_results& out) {
  std::map<std::string, std::vector<streams::windowed<int64_t>>> sessions;
  for (const auto& event : events) {
    auto& of_key = sessions[event.key];
    if (of_key.empty() || event.time - of_key.back().end > gap_ms) of_key.push_back({event.time, 0, 0});
    of_key.back().end = event.time;
    ++of_key.back().value;
  }
  for (const auto& [key, of_key] : sessions)
    for (const auto& each : of_key)
      out["sessions"].insert({key, window_text(each.start, each.end, each.value), each.end});
}

void expect_pairs(const std::vector<stream_record>& events, const std::vector<stream_record>& clicks,
                  stream_results& out) {
  for (const auto& event : events) {
    bool matched = false;
    for (const auto& click : clicks)
      if (std::abs(click.time - event.time) <= within_ms && click.key == event.key) {
        out["pairs"].insert({event.key, event.value + "+" + click.value, std::max(event.time, click.time)});
        matched = true;
      }
    if (!matched) out["pairs"].insert({event.key, event.value + "+", event.time});
  }
}

} // namespace

std::shared_ptr<const streams::plan> stream_plan() {
  using namespace streams;
  topology app{"app"};
  const ms grace{stream_grace_ms};
  const auto tardy = app.read<std::string, int64_t>("tardy");
  const auto windows = tardy.window(hopping{ms{hopping_size_ms}, ms{hop_ms}, grace}).count("windows");
  windows.final().write("tardy-windows");
  windows.late().write("tardy-late");
  tardy.count("counts").updates().write("tardy-counts");

  // The writer spreads each key of the other two over all partitions.
  auto by_key = [&](const std::string& topic) {
    return app.read<std::string, int64_t>(topic)
        .filter([](const std::string& key, int64_t) { return !key.starts_with(last_stream_key); })
        .key_by(topic, [](const std::string& key, int64_t) { return key; });
  };
  const auto events = by_key("events");
  const auto sums = events.window(tumbling{ms{sum_size_ms}, grace})
                        .aggregate("sums", int64_t{0}, [](int64_t& sum, int64_t amount) { sum += amount; })
                        .final();
  sums.write("sums");
  sums.key_by("all", [](const windowed<int64_t>&) { return "all"; })
      .window(tumbling{ms{total_size_ms}, ms{0}})
      .aggregate("totals", int64_t{0},
                 [](int64_t& total, const windowed<int64_t>& sum) { total += sum.value; })
      .final()
      .write("sums-of-sums");
  events.window(session{ms{gap_ms}, grace}).count("sessions").final().write("sessions");
  auto pair = [](int64_t event, const int64_t* click) {
    return std::to_string(event) + "+" + (click != nullptr ? std::to_string(*click) : "");
  };
  events.left_join("join", by_key("clicks"), {ms{within_ms}, grace}, pair).write("pairs");
  return plan::make(app.internals()).value();
}

stream_results expected_stream_results(const stream_records& input) {
  stream_results out;
  if (input.contains("tardy"))
    for (const auto& [partition, records] : input.at("tardy"))
      expect_tardy(records, out);
  const auto events = all_but_the_last(input, "events");
  expect_sums(events, out);
  expect_sessions(events, out);
  expect_pairs(events, all_but_the_last(input, "clicks"), out);
  return out;
}

} // namespace pessoa::sim
