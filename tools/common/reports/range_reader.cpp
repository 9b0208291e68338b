#include "tools/common/reports/range_reader.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

namespace pessoa::cli {

namespace {

// A poll does not return for offsets without records, so the end of such a range is noticed after this time.
constexpr std::chrono::milliseconds range_poll_wait{5};

} // namespace

client::result<client::consumer> create_lone_consumer(const client::cluster& cluster,
                                                      const std::map<std::string, std::string>& settings) {
  client::settings own;
  PESSOA_CHECK(own.set_all({{"group.id", ""}, {"group.instance.id", ""}}));
  PESSOA_CHECK(own.set_all(settings));
  return client::consumer::create(cluster, own);
}

client::result<range_reader> range_reader::create(const client::cluster& cluster, cancel_check is_cancelled,
                                                  std::map<std::string, std::string> settings) {
  settings.insert({{"auto.offset.reset", "earliest"},
                   {"fetch.min.bytes", "1"},
                   {"fetch.max.wait.ms", "50"},
                   {"max.poll.records", "10000"}});
  PESSOA_TRY(auto reader, create_lone_consumer(cluster, settings));
  PESSOA_TRY(const auto timeout, cluster.settings().get("default.api.timeout.ms"));
  return range_reader{std::move(reader), std::move(is_cancelled),
                      std::chrono::milliseconds{std::stoll(timeout)}};
}

client::result<void> range_reader::read(partition_ranges& ranges, const visitor& visit) {
  using clock = std::chrono::steady_clock;
  std::erase_if(ranges, [](const auto& each) { return each.second.start >= each.second.end; });
  std::vector<client::topic_partition> all;
  all.reserve(ranges.size());
  for (const auto& [at, range] : ranges)
    all.push_back(at);
  PESSOA_CHECK(reader_.assign(all));
  for (const auto& [at, range] : ranges)
    PESSOA_CHECK(reader_.seek(at, range.start));
  PESSOA_CHECK(reader_.resume(all));
  for (auto advanced_at = clock::now(); !ranges.empty();) {
    if (is_cancelled_()) return {ec::shutting_down, "reading was interrupted"};
    PESSOA_TRY(const auto batch, reader_.poll(range_poll_wait));
    PESSOA_CHECK(visit_batch(batch, ranges, visit));
    PESSOA_TRY(const bool has_advanced,
               batch.empty() ? follow_positions(ranges) : client::result<bool>{true});
    if (has_advanced) advanced_at = clock::now();
    if (clock::now() - advanced_at <= timeout_) continue;
    const auto& [at, range] = *ranges.begin();
    client::error why{ec::timed_out,
                      joined("cannot read offsets ", range.start, " to ", range.end - 1, " of ", at)};
    why.last_causes = reader_.troubles();
    return why;
  }
  return {};
}

client::result<void> range_reader::visit_batch(const client::records& batch, partition_ranges& ranges,
                                               const visitor& visit) {
  client::topic_partition at;
  auto range = ranges.end();
  for (const auto& record : batch) {
    if (record.partition != at.partition || record.topic != at.topic) {
      at = {std::string{record.topic}, record.partition};
      range = ranges.find(at);
    }
    if (range == ranges.end() || record.offset < range->second.start) continue;
    range->second.start = record.offset + 1;
    if (record.offset < range->second.end && visit(at, record) && range->second.start < range->second.end)
      continue;
    ranges.erase(std::exchange(range, ranges.end()));
    PESSOA_CHECK(reader_.pause({at}));
  }
  return {};
}

// Returns whether any partition has advanced.
client::result<bool> range_reader::follow_positions(partition_ranges& ranges) {
  bool has_advanced = false;
  for (auto each = ranges.begin(); each != ranges.end();) {
    auto& [at, range] = *each;
    PESSOA_TRY(const auto position, reader_.position(at));
    has_advanced = has_advanced || position > range.start;
    range.start = std::max(range.start, position);
    if (range.start < range.end) {
      ++each;
      continue;
    }
    PESSOA_CHECK(reader_.pause({at}));
    each = ranges.erase(each);
  }
  return has_advanced;
}

} // namespace pessoa::cli
