// pessoa group seek GROUP --to PLACE: lets a group without members go on somewhere else.
#include "cli/command/table.hpp"
#include "cli/group/group.hpp"
#include "cli/records/consume.hpp"

#include <chrono>
#include <map>
#include <set>

namespace pessoa::cli {

result<place> parse_place_now(const std::string& text) {
  auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  PESSOA_TRY(auto range, parse_offset(text, timestamp{now.count()}));
  if (range.to)
    return error{ec::invalid_argument, "'" + text + "' is a range; a group needs a single offset"};
  return range.from;
}

namespace {

struct move {
  std::optional<int64_t> before; // none: the group has not read it
  int64_t after = 0;
};
using moves = std::map<client::topic_partition, move>;

client::result<moves> plan(const client::cluster& cluster, const client::group_description& group,
                           const group_options& o) {
  moves out;
  std::set<std::string> topics{o.topics.begin(), o.topics.end()};
  if (o.topics.empty())
    for (auto& offset : group.offsets)
      topics.insert(offset.at.topic);
  auto reader = client::consumer::create(cluster);
  if (!reader) return reader.error();
  for (auto& name : topics) {
    auto topic = cluster.topic(name);
    if (!topic) return topic.error();
    PESSOA_TRY(auto all, select_partitions({*topic}, o.partitions));
    PESSOA_TRY(auto logs, reader->offsets_of(all));
    for (size_t i = 0; i < all.size(); ++i) {
      auto& log = logs[i];
      PESSOA_TRY(auto to, offset_of(*reader, o.to, all[i], {log.start, log.end}));
      if (to < log.start || to > log.end)
        return client::error{ec::offset_out_of_range,
                             client::to_string(all[i]) + " holds " + std::to_string(log.start) + " to "
                                 + std::to_string(log.end) + ", not " + std::to_string(to)};
      out[all[i]].after = to;
    }
  }
  for (auto& offset : group.offsets)
    if (auto found = out.find(offset.at); found != out.end()) found->second.before = offset.committed;
  return out;
}

void show(console& term, const moves& all, bool as_json) {
  json rows = json::array();
  table text{{"topic", ">partition", ">old", ">new", ">difference"}};
  for (auto& [at, moved] : all) {
    auto before = moved.before ? json(*moved.before) : json(nullptr);
    auto difference = moved.before ? json(moved.after - *moved.before) : json(nullptr);
    rows.push_back({{"topic", at.topic},
                    {"partition", at.partition},
                    {"old", before},
                    {"new", moved.after},
                    {"difference", difference}});
    text.row({at.topic, std::to_string(at.partition), moved.before ? std::to_string(*moved.before) : "-",
              std::to_string(moved.after), moved.before ? std::to_string(moved.after - *moved.before) : "-"});
  }
  as_json ? static_cast<void>(term.line(print(rows))) : static_cast<void>(term.write(text.text()));
}

} // namespace

int seek_group(console& term, const group_options& o) {
  auto cluster = connect(o.connection, term);
  if (!cluster) return fail(term, cluster.error());
  client::admin admin{*cluster};
  auto group = admin.describe_group(o.id);
  // A group may be given its place before it begins.
  bool is_new = !group && group.error().code == ec::not_found && !o.topics.empty();
  if (is_new) group = client::group_description{};
  if (!group) {
    auto why = group.error();
    if (why.code == ec::not_found) why.hint = "name its topics with --topic, to say where a new group begins";
    return fail(term, why);
  }
  if (!group->members.empty()) {
    std::string names;
    for (auto& member : group->members)
      names += (names.empty() ? "" : ", ") + member.id + " (" + member.host + ")";
    return term.refuse(exit_failed, "consumer group " + o.id + " has members: " + names,
                       "stop them first, or their commits would overwrite the new offsets");
  }
  auto planned = plan(*cluster, *group, o);
  if (!planned) return fail(term, planned.error());
  if (planned->empty())
    return term.refuse(exit_failed, "consumer group " + o.id + " has no committed offsets",
                       "name one with --topic");
  if (!o.dry_run) {
    announce(term, *cluster);
    std::map<client::topic_partition, int64_t> offsets;
    for (auto& [at, moved] : *planned)
      offsets[at] = moved.after;
    if (auto done = admin.seek_group(o.id, offsets); !done) return refuse_change(term, o, done.error());
  }
  show(term, *planned, o.as_json);
  return exit_ok;
}

} // namespace pessoa::cli
