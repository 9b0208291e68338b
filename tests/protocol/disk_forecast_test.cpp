// Disks that fill, and disks that only seem to.
#include "protocol/hosting/disk_warning.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

constexpr uint64_t gigabyte = 1'000'000'000;
constexpr duration day = 24h;

struct watched_disk {
  uint64_t total_bytes = 1000 * gigabyte;
  duration step = 10min;
  disk_usage usage;
  disk_forecast forecast;
  instant now{};

  topic_usage& topic(const std::string& name) {
    auto& found = usage[topic_id{{static_cast<uint8_t>(name.front())}}];
    found.name = name;
    found.replicas = std::max<uint64_t>(found.replicas, 1);
    return found;
  }
  [[nodiscard]] disk_space space() const {
    auto free_bytes = total_bytes;
    for (const auto& [id, each] : usage)
      free_bytes -= std::min(free_bytes, each.bytes);
    return {total_bytes, free_bytes};
  }
  [[nodiscard]] std::optional<disk_outlook> outlook() const { return forecast.predict(usage, space()); }
  [[nodiscard]] std::optional<disk_warning> warning() const {
    return warn_of_filling_disk(node_id{1}, usage, space(), outlook());
  }
  // Returns whether there was a warning meanwhile.
  bool pass(duration span, const std::map<std::string, uint64_t>& written = {}) {
    bool has_warned = false;
    forecast.note(usage, now);
    for (const auto end = now + span; now < end;) {
      for (const auto& [name, bytes] : written)
        topic(name).bytes += bytes / static_cast<uint64_t>(span / step);
      forecast.note(usage, now += step);
      has_warned = has_warned || warning();
    }
    return has_warned;
  }
};

} // namespace

TEST_CASE("disk forecast: it gives the days, and the topics that grow without a retention", "[forecast]") {
  watched_disk disk;
  disk.topic("archive").bytes = 600 * gigabyte;
  disk.topic("prices").settings.cleanup = cleanup_policy::compact;
  disk.pass(
      4 * day,
      {{"clicks", 60 * gigabyte}, {"logs", 16 * gigabyte}, {"prices", 4 * gigabyte}, {"rare", 100'000}});
  const auto warning = disk.warning().value();
  CHECK(warning.message
        == "the disk of node 1 will be full in about 16 days; topics that grow without a retention: clicks "
           "(15.0 GB a day), logs (4.0 GB a day)");
  CHECK_THAT(warning.remedy, Catch::EndsWith(": pessoa topic alter clicks -c retention.bytes=128GiB"));
  disk.topic("clicks").settings.retention_bytes = int64_t{128} << 30;
  CHECK_FALSE(disk.warning());
}

TEST_CASE("disk forecast: steady growth is foreseen in time, whatever its pace", "[forecast]") {
  const auto seed = GENERATE(range(0U, 20U));
  CAPTURE(seed);
  std::mt19937_64 random{seed};
  watched_disk disk;
  const duration life = 1h * (int64_t{1} << (random() % 12));
  disk.step = life / 200;
  std::optional<duration> left_at_warning;
  for (auto left = life; left > life / 5; left -= disk.step) {
    const bool has_warned =
        disk.pass(disk.step, {{"logs", disk.total_bytes / 200 * (50 + random() % 101) / 100}});
    if (has_warned && !left_at_warning) left_at_warning = left;
  }
  CHECK(left_at_warning.value() > std::min(life / 2, 20 * day));
  const auto true_left = life / 1000 * static_cast<int64_t>(disk.space().free_bytes / gigabyte);
  CHECK(disk.outlook().value().full_in > true_left * 2 / 3);
  CHECK(disk.outlook().value().full_in < true_left * 4 / 3);
}

TEST_CASE("disk forecast: a load each night counts as growth", "[forecast]") {
  watched_disk disk;
  for (int night = 0; night < 8; ++night) {
    disk.pass(1h, {{"orders", 40 * gigabyte}});
    disk.pass(23h);
  }
  CHECK(disk.outlook().value().full_in > 10 * day);
  CHECK(disk.outlook().value().full_in < 25 * day);
}

TEST_CASE("disk forecast: one load on a large disk is no warning, also in the first minutes", "[forecast]") {
  watched_disk disk;
  disk.step = 30s;
  CHECK_FALSE(disk.pass(GENERATE(0h, 5h)));
  CHECK_FALSE(disk.pass(GENERATE(1min, 5min, 120min), {{"orders", 150 * gigabyte}}));
  disk.step = 5min;
  CHECK_FALSE(disk.pass(3 * day, {{"orders", gigabyte}}));
}

TEST_CASE("disk forecast: growth that ends by itself is no warning", "[forecast]") {
  watched_disk disk;
  auto& logs = disk.topic("logs");
  SECTION("by retention") { logs.settings.retention_ms = 7 * day / 1ms; }
  SECTION("by eviction") { logs.is_evicted = true; }
  SECTION("with a move") { logs.is_arriving = true; }
  CHECK_FALSE(disk.pass(5 * day, {{"logs", 500 * gigabyte}}));
}

TEST_CASE("disk forecast: a retention that is too long for the disk is a warning", "[forecast]") {
  watched_disk disk;
  disk.topic("logs").settings.retention_ms = 30 * day / 1ms;
  disk.pass(5 * day, {{"logs", 500 * gigabyte}});
  CHECK(disk.warning().value().message == "the disk of node 1 will be full in about 5 days");
}

TEST_CASE("disk forecast: a topic that replaces a deleted one is no growth", "[forecast]") {
  watched_disk disk;
  disk.pass(2 * day, {{"a", 100 * gigabyte}});
  for (const auto* name : {"b", "c", "d", "e", "f"}) {
    disk.usage.clear();
    disk.pass(2 * day, {{name, 100 * gigabyte}});
  }
  disk.usage.clear();
  CHECK_FALSE(disk.pass(1h, {{"g", 2 * gigabyte}}));
}

TEST_CASE("disk warning: no topic is to lose records for a table that fills the disk", "[forecast]") {
  watched_disk disk;
  disk.topic("prices").settings.cleanup = cleanup_policy::compact;
  SECTION("by its growth") { disk.pass(4 * day, {{"prices", 400 * gigabyte}, {"orders", 20 * gigabyte}}); }
  SECTION("by its size") {
    disk.topic("prices").bytes = 950 * gigabyte;
    disk.topic("orders").bytes = 50 * gigabyte;
  }
  const auto warning = disk.warning().value();
  CHECK_THAT(warning.message, Catch::EndsWith("; the compacted topic prices takes the most"));
  CHECK_THAT(warning.remedy, !Catch::Contains("orders"));
}

TEST_CASE("disk warning: without a history, a full disk gets the remedy that frees it", "[forecast]") {
  watched_disk disk;
  auto& logs = disk.topic("logs");
  logs.bytes = 900 * gigabyte - 1;
  CHECK_FALSE(disk.warning());
  logs.bytes = disk.total_bytes;
  CHECK(disk.warning().value().message
        == "the disk of node 1 has no room; topics without a retention: logs (1.0 TB)");
  CHECK_THAT(disk.warning().value().remedy,
             Catch::EndsWith(": pessoa topic alter logs -c retention.bytes=256GiB"));
  const disk_space without_reserve{disk.total_bytes, 0, 800 * gigabyte};
  CHECK_THAT(warn_of_filling_disk(node_id{1}, disk.usage, without_reserve, std::nullopt).value().remedy,
             Catch::EndsWith("retention.bytes=32GiB"));
  logs.replicas = 1000; // each has one segment
  CHECK_THAT(disk.warning().value().remedy, Catch::EndsWith(": pessoa topic truncate logs --yes"));
  logs.bytes = 950 * gigabyte;
  CHECK_THAT(disk.warning().value().remedy,
             Catch::EndsWith("logs -c retention.bytes=16MiB -c segment.bytes=4MiB"));
}

TEST_CASE("disk warning: small topics are not blamed for a disk that other files fill", "[forecast]") {
  watched_disk disk;
  disk.topic("orders").bytes = gigabyte;
  CHECK_FALSE(warn_of_filling_disk(node_id{1}, disk.usage, {disk.total_bytes, 0}, std::nullopt));
}
