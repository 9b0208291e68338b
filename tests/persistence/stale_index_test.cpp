#include "persistence/log/segment_index.hpp"
#include "simulations/disk/sim_disk.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::persistence;

TEST_CASE("index: entries that were cut do not come back with old sectors", "[persistence][log]") {
  const timestamp old_time{1}, new_time{2};
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    seeded_random random{seed};
    sim::sim_disk disk{random, {.strict_names = false, .stale_sectors = true}};
    {
      segment_index index{disk.env(), "0.index", {}, offset{0}};
      auto add_entries = [&](timestamp time) {
        for (auto i = index.size(); i < 60; ++i)
          index.add({offset{static_cast<int64_t>(i)}, i * 512, time, time});
        index.flush();
      };
      add_entries(old_time);
      index.sync();
      REQUIRE(disk.env().sync_directory(".").ok());
      index.keep(1);
      index.sync();
      add_entries(new_time);
    }
    disk.crash(sim::crash_kind::power);
    const auto entries = segment_index{disk.env(), "0.index", {}, offset{0}}.entries();
    REQUIRE_FALSE(entries.empty());
    for (size_t i = 1; i < entries.size(); ++i)
      REQUIRE(entries[i].max_time_before == new_time);
  }
}
