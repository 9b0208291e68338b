#include "protocol/group/stored_groups.hpp"

#include "protocol/group/consumer_group.hpp"
#include "schema/cut_offsets.hpp"
#include "schema/mirror_report.hpp"
#include "schema/ownership_offsets.hpp"

namespace pessoa::protocol {

namespace {

using kind = group_record_kind;

// Decodes the records whose keys begin with `prefix`, except those that `skip` selects.
template <class Visit, class Skip>
result<void> scan(table_view& table, const std::string& prefix, Visit visit, Skip skip) {
  result<void> decoded;
  PESSOA_CHECK(table.scan(prefix, {}, [&](std::string_view key, std::string_view value) {
    if (skip(key)) return true;
    auto record = decode_group_record(as_bytes(key), as_bytes(value));
    if (record)
      visit(std::move(*record));
    else
      decoded = record.error();
    return decoded.ok();
  }));
  return decoded;
}

bool skip_none(std::string_view) { return false; }

result<void> collect(table_view& table, const std::string& prefix, std::vector<group_record>& into) {
  return scan(
      table, prefix, [&](group_record record) { into.push_back(std::move(record)); }, skip_none);
}

// Without its members.
result<void> collect_group(table_view& table, const std::string& name, std::vector<group_record>& into) {
  PESSOA_CHECK(collect(table, group_key_prefix(kind::group, name), into));
  PESSOA_CHECK(collect(table, group_key_prefix(kind::noted_topic, name), into));
  return collect(table, group_key_prefix(kind::offset, name), into);
}

// A coordinator must not serve from records of which it knows only a part.
result<void> refuse_unknown_kinds(table_view& table) {
  result<void> decoded;
  PESSOA_CHECK(table.scan({}, group_key_prefix(kind::first_unknown), [&](auto key, auto value) {
    decoded = decode_group_record(as_bytes(key), as_bytes(value)).error();
    return false;
  }));
  return decoded;
}

result<void> summarize(table_view& table, stored_groups& out) {
  auto add_group = [&](const group_record& record) {
    auto& name = std::get<group_changed>(record).group;
    consumer_group group{name, 0};
    group.apply(record);
    out.summaries[name] = {group.listed(), group.emptied()};
  };
  PESSOA_CHECK(scan(table, group_key_prefix(kind::group), add_group, skip_none));

  auto& survey = out.query.survey;
  const auto offsets_only = consumer_group{{}, 0}.listed();
  group_summary* current = nullptr; // the offsets of a group are adjacent
  std::string current_prefix;
  auto add_offset = [&](const group_record& record) {
    auto& offset = std::get<offset_committed>(record);
    if (current == nullptr || current->listed.id != offset.group) {
      current = &out.summaries.try_emplace(offset.group, group_summary{offsets_only}).first->second;
      current->listed.id = offset.group;
      current->oldest_commit = offset.at;
      current_prefix = group_key_prefix(kind::offset, offset.group);
    }
    if (!survey) return;
    current->oldest_commit = std::min(current->oldest_commit, offset.at);
    current->has_surveyed_topic = current->has_surveyed_topic || survey->contains(offset.partition.topic);
    out.topics.insert(offset.partition.topic);
  };
  auto is_listed = [&](std::string_view key) {
    return !survey && current != nullptr && key.starts_with(current_prefix);
  };
  return scan(table, group_key_prefix(kind::offset), add_offset, is_listed);
}

result<offsets_listed> read_offsets_page(table_view& table, const std::string& from) {
  constexpr size_t page_bytes = 1U << 20U, entry_bytes = 96;
  offsets_listed out;
  size_t bytes = 0;
  result<void> decoded;
  PESSOA_CHECK(
      table.scan(group_key_prefix(kind::offset), from, [&](std::string_view key, std::string_view value) {
        if (bytes >= page_bytes) {
          out.next = key;
          return false;
        }
        auto record = decode_group_record(as_bytes(key), as_bytes(value));
        if (!record) {
          decoded = record.error();
          return false;
        }
        auto& stored = std::get<offset_committed>(*record);
        if (is_cut_note(stored.metadata)) return true; // a copy of the tables begins without cuts
        bytes += entry_bytes + stored.group.size() + stored.metadata.size();
        out.offsets.push_back(
            {std::move(stored.group), stored.partition, stored.next, std::move(stored.metadata)});
        return true;
      }));
  PESSOA_CHECK(decoded);
  return out;
}

result<floors_by_partition> read_floors(table_view& table, const floors_query& query) {
  floors_by_partition out;
  const auto add = [&](const auto& stored) {
    if (stored.next < offset{0} || !query.partitions.contains(stored.partition)) return;
    if (const auto note = cut_note::decode(stored.metadata)) {
      // Like a queue's oldest job, a cut keeps all records behind it from compaction.
      if (note->is != cut_note::standing::at_cut
          && stored.group == query.cut_groups.at(stored.partition.topic))
        out[stored.partition].add({stored.next, stored.group, true});
      return;
    }
    if (is_mirror_group(stored.group)
        || proves_only_ownership(stored.group, query.topic_names.at(stored.partition.topic)))
      return;
    out[stored.partition].add({stored.next, stored.group});
  };
  const auto add_pending = [&](const group_record& record) { add(std::get<offset_pending>(record)); };
  const auto add_committed = [&](const group_record& record) { add(std::get<offset_committed>(record)); };
  PESSOA_CHECK(scan(table, group_key_prefix(kind::pending_offset), add_pending, skip_none));
  PESSOA_CHECK(scan(table, group_key_prefix(kind::offset), add_committed, skip_none));
  return out;
}

} // namespace

result<std::vector<group_record>> read_active_groups(table_view& table) {
  PESSOA_CHECK(refuse_unknown_kinds(table));
  std::vector<group_record> out;
  for (auto each : {kind::generations, kind::member, kind::reconciled_member, kind::pending_offset,
                    kind::last_marker, kind::queue, kind::queue_progress})
    PESSOA_CHECK(collect(table, group_key_prefix(each), out));
  std::set<std::string> names;
  for (auto& record : out) {
    if (auto* member = std::get_if<group_member_changed>(&record)) names.insert(member->group);
    if (auto* member = std::get_if<reconciled_member_changed>(&record)) names.insert(member->group);
    if (auto* pending = std::get_if<offset_pending>(&record)) names.insert(pending->group);
  }
  for (auto& name : names)
    PESSOA_CHECK(collect_group(table, name, out));
  return out;
}

result<stored_groups> read_groups(table_view& table, groups_query query) {
  stored_groups out;
  out.query = std::move(query);
  for (auto& name : out.query.names)
    PESSOA_CHECK(collect_group(table, name, out.records.emplace_back()));
  if (out.query.list || out.query.survey) PESSOA_CHECK(summarize(table, out));
  if (out.query.page) {
    PESSOA_TRY(out.page, read_offsets_page(table, out.query.page->second.from));
  }
  if (out.query.floors) {
    PESSOA_TRY(out.floors, read_floors(table, *out.query.floors));
  }
  return out;
}

} // namespace pessoa::protocol
