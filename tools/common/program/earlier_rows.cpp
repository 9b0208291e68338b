#include "tools/common/program/earlier_rows.hpp"

#include "schema/base/joined.hpp"
#include "schema/row_headers.hpp"
#include "tools/common/program/repeated_rows.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

constexpr std::hash<std::string_view> hash_row_key;

bool is_known_repeat(const client::received& record) {
  return captured_row::repeat_header_of(record) == captured_row::again_header;
}

} // namespace

bool earlier_rows::is_ready(const client::received& record) {
  return !is_known_repeat(record) || advance(record, std::chrono::milliseconds{0}).outcome.has_value();
}

client::result<bool> earlier_rows::passes(const client::received& record, std::string_view setting) {
  if (!is_known_repeat(record)) return passes_repeat_policy(record, repeat_policy::stop, setting);
  for (;;) {
    auto& scan = advance(record, std::chrono::seconds{30});
    if (!scan.outcome) continue;
    if (const auto outcome = *scan.outcome; !outcome) {
      scans_.erase({std::string{record.topic}, record.partition});
      return outcome.error();
    }
    if (!record.key || !std::ranges::binary_search(scan.keys, hash_row_key(*record.key))) {
      auto why = passes_repeat_policy(record, repeat_policy::stop, setting).error();
      why.message += ", and the partition has no earlier record of it now";
      return why;
    }
    scan.last_skipped = record.offset;
    return false;
  }
}

earlier_rows::key_scan& earlier_rows::advance(const client::received& record,
                                              std::chrono::milliseconds wait) {
  const client::topic_partition at{std::string{record.topic}, record.partition};
  const auto snapshot = captured_row::header_of(record, "lsn");
  auto& scan = scans_[at];
  // A reader that has gone back may have passed the earlier offsets after a compaction.
  if (scan.snapshot != snapshot || record.offset < scan.end || record.offset <= scan.last_skipped)
    scan = {std::string{snapshot}, record.offset};
  if (scan.outcome) return scan;
  if (const auto has_ended = read(at, scan, wait); !has_ended || *has_ended) {
    scan.outcome = has_ended ? client::result<void>{} : has_ended.error();
    scan.reader.reset();
    scan.sort_keys();
    scan.keys.shrink_to_fit();
  }
  return scan;
}

client::result<bool> earlier_rows::read(const client::topic_partition& at, key_scan& scan,
                                        std::chrono::milliseconds wait) const {
  if (!scan.reader) {
    client::settings given;
    PESSOA_CHECK(given.set("isolation.level", "read_committed"));
    PESSOA_CHECK(given.set("auto.offset.reset", "earliest"));
    PESSOA_CHECK(given.set("fetch.max.bytes", "1048576"));
    PESSOA_TRY(auto made, client::consumer::create(cluster_, given));
    PESSOA_CHECK(made.assign({at}));
    scan.reader = std::move(made);
  }
  auto& reader = *scan.reader;
  PESSOA_TRY(const auto records, reader.poll(wait));
  for (const auto& each : records)
    if (each.offset < scan.end && each.key && each.value) scan.keys.push_back(hash_row_key(*each.key));
  if (scan.keys.size() > 2 * scan.sorted_keys) scan.sort_keys();
  PESSOA_TRY(const auto position, reader.position(at));
  if (position < scan.end && records.empty() && wait.count() > 0)
    return client::error{ec::timed_out,
                         joined("the earlier records of ", to_string(at), " could not be read")};
  return position >= scan.end;
}

void earlier_rows::key_scan::sort_keys() {
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  sorted_keys = keys.size();
}

} // namespace pessoa::cli
