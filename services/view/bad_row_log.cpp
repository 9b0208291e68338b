#include "services/view/bad_row_log.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "services/streams/status/count_series.hpp"

namespace pessoa::view {

namespace {

constexpr const char *bad_row_prefix = "bad/", *counts_key = "counts";
constexpr size_t digest_bytes = 16;

} // namespace

bad_row_log::bad_row_log(const connect::positions& committed) {
  for (const auto& [key, value] : committed) {
    if (key.starts_with(bad_row_prefix)) inherited_.insert(key);
    if (const auto series = key == counts_key ? streams::count_series::from_metadata(value) : std::nullopt)
      counts_ = series->counts;
  }
}

void bad_row_log::report(const std::map<sql::row_failure, int64_t>& failures, const std::string& topic,
                         connect::source_batch& batch) {
  const auto before = std::exchange(counts_, streams::events_of(counts_));
  std::erase_if(keys_, [&](const auto& each) {
    if (failures.contains(each.first)) return false;
    batch.positions[each.second] = std::nullopt;
    return true;
  });
  for (const auto& [failure, weight] : failures) {
    ++(failure.is_record ? counts_.missing_rows : counts_.missing_results);
    const auto [at, is_new] = keys_.try_emplace(failure);
    if (!is_new) continue;
    auto text = joined(failure.subject, ": ", failure.reason);
    at->second = bad_row_prefix + to_hex(digest_of(digest_kind::sha256, text).substr(0, digest_bytes));
    if (inherited_.erase(at->second) > 0) continue;
    ++(failure.is_record ? counts_.bad_records : counts_.withdrawn_results);
    batch.positions[at->second] = "reported";
    batch.add({.topic = topic, .record = {}, .refusal = std::move(text)});
  }
  for (const auto& key : std::exchange(inherited_, {}))
    batch.positions[key] = std::nullopt;
  if (counts_ != before)
    streams::count_series{counts_key, counts_}.append_to(batch.positions[counts_key].emplace());
}

} // namespace pessoa::view
