#include "services/connect/connectors/postgres/described_plan.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/utf8.hpp"
#include "services/connect/connectors/postgres/column_types.hpp"
#include "services/formats/json_members.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::connect {

namespace {

using unique_key = target_table::unique_key;

constexpr int first_version_with_null_keys = 150'000;
// PostgreSQL allows 1,600 columns. Stray fields must leave room for described ones.
constexpr size_t columns_with_strays_max = 500;

std::vector<std::string> names_in(const target_table& table, const std::vector<size_t>& fields) {
  std::vector<std::string> out;
  out.reserve(fields.size());
  for (const auto field : fields)
    out.push_back(table.columns[field].name);
  return out;
}

// A primary key that the database fills, as with a serial column, does no harm beside the topic's key.
bool is_surrogate(const target_table& table, const unique_key& key, const row_layout& layout) {
  return key.is_primary && std::ranges::all_of(key.columns, [&](size_t field) {
           return table.columns[field].has_default && layout.find(table.columns[field].name) == nullptr;
         });
}

// Null if the table has no key with exactly the described columns. One that takes NULL is preferred.
const unique_key* find_described_key(const target_table& table, const row_layout& layout) {
  const unique_key* found = nullptr;
  for (const auto& each : table.unique_keys)
    if (std::ranges::is_permutation(names_in(table, each.columns), layout.key_columns())
        && (found == nullptr || (each.has_one_null && !found->has_one_null)))
      found = &each;
  return found;
}

// Leaves room for the suffix within the 63 bytes of a name.
std::string unused_name(const target_table& table, std::string stem) {
  stem.resize(whole_characters(stem, 52).size());
  for (int number = 1;; ++number)
    if (auto name = joined(stem, "_old", number); table.column_named(name) == nullptr) return name;
}

class described_planner {
public:
  described_planner(const target_table& table, const described_topic& topic, const table_rules& rules)
      : table_(table), topic_(topic), layout_(topic.layout), rules_(rules),
        alter_("ALTER TABLE " + table.name),
        takes_null_(layout_.is_key_nullable() && table.server_version >= first_version_with_null_keys) {}

  table_plan plan() && {
    if (table_.exists())
      plan_existing_table();
    else
      plan_missing_table();
    if (layout_.is_key_nullable() && !takes_null_)
      plan_.warnings.push_back(
          joined("the key of topic ", topic_.name,
                 " can have NULL, which is a bad record, since no key of a table takes it "
                 "before PostgreSQL 15; upgrade the server, or avoid NULL with coalesce() in the query"));
    const auto& found = misfits_.report;
    plan_.report.problems.append_range(found.problems);
    plan_.report.statements.append_range(found.statements);
    return std::move(plan_);
  }

private:
  void empty_table_first() {
    auto& statements = misfits_.report.statements;
    if (const auto truncate = "TRUNCATE " + table_.name; std::ranges::count(statements, truncate) == 0)
      statements.insert(statements.begin(), truncate);
  }
  [[nodiscard]] std::string refill_after_statements() const {
    return "the statements empty the table, so " + topic_.refill;
  }

  // -- columns ---

  // Only a sink with `create` can keep the labels of an enum up to date.
  std::string plan_type(const row_layout::column& column, std::vector<table_change>& changes) const {
    if (!rules_.creates || column.labels.empty()) return column.type;
    return plan_enum(table_, column, nullptr, topic_.enums, changes);
  }

  // A copy needs no mark: its source tells which columns are gone, and one that is renamed aside must keep its values.
  [[nodiscard]] std::vector<std::string> mark_as_own(const std::string& column) const {
    if (layout_.copied_origin) return {};
    return {joined("COMMENT ON COLUMN ", table_.name, '.', quote_identifier(column), " IS ",
                   quote_literal(own_column_comment))};
  }

  [[nodiscard]] table_change add_column(const std::string& name, const std::string& type) const {
    return {joined(alter_, " ADD COLUMN IF NOT EXISTS ", quote_identifier(name), ' ', type),
            {},
            mark_as_own(name)};
  }

  [[nodiscard]] std::string retype(const std::string& column, const std::string& type) const {
    const auto name = quote_identifier(column);
    return joined(alter_, " ALTER COLUMN ", name, " TYPE ", type, " USING ", name, "::text::", type);
  }

  [[nodiscard]] bool is_in_key(const std::string& column) const {
    return layout_.key && std::ranges::count(*layout_.key, column, &types::key_member::column) > 0;
  }

  void change_type(const target_table::column& found, const std::string& type) {
    if (!found.views.empty())
      plan_.report.problems.push_back(view_prevents_type(table_, found, type));
    else
      plan_.changes.push_back({retype(found.name, type)});
  }

  // PostgreSQL spells a time, for one, otherwise than a record does, so no record would find its converted row.
  void refuse_respelt_key(const target_table::column& found, const std::string& type) {
    misfits_.report.problems.push_back(
        blocked(joined("the key's column ", quote_identifier(found.name), " of ", table_.name, " has type ",
                       found.type, ", which does not fit topic ", topic_.name, " any more"),
                refill_after_statements()));
    empty_table_first();
    misfits_.report.statements.push_back(retype(found.name, type));
  }

  // A query that starts before the source of its input knows no types at first. A conversion of stored values can fail or
  // round, so it is left to a person.
  void give_known_type(const target_table::column& found, const row_layout::column& wanted) {
    if (!found.is_own || wanted.type.starts_with("json") || !wanted.has_known_type) return;
    const auto name = quote_identifier(found.name);
    const auto conversion = [&](const std::string& type) {
      return joined(alter_, " ALTER COLUMN ", name, " TYPE ", type, " USING (", name, " #>> '{}')::", type);
    };
    if (topic_.has_empty_table && found.views.empty()) {
      const auto type = plan_type(wanted, plan_.changes);
      plan_.changes.push_back({conversion(type)});
    } else if (!wanted.type.ends_with("[]") && wanted.type != "bytea") {
      plan_.warnings.push_back(joined("column ", name, " of ", table_.name,
                                      " holds JSON, because it was created before topic ", topic_.name,
                                      " had a type for it; to convert it, run: ", conversion(wanted.type)));
    }
  }

  // Any writer of the topic can change the description, so no change may lose a stored value.
  void widen_column(const target_table::column& found, const row_layout::column& wanted) {
    const auto* own = enum_of(topic_.enums, found);
    if (own != nullptr && !wanted.labels.empty()) {
      const auto type = plan_enum(table_, wanted, own, topic_.enums, plan_.changes);
      if (type != own->name)
        change_type(found, type);
      else
        add_stray_labels(*own, wanted);
    } else if (own != nullptr) {
      change_type(found, "text");
    } else if (found.type == "json" || found.type == "jsonb") {
      give_known_type(found, wanted);
    } else if (const auto type = common_type(found.type, wanted.type);
               type != found.type && (wanted.has_known_type || found.is_own) && !found.is_generated) {
      if (type.starts_with("text") && is_in_key(found.name) && !topic_.refill.empty())
        refuse_respelt_key(found, type);
      else
        change_type(found, type);
    }
  }

  void match_copied_column(const target_table::column& found, const row_layout::column& wanted) {
    const table_description::column original{wanted.name, wanted.type, wanted.fallback};
    if (found.is_generated || found.type == wanted.type || found.type == wanted.fallback) return;
    if (rules_.creates ? is_wide_enough(found, original)
                       : rules_.allows_rounding || keeps_values(found, original))
      return;
    if (!found.views.empty()) plan_.report.problems.push_back(view_prevents_type(table_, found, wanted.type));
    const auto name = quote_identifier(wanted.name);
    table_change cast{
        joined(alter_, " ALTER COLUMN ", name, " TYPE ", wanted.type, " USING ", name, "::", wanted.type)};
    if (!rules_.creates)
      return plan_.require(joined("column ", name, " of ", table_.name, " has type ", found.type,
                                  ", which can change the source's values of type ", wanted.type),
                           {cast.statement});
    if (!std::ranges::contains(table_.key, table_.index_of.at(wanted.name)))
      cast.otherwise = {
          joined(alter_, " RENAME COLUMN ", name, " TO ", quote_identifier(unused_name(table_, wanted.name))),
          add_column(wanted.name, wanted.type).statement};
    plan_.changes.push_back(std::move(cast));
  }

  void add_stray_labels(const own_enum& to, const row_layout::column& column) {
    const auto strays = topic_.strays.labels.find(column.name);
    if (strays == topic_.strays.labels.end() || to.labels.size() + strays->second.size() > enum_labels_max)
      return;
    for (const auto& label : strays->second)
      if (std::ranges::count(to.labels, label) == 0) plan_.changes.push_back(add_label(to, label));
  }

  void plan_column(const row_layout::column& wanted) {
    if (const auto* found = table_.column_named(wanted.name)) {
      if (layout_.copied_origin)
        match_copied_column(*found, wanted);
      else if (rules_.creates)
        widen_column(*found, wanted);
    } else if (rules_.creates) {
      const auto type = plan_type(wanted, plan_.changes);
      plan_.changes.push_back(add_column(wanted.name, type));
    } else if (wanted.is_in_values) {
      misfits_.require(joined(table_.name, " has no column ", quote_identifier(wanted.name), ", which topic ",
                              topic_.name, " has"),
                       {add_column(wanted.name, wanted.type).statement});
    }
  }

  void plan_stray_fields() {
    auto count = table_.columns.size();
    for (const auto& name : topic_.strays.fields)
      if (table_.column_named(name) == nullptr && layout_.find(name) == nullptr
          && ++count <= columns_with_strays_max)
        plan_.changes.push_back(add_column(name, "json"));
  }

  [[nodiscard]] std::string allow_null(const target_table::column& column) const {
    const auto name = quote_identifier(column.name);
    return joined(
        alter_, " ALTER COLUMN ", name, " DROP NOT NULL",
        column.type == column.base_type ? "" : joined(", ALTER COLUMN ", name, " TYPE ", column.base_type));
  }

  // After plan_key(), which may drop a primary key that has such a column.
  void plan_required_columns() {
    for (const auto& column : table_.columns)
      if (column.is_required && !table_.has_triggers && !layout_.is_open
          && layout_.find(column.name) == nullptr)
        misfits_.require(joined("column ", quote_identifier(column.name), " of ", table_.name,
                                " is NOT NULL without a default, and topic ", topic_.name, " lacks it"),
                         {allow_null(column)});
  }

  // -- the key ---

  [[nodiscard]] std::string key_constraint() const {
    return (takes_null_ ? "UNIQUE NULLS NOT DISTINCT " : "PRIMARY KEY ") + column_list(layout_.key_columns());
  }
  [[nodiscard]] std::string single_row_index() const {
    return joined("CREATE UNIQUE INDEX ON ", table_.name, " ((true))");
  }

  void add_key_column(const row_layout::column& wanted) {
    std::vector<table_change> changes;
    const auto type = plan_type(wanted, changes);
    changes.push_back(add_column(wanted.name, type));
    for (const auto& each : changes)
      misfits_.report.statements.push_back(each.statement);
  }

  // Drops the keys of the kinds that a sink creates, and adds the described one.
  void replace_key() {
    auto& statements = misfits_.report.statements;
    bool has_primary_key = false;
    for (const auto& key : table_.unique_keys)
      if (is_surrogate(table_, key, layout_))
        has_primary_key = true;
      else if (key.is_primary || key.has_one_null || key.columns.empty())
        statements.push_back(key.is_constraint ? joined(alter_, " DROP CONSTRAINT ", key.name)
                                               : joined("DROP INDEX ", table_.schema, '.', key.name));
    for (const auto& name : layout_.key_columns()) {
      const auto& wanted = *layout_.find(name);
      const auto* found = table_.column_named(name);
      if (found == nullptr && (rules_.creates || !wanted.is_in_values)) add_key_column(wanted);
      if (found != nullptr && found->type == "json") statements.push_back(retype(name, "jsonb"));
      if (found != nullptr && found->is_not_null && wanted.is_nullable && takes_null_)
        statements.push_back(allow_null(*found));
    }
    statements.push_back(layout_.key->empty() ? single_row_index()
                         : has_primary_key && !takes_null_
                             ? joined(alter_, " ADD UNIQUE ", column_list(layout_.key_columns()))
                             : joined(alter_, " ADD ", key_constraint()));
    if (!table_.may_change && !table_.has_key()) statements.push_back(grant_changes(table_));
  }

  [[nodiscard]] std::string present_key() const {
    if (table_.has_key()) return "has the primary key " + column_list(names_in(table_, table_.key));
    if (table_.unique_keys.empty()) return "has no key";
    return "has no such key";
  }

  [[nodiscard]] std::string advice_for_other_key() const {
    if (topic_.shares_table) return "give each topic a table of its own: put {topic} into table";
    if (topic_.refill.empty()) return "";
    if (table_.unique_keys.empty()) return refill_after_statements();
    return joined("if the topic still has records with a former key, first ", advise_new_topic(topic_.name),
                  "; ", refill_after_statements());
  }

  // The rows may be several versions of one, or lack a column of the new key. So they are written again.
  void plan_other_key() {
    const auto wanted =
        layout_.key->empty() ? "has only one row" : "has the key " + column_list(layout_.key_columns());
    misfits_.report.problems.push_back(blocked(
        joined("topic ", topic_.name, ' ', wanted, ", but ", table_.name, ' ', present_key(),
               ", so it can keep a row that the topic has replaced or deleted",
               table_.unique_keys.empty() ? joined(
                   " (if it is to keep every version, only set select = '*, NULL AS _key FROM changes(\"",
                   topic_.name, "\")')")
                                          : ""),
        advice_for_other_key()));
    if (topic_.shares_table) return; // under this topic's key, the rows of different topics would meet
    empty_table_first();
    replace_key();
  }

  // The user's own table may do without, since a NULL in the key is then a bad record.
  void plan_nullable_key(const std::string& column) {
    auto others = misfits_;
    misfits_.require(joined("the key of topic ", topic_.name, " can have NULL in ", quote_identifier(column),
                            ", which the key of ", table_.name, " does not take"),
                     {});
    replace_key();
    if (rules_.creates || !others.report.problems.empty()) return;
    const auto why = as_one_error(std::exchange(misfits_, std::move(others)).report);
    plan_.warnings.push_back(why.message + "; " + why.hint);
  }

  void plan_copied_key() {
    const auto key = names_in(table_, table_.key),
               original = layout_.key ? layout_.key_columns() : std::vector<std::string>{};
    if (std::ranges::is_permutation(key, original)) return;
    if (!key.empty())
      return misfits_.report.problems.push_back(
          blocked(joined("the primary key of ", table_.name, " is ", column_list(key),
                         ", and the source's is ", column_list(original)),
                  "give the table the source's primary key"));
    misfits_.require(joined(table_.name, " has no primary key, and the source's is ", column_list(original)),
                     {joined(alter_, " ADD ", key_constraint())});
    if (!table_.may_change) misfits_.report.statements.push_back(grant_changes(table_));
  }

  void plan_key() {
    if (layout_.copied_origin) return plan_copied_key();
    if (!layout_.key) {
      if (topic_.is_table && !table_.has_key()) refuse_unknown_key();
      return;
    }
    const auto* key = find_described_key(table_, layout_);
    if (key == nullptr) return plan_other_key();
    for (const auto field : key->columns)
      if (const auto& name = table_.columns[field].name;
          takes_null_ && layout_.find(name)->is_nullable && !table_.takes_null(*key, field))
        return plan_nullable_key(name);
  }

  void refuse_unknown_key() { misfits_.report.problems.push_back(collects_versions(table_, topic_.name)); }

  // -- the table ---

  void plan_missing_table() {
    std::vector<table_change> creation;
    std::vector<std::string> parts, comments;
    for (const auto& column : layout_.columns) {
      parts.push_back(joined(quote_identifier(column.name), ' ', plan_type(column, creation)));
      comments.append_range(mark_as_own(column.name));
    }
    if (layout_.key && !layout_.key->empty()) parts.push_back(key_constraint());
    creation.push_back({joined("CREATE TABLE ", table_.name, " (", program::join(parts, ", "), ')'),
                        {},
                        std::move(comments)});
    if (layout_.key && layout_.key->empty()) creation.push_back({single_row_index()});
    plan_ = plan_new_table(table_, creation, rules_);
    if (layout_.key || !topic_.is_table) return;
    refuse_unknown_key();
    if (!rules_.creates) return;
    for (const auto& change : creation)
      misfits_.report.statements.push_back(change.statement);
  }

  void plan_existing_table() {
    if (layout_.copied_origin && table_.shares_rows_with(*layout_.copied_origin))
      return plan_.report.problems.push_back(
          blocked(table_.name + " is the source's own table, whose rows the sink would overwrite",
                  "set url to another database, or table to another table"));
    plan_ = plan_table(table_, rules_);
    if (!table_.is_table) return;
    if (layout_.copied_origin && table_.constrains_across_rows)
      plan_.report.notes.push_back(
          table_.name
          + " has a foreign key, an exclusion constraint or a second unique index, which can block "
            "the sink: rows do not arrive in the order of the source's changes");
    for (const auto& column : layout_.columns)
      plan_column(column);
    plan_stray_fields();
    plan_key();
    plan_required_columns();
    if (!plan_.changes.empty() && !table_.may_alter)
      plan_.require(joined("the user may not alter ", table_.name,
                           ", whose columns differ from those of topic ", topic_.name),
                    {joined(alter_, " OWNER TO ", table_.user)});
  }

  const target_table& table_;
  const described_topic& topic_;
  const row_layout& layout_;
  const table_rules& rules_;
  std::string alter_;
  bool takes_null_; // the key that the table should have
  table_plan plan_;
  table_plan misfits_; // problems whose statements may begin by emptying the table
};

} // namespace

void stray_parts::add(std::string_view object, const row_layout& layout) {
  for (const auto& member : formats::json_members(object)) {
    const auto* column = layout.find(member.name);
    if (column == nullptr && is_usable_column_name(member.name)) fields.insert(member.name);
    if (column == nullptr || column->labels.empty() || member.text == "null") continue;
    if (auto label = formats::json_text(member.text);
        is_usable_name(label) && std::ranges::count(column->labels, label) == 0)
      labels[member.name].insert(std::move(label));
  }
}

void follow_described_key(target_table& table, const described_topic& topic) {
  if (const auto* key = topic.layout.key ? find_described_key(table, topic.layout) : nullptr)
    table.follow(*key);
}

table_plan plan_described_table(const target_table& table, const described_topic& topic,
                                const table_rules& rules) {
  return described_planner{table, topic, rules}.plan();
}

} // namespace pessoa::connect
