#include "services/reports/place_offsets.hpp"

#include <deque>

namespace pessoa::reports {

namespace {

using partition_offsets = std::map<client::topic_partition, int64_t>;

// Each round of a backward search reads a range this many times as wide as the one before.
constexpr int64_t window_growth = 4;

// The offsets of the last records that were added. Consecutive ones are one run, so a log without gaps takes no memory.
class last_offsets {
public:
  void add(int64_t offset, int64_t count_max) {
    if (runs_.empty() || runs_.back().end != offset) runs_.push_back({offset, offset});
    ++runs_.back().end;
    if (count_ < count_max)
      ++count_;
    else if (++runs_.front().start == runs_.front().end)
      runs_.pop_front();
  }
  [[nodiscard]] int64_t count() const { return count_; }
  [[nodiscard]] int64_t first() const { return runs_.front().start; } // Requires: count() > 0

private:
  std::deque<client::offset_range> runs_;
  int64_t count_ = 0;
};

struct backward_search {
  client::offset_range unread;
  int64_t missing = 0; // records
  int64_t window = 0;  // offsets that the next round reads
  last_offsets found = {};
};

// Requires: 0 < count < the number of offsets in each log.
client::result<partition_offsets> count_from_end(client::scan& reader, const client::partition_ranges& logs,
                                                 int64_t count) {
  partition_offsets out;
  std::map<client::topic_partition, backward_search> searches;
  for (const auto& [at, log] : logs)
    searches[at] = {log, count, count};
  while (!searches.empty()) {
    client::partition_ranges windows;
    for (const auto& [at, search] : searches)
      windows[at] = {search.unread.end - search.window, search.unread.end};
    PESSOA_CHECK(reader.add(windows));
    PESSOA_CHECK(reader.visit([&](const auto& at, const auto& record) {
      auto& search = searches.at(at);
      search.found.add(record.offset, search.missing);
      return true;
    }));
    for (auto each = searches.begin(); each != searches.end();) {
      auto& [at, search] = *each;
      const auto found = std::exchange(search.found, {});
      search.missing -= found.count();
      search.unread.end -= search.window;
      const auto left = search.unread.end - search.unread.start;
      search.window = search.window > left / window_growth ? left : search.window * window_growth;
      if (search.missing > 0 && left > 0) {
        ++each;
        continue;
      }
      out[at] = search.missing == 0 ? found.first() : search.unread.start;
      each = searches.erase(each);
    }
  }
  return out;
}

// Likewise. A log with fewer records has no entry.
client::result<partition_offsets> count_from_start(client::scan& reader, const client::partition_ranges& logs,
                                                   int64_t count) {
  partition_offsets out, counted;
  PESSOA_CHECK(reader.add(logs));
  PESSOA_CHECK(reader.visit([&](const auto& at, const auto& record) {
    if (++counted[at] < count) return true;
    out[at] = record.offset + 1;
    return false;
  }));
  return out;
}

// Only the partitions in which the count stops inside the log have an entry.
client::result<partition_offsets> count_records(const client::cluster& cluster, const formats::place& where,
                                                client::partition_ranges logs,
                                                const client::cancel_check& is_cancelled) {
  std::erase_if(logs, [&](const auto& each) { return each.second.end - each.second.start <= where.number; });
  if (logs.empty() || where.number == 0) return partition_offsets{};
  PESSOA_TRY(auto reader, client::scan::open(
                              cluster, {.deleted = client::on_deleted::skip, .is_cancelled = is_cancelled}));
  return where.of == formats::place::kind::from_end ? count_from_end(reader, logs, where.number)
                                                    : count_from_start(reader, logs, where.number);
}

client::result<partition_offsets> find_time(const client::cluster& cluster, int64_t time_ms,
                                            const std::vector<client::topic_partition>& partitions) {
  PESSOA_TRY(const auto reader, create_lone_consumer(cluster));
  PESSOA_TRY(const auto found, reader.offsets_at_time(partitions, time_ms));
  partition_offsets out;
  for (size_t i = 0; i < partitions.size(); ++i)
    if (const auto& offset = found[i]) out[partitions[i]] = *offset;
  return out;
}

// The offset that a place means unless a record was found for it.
int64_t bound_of(const formats::place& where, const client::offset_range& log) {
  using kind = formats::place::kind;
  if (where.of == kind::exact) return where.number;
  const bool is_start = where.of == kind::start || (where.of == kind::from_start && where.number == 0)
                        || (where.of == kind::from_end && where.number > 0);
  return is_start ? log.start : log.end;
}

} // namespace

client::result<std::vector<int64_t>> offsets_of_place(const client::cluster& cluster,
                                                      const formats::place& where,
                                                      const std::vector<client::topic_partition>& partitions,
                                                      const std::vector<client::offset_range>& logs,
                                                      const client::cancel_check& is_cancelled) {
  partition_offsets found;
  if (where.of == formats::place::kind::time) {
    PESSOA_TRY(found, find_time(cluster, where.number, partitions));
  } else if (where.of == formats::place::kind::from_start || where.of == formats::place::kind::from_end) {
    client::partition_ranges ranges;
    for (size_t i = 0; i < partitions.size(); ++i)
      ranges[partitions[i]] = logs[i];
    PESSOA_TRY(found, count_records(cluster, where, std::move(ranges), is_cancelled));
  }
  std::vector<int64_t> out;
  out.reserve(partitions.size());
  for (size_t i = 0; i < partitions.size(); ++i) {
    const auto offset = found.find(partitions[i]);
    // A record that was written since `logs` were asked for may be the first with that time.
    out.push_back(offset == found.end() ? bound_of(where, logs[i]) : std::min(offset->second, logs[i].end));
  }
  return out;
}

} // namespace pessoa::reports
