#include "services/reports/earlier_rows.hpp"

#include "schema/base/result.hpp"
#include "schema/row_headers.hpp"
#include "services/program/repeated_rows.hpp"

#include <algorithm>

namespace pessoa::reports {

namespace {

constexpr uint64_t value_count_mask = 0xff;

client::result<uint64_t> scan_entry(const client::received& record,
                                    const earlier_rows::value_counter& count) {
  PESSOA_TRY(const auto values, count(record));
  return (std::hash<std::string_view>{}(record.key.value_or("")) & ~value_count_mask)
         | std::min<uint64_t>(values, value_count_mask);
}

bool is_known_repeat(const client::received& record) {
  return captured_row::repeat_header_of(record) == captured_row::again_header;
}

} // namespace

bool earlier_rows::is_ready(const client::received& record, const value_counter& count) {
  return !is_known_repeat(record) || advance(record, false, count).outcome.has_value();
}

client::result<bool> earlier_rows::passes(const client::received& record, std::string_view setting,
                                          const value_counter& count) {
  if (!is_known_repeat(record))
    return program::passes_repeat_policy(record, program::repeat_policy::stop, setting);
  for (;;) {
    auto& scan = advance(record, true, count);
    if (!scan.outcome) continue;
    if (const auto outcome = *scan.outcome; !outcome) {
      scans_.erase({std::string{record.topic}, record.partition});
      return outcome.error();
    }
    PESSOA_TRY(const auto wanted, scan_entry(record, count));
    if (const auto found = std::ranges::lower_bound(scan.keys, wanted);
        found == scan.keys.end() || *found > (wanted | value_count_mask)) {
      auto why = program::passes_repeat_policy(record, program::repeat_policy::stop, setting).error();
      why.message += ", and the partition has no earlier record of it that this reader can use";
      return why;
    }
    scan.last_skipped = record.offset;
    return false;
  }
}

earlier_rows::key_scan& earlier_rows::advance(const client::received& record, bool waits,
                                              const value_counter& count) {
  const client::topic_partition at{std::string{record.topic}, record.partition};
  const auto snapshot = captured_row::header_of(record, "lsn");
  auto& scan = scans_[at];
  // A reader that has gone back may have passed the earlier offsets after a compaction.
  if (scan.snapshot != snapshot || record.offset < scan.end || record.offset <= scan.last_skipped)
    scan = {std::string{snapshot}, record.offset};
  if (scan.outcome) return scan;
  if (const auto has_ended = read(at, scan, waits, count); !has_ended || *has_ended) {
    scan.outcome = has_ended ? client::result<void>{} : has_ended.error();
    scan.reader.reset();
    scan.sort_keys();
    scan.keys.shrink_to_fit();
  }
  return scan;
}

client::result<bool> earlier_rows::read(const client::topic_partition& at, key_scan& scan, bool waits,
                                        const value_counter& count) const {
  if (!scan.reader) {
    PESSOA_TRY(auto made, client::scan::open(cluster_, {.deleted = client::on_deleted::skip,
                                                        .settings = {{"isolation.level", "read_committed"},
                                                                     {"fetch.max.bytes", "262144"}},
                                                        .patience = std::chrono::seconds{30}}));
    PESSOA_CHECK(made.add({{at, {client::scan::log_start, scan.end}}}));
    scan.reader = std::move(made);
  }
  PESSOA_TRY(const auto records, waits ? scan.reader->next() : scan.reader->poll({}));
  for (const auto& each : records)
    if (each.key && each.value) {
      PESSOA_TRY(const auto entry, scan_entry(each, count));
      scan.keys.push_back(entry);
    }
  if (scan.keys.size() > 2 * scan.sorted_keys) scan.sort_keys();
  return scan.reader->is_done();
}

void earlier_rows::key_scan::sort_keys() {
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  sorted_keys = keys.size();
}

} // namespace pessoa::reports
