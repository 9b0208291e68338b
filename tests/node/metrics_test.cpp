#include "node/metrics/metrics.hpp"
#include "node/metrics/node_metrics.hpp"
#include "schema/seams/seams_posix.hpp"

#include <catch2/catch.hpp>

#include <thread>

using namespace pessoa;
using namespace pessoa::node;
using namespace std::chrono_literals;

namespace {

struct shop_counters : counter_list {
  counter produced{*this, "pessoa_requests_total", "Requests, by api.", {{"api", "produce"}}};
  counter fetched{*this, "pessoa_requests_total", "Requests, by api.", {{"api", "fetch"}}};
  counter open{*this, "pessoa_shops", "Open shops."};
};

} // namespace

TEST_CASE("metrics: the text is what Prometheus reads", "[node][metrics]") {
  metrics_registry registry;
  shop_counters counters;
  auto counted = counter_metrics(registry, counters);
  auto space = registry.gauge("pessoa_disk_free_bytes", "Free space.", {}, [] { return 1.5e12; });
  counters.produced += 3;
  counters.open += 2;
  --counters.open;
  CHECK(registry.exposition()
        == "# HELP pessoa_disk_free_bytes Free space.\n"
           "# TYPE pessoa_disk_free_bytes gauge\n"
           "pessoa_disk_free_bytes 1.5e+12\n"
           "# HELP pessoa_requests_total Requests, by api.\n"
           "# TYPE pessoa_requests_total counter\n"
           "pessoa_requests_total{api=\"fetch\"} 0\n"
           "pessoa_requests_total{api=\"produce\"} 3\n"
           "# HELP pessoa_shops Open shops.\n"
           "# TYPE pessoa_shops gauge\n"
           "pessoa_shops 1\n");
}

TEST_CASE("metrics: what users name is escaped", "[node][metrics]") {
  metrics_registry registry;
  auto odd = registry.counter("pessoa_odd_total", "A back\\slash and a line\nend.", {{"topic", "a\"b\\c\nd"}},
                              [] { return 0; });
  CHECK(registry.exposition()
        == "# HELP pessoa_odd_total A back\\\\slash and a line\\nend.\n"
           "# TYPE pessoa_odd_total counter\n"
           "pessoa_odd_total{topic=\"a\\\"b\\\\c\\nd\"} 0\n");
}

TEST_CASE("metrics: labels that are not UTF-8 are escaped, and stay different", "[node][metrics]") {
  auto [name, shown] = GENERATE(table<std::string, std::string>({
      {"caf\xe9", "caf\uFFFDE9"},
      {"caf\xe8", "caf\uFFFDE8"},
      {"caf\uFFFDE9", "caf\uFFFDEF\uFFFDBF\uFFFDBDE9"},
      {"\xed\xa0\x80", "\uFFFDED\uFFFDA0\uFFFD80"},             // a surrogate
      {"\xc0\xaf", "\uFFFDC0\uFFFDAF"},                         // too long for its value
      {"\xf4\x90\x80\x80", "\uFFFDF4\uFFFD90\uFFFD80\uFFFD80"}, // above U+10FFFF
      {"caf\u00e9 \U0001F600", "caf\u00e9 \U0001F600"},
  }));
  metrics_registry registry;
  auto series = registry.gauge("pessoa_g", "G.", {{"group", name}}, [] { return 1; });
  CHECK_THAT(registry.exposition(), Catch::EndsWith("pessoa_g{group=\"" + shown + "\"} 1\n"));
}

TEST_CASE("metrics: a series goes with its handle", "[node][metrics]") {
  metrics_registry registry;
  auto none = [] { return 0; };
  auto a = registry.counter("pessoa_x_total", "X.", {{"topic", "a"}}, none);
  auto gauge = registry.gauge("pessoa_g", "G.", {}, [] { return 1; });
  {
    auto b = registry.counter("pessoa_x_total", "X.", {{"topic", "b"}}, none);
    CHECK_THAT(registry.exposition(), Catch::Contains("topic=\"b\""));
  }
  CHECK_THAT(registry.exposition(), !Catch::Contains("topic=\"b\""));
  a = nullptr;
  gauge = nullptr;
  CHECK(registry.exposition().empty());
  auto again = registry.gauge("pessoa_g", "G.", {}, [] { return 2; });
  CHECK_THAT(registry.exposition(), Catch::Contains("pessoa_g 2\n"));
  // A handle may be dropped after its registry.
  auto later = std::make_unique<metrics_registry>();
  auto orphan = later->gauge("pessoa_o", "O.", {}, [] { return 1; });
  later.reset();
  orphan.reset();
}

TEST_CASE("metrics: a histogram's text has the buckets, their end, the sum and the count",
          "[node][metrics]") {
  metrics_registry registry;
  auto sizes = registry.histogram("pessoa_sync_bytes", "Bytes.", {{"disk", "0"}}, [] {
    return metric_histogram{{{64, 2}, {128, 3}, {4096, 4}}, 5, 1099511632001};
  });
  CHECK(registry.exposition()
        == "# HELP pessoa_sync_bytes Bytes.\n"
           "# TYPE pessoa_sync_bytes histogram\n"
           "pessoa_sync_bytes_bucket{disk=\"0\",le=\"64\"} 2\n"
           "pessoa_sync_bytes_bucket{disk=\"0\",le=\"128\"} 3\n"
           "pessoa_sync_bytes_bucket{disk=\"0\",le=\"4096\"} 4\n"
           "pessoa_sync_bytes_bucket{disk=\"0\",le=\"+Inf\"} 5\n"
           "pessoa_sync_bytes_sum{disk=\"0\"} 1099511632001\n"
           "pessoa_sync_bytes_count{disk=\"0\"} 5\n");
}

TEST_CASE("metrics: counting, reading and dropping go on side by side", "[node][metrics]") {
  metrics_registry registry;
  constexpr int threads = 3, each = 20'000;
  shop_counters counters;
  auto counted = counter_metrics(registry, counters);
  std::atomic<bool> stop{false};
  std::vector<std::thread> work;
  for (int t = 0; t < threads; ++t)
    work.emplace_back([&] {
      for (int i = 0; i < each; ++i)
        ++counters.produced;
    });
  work.emplace_back([&] {
    // The callback reads what goes right after its handle.
    for (int i = 0; i < 500; ++i) {
      auto value = std::make_unique<double>(i);
      auto handle = registry.gauge("pessoa_short_lived", "S.", {}, [v = value.get()] { return *v; });
      handle.reset();
      *value = -1;
    }
  });
  work.emplace_back([&] {
    while (!stop)
      CHECK_THAT(registry.exposition(), !Catch::Contains("pessoa_short_lived -1"));
  });
  for (int t = 0; t <= threads; ++t)
    work[t].join();
  stop = true;
  work.back().join();
  CHECK(counters.produced == threads * each);
}

TEST_CASE("metrics: the process and its budgets are seen", "[node][metrics]") {
  metrics_registry registry;
  auto time = make_system_clock();
  auto budget = byte_budget::make(1000);
  auto taken = budget->take(300);
  auto process = process_metrics(registry, *time, "0.1.0");
  auto budgets = budget_metrics(registry, "node", budget);
  auto text = registry.exposition();
  CHECK_THAT(text, Catch::Contains("pessoa_build_info{version=\"0.1.0\"} 1\n"));
  CHECK_THAT(text, Catch::Contains("pessoa_queue_bytes{queue=\"node\"} 300\n"));
  CHECK_THAT(text, Catch::Contains("pessoa_queue_bytes_limit{queue=\"node\"} 1000\n"));
  CHECK_THAT(text, Catch::Contains("pessoa_cpu_seconds_total "));
  CHECK(resident_bytes() > (1 << 20));
}
