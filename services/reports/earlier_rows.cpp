#include "services/reports/earlier_rows.hpp"

#include "schema/base/result.hpp"
#include "schema/row_headers.hpp"
#include "services/program/repeated_rows.hpp"

#include <algorithm>

namespace pessoa::reports {

namespace {

constexpr uint64_t used_bit = 1;

client::result<uint64_t> scan_entry(const client::received& record,
                                    const earlier_rows::use_finder& find_use) {
  PESSOA_TRY(const auto use, find_use(record));
  return ((std::hash<std::string_view>{}(record.key.value_or("")) ^ use.digest) & ~used_bit)
         | (use.is_used ? used_bit : 0);
}

bool is_known_repeat(const client::received& record) {
  return captured_row::repeat_header_of(record) == captured_row::again_header;
}

} // namespace

bool earlier_rows::is_ready(const client::received& record, const use_finder& find_use) {
  return !is_known_repeat(record) || advance(record, false, find_use).outcome.has_value();
}

client::result<bool> earlier_rows::passes(const client::received& record, std::string_view setting,
                                          const use_finder& find_use) {
  auto stop = program::passes_repeat_policy(record, program::repeat_policy::stop, setting);
  if (!is_known_repeat(record)) return stop;
  PESSOA_TRY(const bool is_known, has_used(record, find_use));
  if (is_known) return false;
  auto why = stop.error();
  why.message += ", and the partition has no earlier record of it that this reader can use";
  return why;
}

client::result<bool> earlier_rows::has_used(const client::received& record, const use_finder& find_use) {
  for (;;) {
    auto& scan = advance(record, true, find_use);
    if (!scan.outcome) continue;
    if (const auto outcome = *scan.outcome; !outcome) {
      scans_.erase({std::string{record.topic}, record.partition});
      return outcome.error();
    }
    PESSOA_TRY(const auto wanted, scan_entry(record, find_use));
    if (const auto found = std::ranges::lower_bound(scan.keys, wanted);
        found == scan.keys.end() || *found > (wanted | used_bit))
      return false;
    scan.last_skipped = record.offset;
    return true;
  }
}

earlier_rows::key_scan& earlier_rows::advance(const client::received& record, bool waits,
                                              const use_finder& find_use) {
  const client::topic_partition at{std::string{record.topic}, record.partition};
  const auto snapshot = captured_row::header_of(record, "lsn");
  auto& scan = scans_[at];
  // A reader that has gone back may have passed the earlier offsets after a compaction.
  if (scan.snapshot != snapshot || record.offset < scan.end || record.offset <= scan.last_skipped)
    scan = {std::string{snapshot}, record.offset};
  if (scan.outcome) return scan;
  if (const auto has_ended = read(at, scan, waits, find_use); !has_ended || *has_ended) {
    scan.outcome = has_ended ? client::result<void>{} : has_ended.error();
    scan.reader.reset();
    scan.sort_keys();
    scan.keys.shrink_to_fit();
  }
  return scan;
}

client::result<bool> earlier_rows::read(const client::topic_partition& at, key_scan& scan, bool waits,
                                        const use_finder& find_use) const {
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
      PESSOA_TRY(const auto entry, scan_entry(each, find_use));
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
