#include "services/connect/connectors/postgres/captured_tables.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/runtime/stored_state.hpp"
#include "services/connect/runtime/table_topics.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr const char* list_key = "tables";

std::string state_key(const std::string& topic) { return "table/" + topic; }

std::string stored_or_empty(const positions& committed, const std::string& key) {
  const auto found = committed.find(key);
  return found == committed.end() ? "" : found->second;
}

bool has_line(const std::string& lines, const std::string& line) {
  return ('\n' + lines + '\n').find('\n' + line + '\n') != std::string::npos;
}

std::string snapshot_command(const std::string& connector, const captured_table& table) {
  return command_for("connect snapshot FILE", connector, "--table", table.given);
}

// The worker blocks before the sweep if the earlier keys have another form.
snapshot_need need_for_refill(std::string_view request) {
  if (request != earlier_rows_request)
    return {.cause = "its topic was created again", .all_rows = true, .lacks_history = true};
  return with_missed_changes({.cause = "its topic has earlier rows",
                              .all_rows = true,
                              .stale_keys = true,
                              .writes_equal_rows = true,
                              .lacks_history = true});
}

void describe(captured_table& table, const table_description& present) {
  const auto before = std::exchange(table.description, present);
  table.description.superseded_before = before.superseded_before;
  for (const auto& name : before.former_columns)
    table.note_column(name);
  for (const auto& column : before.columns)
    table.note_column(column.name);
}

std::set<std::string> not_null_names(const std::vector<column_facts>& columns) {
  std::set<std::string> out;
  for (const auto& column : columns)
    if (column.is_not_null) out.insert(column.name);
  return out;
}

// A column that becomes NOT NULL, or takes the name of another, is still null or absent in the topic's older records.
// Requires: the table has its former shape.
void follow_columns(captured_table& table, const table_facts& facts) {
  const auto not_null = not_null_names(facts.columns);
  const auto loosened = std::erase_if(table.never_null, [&](const std::string& name) {
    const auto *before = table.shape.find_column(name), *now = facts.shape.find_column(name);
    return !not_null.contains(name) || before == nullptr || now == nullptr || before->number != now->number;
  });
  table.is_unsaved = table.is_unsaved || loosened > 0;
  table.is_undescribed = table.is_undescribed || loosened > 0 || table.columns != facts.columns
                         || table.shape.key != facts.shape.key;
  if (!table.is_undescribed) return;
  table.columns = facts.columns;
  table.enum_labels.clear();
  for (const auto& column : table.columns)
    if (column.is_enum) table.enum_labels[column.name] = {column.labels.begin(), column.labels.end()};
}

void refill(captured_table& table, std::string_view request) {
  table.add_need(need_for_refill(request));
  table.has_lists = table.has_lists || request != earlier_rows_request;
  table.never_null =
      request == earlier_rows_request ? std::set<std::string>{} : not_null_names(table.columns);
}

} // namespace

void captured_table::add_need(const snapshot_need& more) {
  if (!more) return;
  need.add(more);
  ++need_version;
  is_unsaved = true;
}

void captured_table::set_need(snapshot_need left) {
  need = std::move(left);
  is_unsaved = true;
}

bool captured_table::lacks_label(const std::string& column, std::string_view label) const {
  const auto labels = enum_labels.find(column);
  return labels != enum_labels.end() && !labels->second.contains(label);
}

void captured_table::note_column(const std::string& name) {
  if (std::ranges::count(description.columns, name, &table_description::column::name) == 0)
    is_unsaved = description.former_columns.insert(name).second || is_unsaved;
}

std::string truncate_remedy(const std::string& connector, const captured_table& table) {
  return joined(
      "to delete them from the topic, run ", snapshot_command(connector, table),
      R"(, or restart the worker with truncate = "snapshot"; to keep them, with truncate = "skip")");
}

// -- loading ---

result<captured_tables> captured_tables::load(std::string connector, const catalogue& seen,
                                              const positions& committed, bool has_history) {
  captured_tables out;
  out.connector_ = std::move(connector);
  out.has_history_ = has_history;
  out.saved_ = committed;
  std::set<std::string> lines;
  for (const auto& facts : seen.tables) {
    if (!facts.is_table) continue;
    PESSOA_CHECK(out.load_table(facts, committed));
    out.tables_.back().has_raw_text = seen.has_raw_text;
    out.tables_.back().connector = out.connector_;
    lines.insert(facts.quoted_name() + ' ' + facts.topic);
  }
  out.unsaved_[list_key] = program::join(lines, "\n");
  out.take_requests(committed);
  return out;
}

result<void> captured_tables::load_table(const table_facts& facts, const positions& committed) {
  auto& table =
      tables_.emplace_back(captured_table{{facts.shape}, facts.given, facts.topic, facts.description});
  table.spelled_key = facts.spelled_key;
  table.columns = facts.columns;
  table.never_null = not_null_names(facts.columns);
  if (!has_history_) return {};
  const auto list = stored_or_empty(committed, list_key);
  const bool is_followed = (list + '\n').find(' ' + facts.topic + '\n') != std::string::npos;
  if (is_followed) followed_topics_.insert(facts.topic);
  const auto stored = committed.find(state_key(facts.topic));
  if (stored == committed.end()) {
    if (is_followed) table.never_null.clear();
    table.has_lists = !is_followed;
    if (has_line(list, facts.quoted_name() + ' ' + facts.topic))
      adopted_[state_key(facts.topic)] = table.encode();
    else
      table.add_need(with_missed_changes({"it is new to the connector", true, is_followed}));
    return {};
  }
  auto state = table_state::decode(stored->second);
  if (!state)
    return blocked("the connector's position for topic " + facts.topic + " is damaged",
                   "start over with pessoa connect reset");
  static_cast<table_state&>(table) = std::move(*state);
  if (auto former =
          table_description::decode(stored_or_empty(committed, table_description::position_key(facts.topic))))
    table.description = std::move(*former);
  if (!is_followed) table.add_need(with_missed_changes({"it was not captured for a time", true, true}));
  return {};
}

void captured_tables::take_requests(const positions& committed) {
  for (const auto& [key, names] : committed) {
    if (!key.starts_with(request_prefix)) continue;
    unsaved_[key] = std::nullopt;
    for (auto& table : tables_)
      if (key.starts_with(refill_prefix)) {
        if (key.substr(refill_prefix.size()) == table.topic) refill(table, names);
      } else if (key.starts_with(loss_prefix)) {
        if (key.substr(loss_prefix.size()) == table.topic)
          table.add_need(with_missed_changes({"its topic has lost records", true, true}));
      } else if (names.empty() || has_line(names, table.given))
        table.add_need({.cause = "it was requested",
                        .all_rows = true,
                        .stale_keys = true,
                        .is_requested = true,
                        .writes_equal_rows = key.starts_with(all_rows_prefix)});
  }
}

// -- following the catalogue ---

std::vector<error> captured_tables::update(const catalogue& seen) {
  std::vector<error> problems;
  for (const auto& facts : seen.tables) {
    if (!facts.is_table || !facts.has_plain_key) continue;
    const auto table = std::ranges::find(tables_, facts.given, &captured_table::given);
    if (table == tables_.end() || table->topic != facts.topic) {
      problems.push_back(unavailable(pessoa::quoted(facts.given) + " now names " + facts.quoted_name()));
      continue;
    }
    if (!facts.shape.has_key_of(table->shape) && !table->need.is_requested) {
      problems.push_back(blocked(joined("the primary key of ", facts.quoted_name(),
                                        " has changed, so the keys in topic ", facts.topic, " no longer fit"),
                                 joined("undo that, or run ", snapshot_command(connector_, *table),
                                        "; if sinks or continuous queries read the topic, first delete it, "
                                        "empty the copies, and start the queries over")));
      continue;
    }
    if (!facts.shape.has_key_of(table->shape))
      table->add_need({.cause = "its keys have changed", .writes_equal_rows = true, .lacks_history = true});
    table->money_format = facts.money_format;
    const bool is_unsaved = table->is_unsaved || table->shape != facts.shape;
    const auto described = table->description;
    describe(*table, facts.description);
    table->is_unsaved = is_unsaved || table->description != described;
    // A copy of the table still has the values of the earlier column.
    for (const auto& column : facts.description.columns)
      if (described.former_columns.contains(column.name))
        table->add_need(changed_columns("a column has the name of an earlier one"));
    follow_columns(*table, facts);
    table->add_need(compare_shapes(table->shape, facts.shape));
    table->shape = facts.shape;
  }
  return problems;
}

void captured_tables::save(position_changes& into, bool with_descriptions) {
  for (auto& table : tables_) {
    if (!std::exchange(table.is_unsaved, false)) continue;
    unsaved_[state_key(table.topic)] = table.encode();
    unsaved_[table_description::position_key(table.topic)] =
        with_descriptions ? std::optional{table.description.encode()} : std::nullopt;
  }
  for (auto& [key, value] : std::exchange(unsaved_, {}))
    if (value ? std::exchange(saved_[key], *value) != *value : saved_.erase(key) > 0)
      into[key] = std::move(value);
}

capture_history captured_tables::history() const {
  return {connector_, followed_topics_, has_history_ && !all_requested()};
}

bool captured_tables::all_requested() const {
  return !tables_.empty()
         && std::ranges::all_of(tables_, [](const captured_table& table) { return table.need.is_requested; });
}

std::vector<error> captured_tables::removed_rows() const {
  std::vector<error> out;
  for (const auto& table : tables_)
    if (const auto count = table.need.missing_keys; count > 0)
      out.push_back(blocked(joined("topic ", table.topic, " has ", count, count == 1 ? " row" : " rows",
                                   " that ", table.quoted_name(), " no longer has: ", table.need.cause),
                            truncate_remedy(connector_, table)));
  return out;
}

std::vector<error> captured_tables::lacking_values(const capture_findings& found) const {
  std::vector<error> out;
  for (const auto& table : tables_)
    if (const auto problem = found.identity_problems.find(table.topic);
        table.need.lacks_values && problem != found.identity_problems.end())
      out.push_back(blocked("an update of " + table.quoted_name() + " was logged without its large values",
                            problem->second.hint));
  return out;
}

} // namespace pessoa::connect
