// pessoa group describe GROUP: its members, offsets and lag. With -w as it changes.
#include "cli/command/interrupt.hpp"
#include "cli/command/table.hpp"
#include "cli/group/group.hpp"

#include <chrono>
#include <map>
#include <set>

namespace pessoa::cli {

namespace {

// How far a group is behind in one partition. Records that were removed do not count.
struct progress {
  client::group_offset offset;
  std::optional<int64_t> log_end;
  int64_t log_start = 0;
  std::optional<int64_t> lag_seconds; // the age of the first record that it has not read
  bool nothing_readable = false;      // only markers and aborted records follow

  [[nodiscard]] std::optional<int64_t> lag() const {
    if (!log_end) return std::nullopt;
    if (nothing_readable) return 0;
    return std::max<int64_t>(0, *log_end - std::max(offset.committed, log_start));
  }
};

// The group's offsets, and -1 for the other partitions of their topics.
std::vector<client::group_offset> with_all_partitions(console& term, const client::cluster& cluster,
                                                      const std::vector<client::group_offset>& committed) {
  std::map<client::topic_partition, client::group_offset> all;
  std::set<std::string> topics;
  for (auto& offset : committed) {
    all[offset.at] = offset;
    topics.insert(offset.at.topic);
  }
  for (auto& name : topics) {
    auto topic = cluster.topic(name);
    if (!topic) term.warn(name + ": " + topic.error().message);
    for (size_t i = 0; topic && i < topic->partitions.size(); ++i) {
      const client::topic_partition at{name, static_cast<int32_t>(i)};
      all[at].at = at;
    }
  }
  std::vector<client::group_offset> out;
  for (auto& [at, offset] : all)
    out.push_back(std::move(offset));
  return out;
}

// Reads one record from each partition that has something left.
void look_up_ages(client::consumer& reader, std::vector<progress>& all) {
  constexpr auto patience = std::chrono::seconds{5};
  std::map<client::topic_partition, progress*> open;
  std::vector<client::topic_partition> behind;
  for (auto& each : all) {
    if (each.lag() == 0) each.lag_seconds = 0;
    if (each.lag().value_or(0) == 0) continue;
    open[each.offset.at] = &each;
    behind.push_back(each.offset.at);
  }
  if (behind.empty() || !reader.assign(behind)) return;
  for (auto& [at, each] : open)
    if (!reader.seek(at, std::max(each->offset.committed, each->log_start))) return; // older records are gone
  auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
                 std::chrono::system_clock::now().time_since_epoch())
                 .count();
  for (auto end = std::chrono::steady_clock::now() + patience;
       !open.empty() && std::chrono::steady_clock::now() < end;) {
    auto got = reader.poll(std::chrono::milliseconds{200});
    if (!got) return; // the ages stay unknown
    for (auto& record : *got) {
      auto found = open.find({std::string{record.topic}, record.partition});
      if (found == open.end()) continue;
      found->second->lag_seconds = std::max<int64_t>(0, (now - record.timestamp_ms) / 1000);
      if (!reader.pause({found->first})) return;
      open.erase(found);
    }
    std::erase_if(open, [&](const auto& entry) {
      const auto reached = reader.position(entry.first);
      entry.second->nothing_readable = reached && *reached >= entry.second->log_end;
      if (entry.second->nothing_readable) entry.second->lag_seconds = 0;
      return entry.second->nothing_readable;
    });
  }
}

json or_null(const std::optional<int64_t>& number) { return number ? json(*number) : json(nullptr); }
std::string or_unknown(const std::optional<int64_t>& number) {
  return number ? std::to_string(*number) : "?";
}

json as_json(const client::group_description& group, const std::vector<progress>& offsets) {
  json places = json::array();
  for (auto& each : offsets)
    places.push_back({{"topic", each.offset.at.topic},
                      {"partition", each.offset.at.partition},
                      {"committed", each.offset.committed},
                      {"logEnd", or_null(each.log_end)},
                      {"lag", or_null(each.lag())},
                      {"lagSeconds", or_null(each.lag_seconds)}});
  return {{"id", group.group.id},
          {"state", group.group.state},
          {"epoch", group.epoch},
          {"members", members_as_json(group)},
          {"offsets", places}};
}

std::string as_text(const client::group_description& group, const std::vector<progress>& offsets) {
  std::string out = "id     " + group.group.id + "\nstate  " + group.group.state + "\nepoch  "
                    + std::to_string(group.epoch) + "\n";
  std::map<client::topic_partition, std::string> owners;
  for (auto& member : group.members)
    for (auto& part : member.assignment)
      owners[part] = member.id;
  if (!group.members.empty()) {
    table members{{"member", "client", "host", ">partitions"}};
    for (auto& member : group.members)
      members.row({member.id, member.client_id, member.host, std::to_string(member.assignment.size())});
    out += "\n" + members.text();
  }
  if (offsets.empty()) return out;
  table places{{"topic", ">partition", ">committed", ">end", ">lag", ">seconds", "member"}};
  for (auto& each : offsets)
    places.row({each.offset.at.topic, std::to_string(each.offset.at.partition),
                each.offset.committed < 0 ? "-" : std::to_string(each.offset.committed),
                or_unknown(each.log_end), or_unknown(each.lag()), or_unknown(each.lag_seconds),
                owners[each.offset.at]});
  return out + "\n" + places.text();
}

client::result<std::string> look(console& term, const client::cluster& cluster, const group_options& o) {
  auto group = client::admin{cluster}.describe_group(o.id);
  if (!group) return group.error();
  auto reader = client::consumer::create(cluster);
  if (!reader) return reader.error();
  std::vector<progress> offsets;
  std::vector<client::topic_partition> places;
  for (auto& offset : with_all_partitions(term, cluster, group->offsets)) {
    offsets.push_back({offset, {}, 0, {}});
    places.push_back(offset.at);
  }
  auto logs = reader->offsets_of(places);
  for (size_t i = 0; i < places.size(); ++i) {
    // A partition that does not answer does not hide the others.
    auto log = logs ? client::result<client::offset_range>{(*logs)[i]} : reader->offsets(places[i]);
    if (log) {
      offsets[i].log_end = log->end;
      offsets[i].log_start = log->start;
    } else {
      term.warn(client::to_string(places[i]) + ": " + log.error().message);
    }
  }
  std::erase_if(offsets, [](auto& each) { return each.offset.committed < 0 && each.lag() == 0; });
  look_up_ages(*reader, offsets);
  return o.as_json ? print(as_json(*group, offsets)) + "\n" : as_text(*group, offsets);
}

} // namespace

int describe_group(console& term, const group_options& o) {
  constexpr std::chrono::milliseconds between_looks{500};
  auto cluster = connect(o.connection, term);
  if (!cluster) return fail(term, cluster.error());
  std::optional<interrupts> signals;
  if (o.watch) signals.emplace();
  for (std::string shown;;) {
    auto now = look(term, *cluster, o);
    if (!now) return fail(term, now.error());
    if (*now != shown) {
      if (!shown.empty() && !o.as_json) term.line("");
      term.write(*now);
      shown = *now;
      if (!term.flush()) return exit_ok;
    }
    if (!o.watch || !signals->wait_for(between_looks) || term.reader_gone()) return exit_ok;
  }
}

} // namespace pessoa::cli
