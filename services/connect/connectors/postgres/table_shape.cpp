#include "services/connect/connectors/postgres/table_shape.hpp"

#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace pessoa::connect {

using nlohmann::json;

// A table can have thousands of partitions, and its state must fit into a record.
void to_json(json& out, const table_shape::part& part) {
  out = json::array({part.id, part.file, part.attached_by});
}
void from_json(const json& in, table_shape::part& part) {
  in.at(0).get_to(part.id);
  in.at(1).get_to(part.file);
  in.at(2).get_to(part.attached_by);
}

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_shape::column, number, name, type, modifier, is_generated,
                                   fills_rows)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_shape, id, is_partitioned, columns, last_column, column_versions,
                                   key, key_constraint, parts, spelling, membership, is_listed)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(snapshot_need, cause, all_rows, stale_keys, removed_rows,
                                                lacks_values, is_requested, parts, missing_keys,
                                                writes_equal_rows, lacks_history, lacks_changes)

void to_json(json& out, const table_state& state) {
  out = {{"shape", state.shape},
         {"need", state.need},
         {"never_null", state.never_null},
         {"has_lists", state.has_lists}};
}
void from_json(const json& in, table_state& state) {
  in.at("shape").get_to(state.shape);
  in.at("need").get_to(state.need);
  if (in.contains("never_null")) in.at("never_null").get_to(state.never_null); // release 0.5 stored none
  state.has_lists = in.value("has_lists", false);
}

namespace {

constexpr uint32_t int8_type = 20, int2_type = 21, int4_type = 23, text_type = 25, varchar_type = 1043,
                   numeric_type = 1700;

bool is_integer(uint32_t type) { return type == int2_type || type == int4_type || type == int8_type; }
bool is_text(uint32_t type) { return type == text_type || type == varchar_type; }

template <class T>
std::optional<T> decode_as(const std::string& text) {
  try {
    return json_io::parse<json>(text).get<T>();
  } catch (const json::exception&) {
    return std::nullopt;
  }
}

// A wider text or number keeps its values, unless the table was rewritten for it.
bool shows_the_same(const table_shape::column& before, const table_shape::column& now) {
  if (before.number != now.number || before.name != now.name) return false;
  if (is_text(before.type) && is_text(now.type)) return true;
  return before.type == now.type && (before.modifier == now.modifier || now.type == numeric_type);
}

snapshot_need compare_columns(const table_shape& before, const table_shape& now) {
  const auto former = before.stored_columns(), present = now.stored_columns();
  for (size_t i = 0; i < former.size(); ++i)
    if (i >= present.size() || !shows_the_same(former[i], present[i]))
      return changed_columns("column \"" + former[i].name + "\" was changed or dropped");
  for (size_t i = former.size(); i < present.size(); ++i)
    if (present[i].fills_rows || present[i].number <= before.last_column)
      return changed_columns("column \"" + present[i].name + "\" was added with values");
  const auto added =
      std::ranges::count_if(now.columns, [&](const auto& each) { return each.number > before.last_column; });
  if (added != now.last_column - before.last_column) return {"a column was added and dropped", true};
  return {};
}

// TRUNCATE, VACUUM FULL and SET UNLOGGED all give a partition a new file. Only its rows tell them apart.
snapshot_need compare_partitions(const table_shape& before, const table_shape& now) {
  snapshot_need out;
  std::set<std::vector<uint32_t>> known_attachments;
  for (const auto& part : before.parts) {
    known_attachments.insert(part.attached_by);
    if (part.file != 0 && now.find_part(part.id) == nullptr)
      out.add({.cause = "a partition was detached or dropped", .removed_rows = true});
  }
  for (const auto& part : now.parts) {
    if (part.file == 0) continue;
    const auto* known = before.find_part(part.id);
    if (known != nullptr && known->attached_by != part.attached_by)
      out.add({.cause = "a partition was detached and attached", .removed_rows = true, .parts = {part.id}});
    if (known == nullptr && !known_attachments.contains(part.attached_by))
      out.add({.cause = "a partition was attached", .parts = {part.id}});
    // A table's first file has its id.
    if (part.file != (known != nullptr ? known->file : part.id))
      out.add({.cause = "a partition was truncated or rewritten", .removed_rows = true, .parts = {part.id}});
  }
  return out;
}

// The log has the TRUNCATE of a plain table, and VACUUM FULL keeps its rows.
bool was_rewritten(const table_shape& before, const table_shape& now) {
  return before.parts != now.parts && (before.column_versions != now.column_versions || !now.is_listed);
}

// Whether a change of columns accounts for the differences of the parts. One with a new file may also have been unlogged for a
// time, unless the publication names it.
bool is_only_migrated(const table_shape& before, const table_shape& now) {
  const auto is_same = [](const auto& a, const auto& b) {
    return shows_the_same(a, b) && a.modifier == b.modifier;
  };
  if (std::ranges::equal(before.stored_columns(), now.stored_columns(), is_same)) return false;
  return std::ranges::all_of(before.parts, [&now](const table_shape::part& part) {
    const auto* present = now.find_part(part.id);
    return present != nullptr && present->attached_by == part.attached_by
           && (present->file == part.file || (now.is_listed && !now.is_partitioned));
  });
}

bool has_user_type_in_key(const table_shape& shape) {
  constexpr uint32_t first_user_oid = 16384;
  return std::ranges::any_of(shape.columns, [&](const auto& each) {
    return each.type >= first_user_oid && std::ranges::count(shape.key, each.name) > 0;
  });
}

} // namespace

const table_shape::column* table_shape::find_column(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &column::name);
  return found == columns.end() ? nullptr : &*found;
}

const table_shape::part* table_shape::find_part(uint32_t part_id) const {
  const auto found = std::ranges::lower_bound(parts, part_id, {}, &part::id);
  return found == parts.end() || found->id != part_id ? nullptr : &*found;
}

std::vector<table_shape::column> table_shape::stored_columns() const {
  auto out = columns;
  std::erase_if(out, [](const column& each) { return each.is_generated; });
  return out;
}

bool table_shape::has_key_of(const table_shape& other) const {
  return key == other.key && std::ranges::all_of(key, [&](const std::string& name) {
           const auto *ours = find_column(name), *theirs = other.find_column(name);
           return ours != nullptr && theirs != nullptr
                  && ((is_integer(ours->type) && is_integer(theirs->type))
                      || (is_text(ours->type) && is_text(theirs->type))
                      || (ours->type == theirs->type && ours->modifier == theirs->modifier));
         });
}

std::optional<table_shape> table_shape::decode(const std::string& text) {
  return decode_as<table_shape>(text);
}

void snapshot_need::add(const snapshot_need& more) {
  if (!more) return;
  if (cause.find(more.cause) == std::string::npos) cause += (cause.empty() ? "" : ", and ") + more.cause;
  all_rows = all_rows || more.all_rows;
  stale_keys = stale_keys || more.stale_keys;
  removed_rows = removed_rows || more.removed_rows;
  lacks_values = lacks_values || more.lacks_values;
  is_requested = is_requested || more.is_requested;
  writes_equal_rows = writes_equal_rows || more.writes_equal_rows;
  lacks_history = lacks_history || more.lacks_history;
  lacks_changes = lacks_changes || more.lacks_changes;
  parts.insert(more.parts.begin(), more.parts.end());
  missing_keys = 0;
}

snapshot_need changed_columns(std::string cause, bool stale_keys) {
  return {.cause = std::move(cause), .all_rows = true, .stale_keys = stale_keys, .writes_equal_rows = true};
}

snapshot_need with_missed_changes(snapshot_need need) {
  need.lacks_changes = true;
  return need;
}

snapshot_need compare_shapes(const table_shape& before, const table_shape& now) {
  if (before.id != now.id)
    return with_missed_changes(changed_columns("another table has taken its name", true));
  auto out = compare_columns(before, now);
  if (now.is_partitioned) out.add(compare_partitions(before, now));
  if (!now.is_partitioned && was_rewritten(before, now)) out.add({"it was rewritten", true, true});
  out.lacks_changes = out && before.parts != now.parts && !is_only_migrated(before, now);
  if (before.membership != now.membership)
    out.add(with_missed_changes({"its publication has changed", true, true}));
  if (before.key_constraint != now.key_constraint) out.add({"its primary key was created again", true, true});
  for (const auto& [id, text] : before.spelling)
    if (const auto found = now.spelling.find(id); found != now.spelling.end() && found->second != text) {
      out.add(changed_columns("the type of a column was altered", true));
      out.lacks_history = has_user_type_in_key(now);
    }
  return out;
}

std::string table_state::encode() const {
  return json_io::print(json(*this), {.replaces_invalid_utf8 = true});
}

std::optional<table_state> table_state::decode(const std::string& text) {
  return decode_as<table_state>(text);
}

} // namespace pessoa::connect
