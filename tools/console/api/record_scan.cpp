#include "tools/console/api/record_scan.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/error_reasons.hpp"
#include "services/program/values.hpp"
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
  PESSOA_CHECK(wanted.cursor ? scan.parse_cursor(*wanted.cursor, topic.partitions.size())
                             : scan.locate_range(cluster, topic, wanted));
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
    auto& each = spans_[all[i].partition];
    each.position = std::clamp(begins[i], log.start, std::max(log.start, log.end));
    if (wanted.range.to) each.limit = limits[i];
  }
  return {};
}

// The topic's id, then POSITION or POSITION_LIMIT for each partition, or nothing; joined with dots.
std::string record_scan::cursor() const {
  auto text = topic_id_;
  int32_t written = 0;
  for (const auto& [partition, each] : spans_) {
    text.append(static_cast<size_t>(partition + 1 - std::exchange(written, partition + 1)), '.');
    text += std::to_string(each.position) + (each.limit ? '_' + std::to_string(*each.limit) : "");
  }
  return text;
}

client::result<void> record_scan::parse_cursor(const std::string& text, size_t partition_count) {
  const client::error malformed{ec::invalid_argument, "the cursor is not one that this route has returned"};
  const auto parts = split_at(text, '.');
  if (parts.size() < 2 || parts.front().size() != topic_id_.size()) return malformed;
  if (parts.front() != topic_id_)
    return client::with_remedy(ec::unknown_topic_id,
                               "the cursor belongs to another topic, or to a deleted one of this name",
                               "begin again without a cursor");
  if (parts.size() - 1 > partition_count) return malformed;
  for (size_t i = 1; i < parts.size(); ++i) {
    if (parts[i].empty()) continue;
    const auto numbers = split_at(parts[i], '_');
    const auto position = program::parse_integer(numbers.front(), 0, INT64_MAX, ""),
               limit = program::parse_integer(numbers.back(), 0, INT64_MAX, "");
    if (!position || !limit || numbers.size() > 2) return malformed;
    spans_[static_cast<int32_t>(i - 1)] = {*position,
                                           numbers.size() == 2 ? std::optional{*limit} : std::nullopt};
  }
  return spans_.empty() ? malformed : client::result<void>{};
}

std::vector<client::topic_partition> record_scan::partitions() const {
  std::vector<client::topic_partition> all;
  for (const auto& [partition, each] : spans_)
    all.push_back({topic_, partition});
  return all;
}

client::result<void> record_scan::start(const client::cluster& cluster, const scan_request& wanted) {
  const auto all = partitions();
  PESSOA_TRY(const auto logs, find_readable_logs(cluster, all));
  client::partition_ranges ranges;
  for (size_t i = 0; i < all.size(); ++i) {
    auto& each = spans_[all[i].partition];
    // The log may have lost records since the cursor was made.
    if (wanted.follow) each.position = std::min(each.position, logs.ranges[i].end);
    const auto end = std::min(each.limit.value_or(INT64_MAX), wanted.follow ? INT64_MAX : logs.ranges[i].end);
    ranges[all[i]] = {each.position, end};
  }
  // A limit that was given as the end, or as a time, is the last stable offset itself.
  const bool is_limit_exact = wanted.range.to && wanted.range.to->of == formats::place::kind::exact;
  for (auto each : logs.blocked) {
    const auto limit = spans_[each.at.partition].limit.value_or(INT64_MAX);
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
  if (record != nullptr) spans_[record->partition].position = record->offset + 1;
  // The cursor also passes offsets without records: markers, and aborted, compacted or deleted records.
  if (record == nullptr || is_done())
    for (auto& [partition, each] : spans_)
      each.position = reader_.position({topic_, partition});
  return record;
}

int64_t record_scan::remaining() const {
  int64_t sum = 0;
  for (const auto& [partition, each] : spans_)
    sum += std::max<int64_t>(0, reader_.ranges().at({topic_, partition}).end - each.position);
  return sum;
}

} // namespace pessoa::console
