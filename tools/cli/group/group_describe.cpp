// pessoa group describe GROUP: its members, offsets and lag. With -w as it changes.
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/table.hpp"
#include "services/reports/group_progress.hpp"
#include "services/reports/record_counts.hpp"
#include "tools/cli/group/group.hpp"
#include "tools/cli/queue/queue.hpp"

#include <chrono>
#include <map>
#include <set>

namespace pessoa::cli {

namespace {

std::string or_unknown(const std::optional<int64_t>& number) {
  return number ? std::to_string(*number) : "?";
}

std::string as_text(const client::group_description& group,
                    const std::vector<reports::partition_progress>& offsets) {
  std::string out = "id     " + printable(group.group.id) + "\nstate  " + group.group.state + "\nepoch  "
                    + std::to_string(group.epoch) + "\n";
  std::map<client::topic_partition, std::string> owners;
  for (auto& member : group.members)
    for (auto& part : member.assignment)
      owners[part] = member.id;
  if (!group.members.empty()) {
    program::table members{{"member", "client", "host", ">partitions"}};
    for (auto& member : group.members)
      members.row({member.id, member.client_id, member.host, std::to_string(member.assignment.size())});
    out += "\n" + members.text();
  }
  if (offsets.empty()) return out;
  program::table places{{"topic", ">partition", ">committed", ">end", ">lag", ">seconds", "member"}};
  bool has_bound = false;
  for (auto& each : offsets) {
    const auto lag = each.lag();
    has_bound = has_bound || (lag > 0 && !each.is_counted);
    places.row({each.offset.at.topic, std::to_string(each.offset.at.partition),
                each.offset.committed < 0 ? "-" : std::to_string(each.offset.committed),
                or_unknown(each.log_end), lag ? reports::count_as_text(*lag, each.is_counted) : "?",
                or_unknown(each.lag_seconds), owners[each.offset.at]});
  }
  return out + "\n" + places.text() + (has_bound ? reports::upper_bound_note : "");
}

client::result<std::string> look(const client::cluster& cluster, const group_options& o,
                                 const reports::warning_sink& warn) {
  auto group = client::admin{cluster}.describe_group(o.id);
  if (!group) return group.error();
  if (group->group.protocol_type == "share")
    warn(o.id + " is a queue (a share group); see its lag with: " + command_for("queue describe", o.id));
  if (const auto& unread = group->unassigned; !unread.empty())
    warn(joined("no member reads ", client::to_string(unread.front()),
                unread.size() > 1 ? joined(" and ", unread.size() - 1, " more") : "",
                ", although the group subscribes to it: restart one of its members"));
  PESSOA_TRY(const auto offsets, reports::measure_progress(cluster, *group, warn));
  for (const auto& each : offsets)
    if (const auto next = each.offset.committed;
        next >= 0 && next < each.log_start && !proves_only_ownership(o.id, each.offset.at.topic))
      warn(joined(client::to_string(each.offset.at), " now begins at offset ", each.log_start,
                  ": the records from offset ", next,
                  " up to there were deleted unread, and do not count as lag"));
  return o.as_json ? program::print(reports::group_as_json(*group, offsets)) + "\n"
                   : as_text(*group, offsets);
}

} // namespace

client::result<void>
show_changes(program::console& term, bool watch, bool as_json,
             const std::function<client::result<std::string>(const reports::warning_sink&)>& look) {
  constexpr std::chrono::milliseconds between_looks{500};
  std::optional<program::interrupts> signals;
  if (watch) signals.emplace();
  std::set<std::string> warned; // by the look before
  for (std::string shown;;) {
    auto now = look([&, before = std::exchange(warned, {})](const std::string& text) {
      if (!before.contains(text)) term.warn(text);
      warned.insert(text);
    });
    if (!now) return now.error();
    if (*now != shown) {
      if (!shown.empty() && !as_json) term.line("");
      term.write(*now);
      shown = *now;
      if (!term.flush()) return {};
    }
    if (!watch || !signals->wait_for(between_looks) || term.reader_gone()) return {};
  }
}

int describe_group(program::console& term, const group_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto shown = show_changes(term, o.watch, o.as_json,
                                  [&](const reports::warning_sink& warn) { return look(*cluster, o, warn); });
  return shown ? program::exit_ok : program::fail(term, shown.error());
}

} // namespace pessoa::cli
