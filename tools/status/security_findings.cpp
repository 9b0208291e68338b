// The finding about the clients that keep a cluster permissive.
#include "client/access_control.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"
#include "tools/status/examination.hpp"

#include <algorithm>
#include <set>

namespace pessoa::status {

namespace {

std::string describe_callers(const std::set<std::string>& callers) {
  constexpr size_t shown_max = 5;
  std::string out;
  size_t shown = 0;
  for (const auto& caller : callers) {
    if (shown == shown_max) return joined(out, ", and ", callers.size() - shown, " more");
    out += (shown++ == 0 ? "" : ", ") + caller;
  }
  return out;
}

// Rounded up, and at least one unit.
std::string describe_wait(int64_t milliseconds) {
  const int64_t unit = milliseconds > 7'200'000 ? 3'600'000 : milliseconds > 120'000 ? 60'000 : 1000;
  return format_milliseconds(std::max<int64_t>((milliseconds + unit - 1) / unit, 1) * unit);
}

} // namespace

part_findings examine_permissive_cluster(const examination& exam) {
  const auto nodes = client::access_control{exam.cluster}.status();
  if (!nodes)
    return {{exam.unexamined(status_part::cluster, "the clients without a login", nodes.error(),
                             {"security", "status"})}};
  std::set<std::string> callers;
  int64_t wait_ms = 0, left_ms = -1;
  for (const auto& node : *nodes) {
    wait_ms = std::max(wait_ms, node.enforce_after_ms);
    left_ms = std::max(left_ms, node.enforces_in_ms);
    for (const auto& each : node.tolerated)
      if (each.age_ms <= node.enforce_after_ms)
        callers.insert(joined(each.principal, " at ", each.host, " (",
                              each.client_id.empty() ? each.listener : pessoa::quoted(each.client_id), ")"));
  }
  if (callers.empty() && left_ms < 0) return {};
  const auto earliest =
      joined("the cluster enforces its security in ", describe_wait(left_ms), " at the earliest");
  const auto refused = joined("these clients of the last ", describe_wait(wait_ms), " would be refused");
  const auto text =
      callers.empty() ? earliest + ", if it sees no client that it would refuse"
      : left_ms < 0   ? joined(refused, " if the cluster enforced its security: ", describe_callers(callers))
                      : joined(earliest, "; ", refused,
                               ", and prolong that wait by at most a week in all: ", describe_callers(callers));
  return {{exam.finding(
      status_severity::warning, status_part::cluster, text,
      {"security", "status", "--since", describe_wait(wait_ms)},
      callers.empty()
          ? "wait, or if all clients log in already, run 'pessoa security enforce'"
          : "give them logins and rules; if they are strangers, shut them out with 'pessoa security "
            "enforce --yes'")}};
}

} // namespace pessoa::status
