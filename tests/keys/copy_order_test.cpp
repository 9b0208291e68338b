#include "simulations/plants/plants.hpp"
#include "tools/cli/topic/copy_order.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <random>

namespace pessoa::cli {

namespace {

struct logged_row {
  int64_t offset = 0, time_ms = 0;
  std::string key;
};
using row_place = std::pair<int32_t, int64_t>;

// A table whose keys lie anywhere, with gaps in its offsets.
class copy_world {
public:
  copy_world(uint64_t seed, bool times_rise) : random_(seed), logs_(1 + below(4)) {
    for (int64_t i = 0; i < 60; ++i) {
      auto& log = logs_[below(logs_.size())];
      const auto jitter = times_rise ? 0 : static_cast<int64_t>(below(40));
      log.push_back({(log.empty() ? 0 : log.back().offset + 1) + static_cast<int64_t>(below(2)), i + jitter,
                     std::to_string(below(12))});
    }
    for (int32_t i = 0; i < std::ssize(logs_); ++i)
      for (const auto& row : log_of(i))
        newest_.note(received(i, row));
    newest_.drop_whole_keys();
  }

  // Partitions arrive in any order. Now and then the run ends, and another begins at its positions.
  std::vector<partition_merge::entry> copy() {
    std::vector<partition_merge::entry> out;
    for (std::vector<int64_t> positions(logs_.size()); !run(positions, out);) {
    }
    return out;
  }

  // For each key, the latest of its last records in each partition.
  [[nodiscard]] std::map<std::string, row_place> winners() const {
    std::map<std::string, std::tuple<int64_t, int32_t, int64_t>> best;
    for (int32_t i = 0; i < std::ssize(logs_); ++i) {
      std::map<std::string, logged_row> last;
      for (const auto& row : log_of(i))
        last[row.key] = row;
      for (const auto& [key, row] : last)
        best[key] = std::max(best[key], std::tuple{row.time_ms, i, row.offset});
    }
    std::map<std::string, row_place> out;
    for (const auto& [key, version] : best)
      out[key] = {std::get<1>(version), std::get<2>(version)};
    return out;
  }

private:
  size_t below(size_t limit) { return random_() % limit; }
  [[nodiscard]] const std::vector<logged_row>& log_of(int32_t partition) const {
    return logs_[static_cast<size_t>(partition)];
  }
  static client::received received(int32_t partition, const logged_row& row) {
    return {"t", partition, row.offset, row.time_ms, row.key, "value", {}};
  }

  // Whether it has come to the end.
  bool run(std::vector<int64_t>& positions, std::vector<partition_merge::entry>& out) {
    partition_merge merge{positions};
    auto fetched = positions;
    for (std::set<int32_t> ended; ended.size() < logs_.size();) {
      const auto index = below(logs_.size());
      const auto partition = static_cast<int32_t>(index);
      const auto next = std::ranges::lower_bound(logs_[index], fetched[index], {}, &logged_row::offset);
      if (next == logs_[index].end()) {
        merge.expect(partition, false);
        ended.insert(partition);
      } else {
        merge.add(received(partition, *next));
        fetched[index] = next->offset + 1;
      }
      while (const auto taken = merge.take()) {
        if (!newest_.is_outdated(*taken, merge.positions())) out.push_back(*taken);
        positions = merge.positions();
        if (below(25) == 0) return false;
      }
    }
    return true;
  }

  std::mt19937_64 random_;
  std::vector<std::vector<logged_row>> logs_;
  newest_versions newest_;
};

// Empty: nothing.
std::string find_copy_fault(uint64_t seed) {
  const bool times_rise = seed % 2 == 0;
  copy_world world{seed, times_rise};
  const auto copied = world.copy();
  std::map<std::string, row_place> last;
  std::map<int32_t, int64_t> next;
  for (const auto& each : copied) {
    if (std::exchange(next[each.partition], each.offset + 1) > each.offset) return "out of order, or doubled";
    last[*each.record.key] = {each.partition, each.offset};
  }
  if (last != world.winners()) return "an older version wins";
  const bool is_sorted =
      std::ranges::is_sorted(copied, {}, [](const auto& each) { return *each.record.timestamp_ms; });
  return !times_rise || (is_sorted && copied.size() == 60) ? "" : "not all records, by time";
}

std::string first_copy_fault(const std::string& plant) {
  plants::active() = plant;
  std::string found;
  for (uint64_t seed = 1; seed <= 1000 && found.empty(); ++seed)
    if (found = find_copy_fault(seed); !found.empty()) found += " with seed " + std::to_string(seed);
  plants::active().clear();
  return found;
}

} // namespace

TEST_CASE("copy order: each key ends with its newest version, across interruptions", "[keys]") {
  CHECK(first_copy_fault("") == "");
}

TEST_CASE("copy order: the planted bugs are found", "[keys]") {
  CHECK_THAT(first_copy_fault("merge_without_waiting"), Catch::Contains("not all records, by time"));
  CHECK_THAT(first_copy_fault("copy_outdated_versions"), Catch::Contains("an older version wins"));
}

} // namespace pessoa::cli
