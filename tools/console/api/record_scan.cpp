#include "tools/console/api/record_scan.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"
#include "services/reports/open_transactions.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/reports/place_offsets.hpp"
#include "tools/console/http/message.hpp"

#include <algorithm>

namespace pessoa::console {

namespace {

// A caller that has gone is noticed between two waits.
constexpr std::chrono::milliseconds scan_poll_wait{50};

client::on_compaction compaction_for(const scan_request& wanted, const client::topic_info& topic) {
  if (wanted.follow) return client::on_compaction::ignore;
  const bool has_limit = wanted.cursor ? wanted.cursor->find('_', topic.id.size()) != std::string::npos
                                       : wanted.range.to.has_value();
  if (!has_limit) return client::on_compaction::read_past;
  const bool is_to_end = !wanted.cursor && wanted.range.to->of == formats::place::kind::end;
  return wanted.is_export && is_to_end ? client::on_compaction::read_past : client::on_compaction::ignore;
}

} // namespace

client::result<record_scan> record_scan::open(const client::cluster& cluster, const scan_request& wanted) {
  PESSOA_TRY(const auto topic, cluster.topic(wanted.topic));
  PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = wanted.deleted,
                                                       .compaction = compaction_for(wanted, topic),
                                                       .settings = {}}));
  record_scan scan{std::move(reader), topic};
  if (wanted.cursor) {
    PESSOA_TRY(scan.cursor_, topic_cursor::parse(*wanted.cursor, topic.id, topic.partitions.size()));
  } else {
    PESSOA_CHECK(scan.locate_range(cluster, topic, wanted));
  }
  PESSOA_CHECK(scan.start(cluster, wanted));
  return scan;
}

client::result<void> record_scan::locate_range(const client::cluster& cluster,
                                               const client::topic_info& topic, const scan_request& wanted) {
  PESSOA_TRY(const auto all, reports::select_partitions({topic}, wanted.partitions));
  PESSOA_TRY(const auto logs, reader_.source().offsets_of(all));
  PESSOA_TRY(const auto begins,
             reports::offsets_of_place(cluster, wanted.range.from, all, logs, wanted.is_cancelled));
  std::vector<int64_t> limits;
  if (wanted.range.to) {
    PESSOA_TRY(limits, reports::offsets_of_place(cluster, *wanted.range.to, all, logs, wanted.is_cancelled));
  }
  for (size_t i = 0; i < all.size(); ++i) {
    const auto& log = logs[i];
    // Among several partitions, an offset may well lie outside of some.
    if (all.size() == 1 && (begins[i] < log.start || begins[i] > log.end))
      return {ec::offset_out_of_range,
              joined(all[i], " holds ", log.start, " to ", log.end, ", not ", begins[i])};
    cursor_.set(all[i].partition, std::clamp(begins[i], log.start, std::max(log.start, log.end)));
    if (wanted.range.to) cursor_.limits[all[i].partition] = limits[i];
  }
  cursor_.takes_new_partitions = wanted.partitions.empty() && !wanted.range.to;
  return {};
}

std::vector<client::topic_partition> record_scan::partitions() const {
  std::vector<client::topic_partition> all;
  for (const auto partition : cursor_.partitions())
    all.push_back({topic_, partition});
  return all;
}

client::result<void> record_scan::start(const client::cluster& cluster, const scan_request& wanted) {
  const auto all = partitions();
  PESSOA_TRY(const auto logs, find_readable_logs(cluster, all));
  const auto limit_of = [this](int32_t partition) {
    return cursor_.limits.contains(partition) ? cursor_.limits.at(partition) : INT64_MAX;
  };
  client::partition_ranges ranges;
  for (size_t i = 0; i < all.size(); ++i) {
    const auto partition = all[i].partition;
    // The log may have lost records since the cursor was made.
    if (wanted.follow) cursor_.set(partition, std::min(cursor_.position(partition), logs.ranges[i].end));
    ranges[all[i]] = {cursor_.position(partition),
                      std::min(limit_of(partition), wanted.follow ? INT64_MAX : logs.ranges[i].end)};
  }
  // A limit that was given as the end, or as a time, is the last stable offset itself.
  const bool is_limit_exact = wanted.range.to && wanted.range.to->of == formats::place::kind::exact;
  for (auto each : logs.blocked) {
    const auto limit = limit_of(each.at.partition);
    if (limit != each.missing.start || is_limit_exact) each.missing.end = std::min(each.missing.end, limit);
    if (each.missing.start < each.missing.end) blocked_.push_back(std::move(each));
  }
  return reader_.add(ranges);
}

client::result<const client::received*> record_scan::next() {
  if (!has_buffered()) {
    batch_ = {};
    index_ = 0;
    auto polled = reader_.poll(scan_poll_wait);
    if (!polled && polled.error().code == ec::offset_out_of_range
        && polled.error().reason != error_reason::overtaken_by_compaction)
      return client::with_remedy(ec::offset_out_of_range, polled.error().message,
                                 "begin again without a cursor, or pass deleted records with onDeleted=skip");
    PESSOA_TRY(batch_, std::move(polled));
  }
  const auto* record = has_buffered() ? &batch_[index_++] : nullptr;
  if (record != nullptr) cursor_.set(record->partition, record->offset + 1);
  // The cursor also passes offsets without records: markers, and aborted, compacted or deleted records.
  if (!has_buffered())
    for (const auto partition : cursor_.partitions())
      cursor_.set(partition, reader_.position({topic_, partition}));
  return record;
}

int64_t record_scan::remaining() const {
  int64_t sum = 0;
  for (const auto partition : cursor_.partitions())
    sum += std::max<int64_t>(0, reader_.ranges().at({topic_, partition}).end - cursor_.position(partition));
  return sum;
}

} // namespace pessoa::console
