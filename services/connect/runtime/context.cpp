#include "services/connect/runtime/context.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/due_time.hpp"

namespace pessoa::connect {

void context::count(const record_counts& stored) {
  auto& sums = totals.records;
  sums.written += stored.written;
  sums.filtered += stored.filtered;
  sums.bad += stored.bad;
  if (stored.bad == 0 || (bad_logged_at && cluster.now() - *bad_logged_at < std::chrono::minutes{1})) return;
  bad_logged_at = cluster.now();
  const bool keeps = of().on_bad_record == bad_record_policy::dead_letter;
  options.log(joined("bad records ", keeps ? "sent to " + of().dead_letter_topic() : "skipped", ": ",
                     sums.bad, " so far, the last at ", stored.last_bad));
}

void context::report(const sink_events& events) {
  constexpr size_t warnings_remembered = 1000;
  if (warned.size() > warnings_remembered) warned.clear();
  for (const auto& warning : events.warnings)
    if (warned.insert(warning).second) options.log("warning: " + warning);
  for (const auto& [name, count] : events.counts)
    totals.counters[name] += std::max<int64_t>(count, 0);
}

client::record context::dead_letter(client::record bad, const std::string& origin,
                                    const std::string& reason) {
  constexpr size_t value_bytes_max = record_bytes_max - (1 << 20);
  if (bad.value && bad.value->size() > value_bytes_max) {
    bad.headers.push_back({"pessoa.cut.from.bytes", std::to_string(bad.value->size())});
    bad.value->resize(value_bytes_max);
  }
  adapt_due_headers(bad.headers, false);
  bad.headers.push_back({"pessoa.origin", origin});
  bad.headers.push_back({"pessoa.reason", reason});
  bad.partition = 0;
  return bad;
}

error context::stopped_at(const std::string& origin, const std::string& reason) {
  return client::with_remedy(
      ec::invalid_record, "bad record at " + origin + ": " + reason,
      "remove the cause, or set on_bad_record to \"dead-letter\" or \"skip\"; then restart the worker");
}

} // namespace pessoa::connect
