#include "services/connect/select/topic_selection.hpp"

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/data_error.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

std::optional<std::string> text_of_result(const sql::plan& of, const sql::row& in) {
  const auto result = sql::as_spelt(of.columns.front().value.evaluate(in));
  return sql::is_null(result) ? std::nullopt : std::optional{sql::to_text(result)};
}

std::string object_of_result(const sql::plan& of, const sql::row& in) {
  auto result = sql::make_result(of, in);
  const auto star = std::ranges::find(of.columns, true, &sql::output_column::is_star);
  if (star != of.columns.end() && of.columns.size() > 1)
    for (const auto& member : sql::name_columns(of, result))
      for (const auto& column : of.columns)
        if (!column.is_star && member.first == star->name + column.name)
          throw sql::data_error{"* has the field " + column.name + " too; " + remedy_for_clash};
  return sql::to_json_object(of, std::move(result));
}

// No JSON begins with a zero byte.
bool begins_with_schema_id(const client::received& record) {
  return record.value && record.value->size() > 4 && record.value->front() == '\0';
}

} // namespace

topic_selection::topic_selection(select_statement statement) { replace(std::move(statement)); }

void topic_selection::replace(select_statement statement) {
  readers_.clear();
  has_read_values_ = false;
  statement_ = std::move(statement);
  readers_.emplace_back(*statement_.values);
  if (statement_.key) readers_.emplace_back(*statement_.key);
}

std::optional<std::string> topic_selection::key_of(client::received record) {
  if (!statement_.key) return std::optional<std::string>{record.key};
  record.value = record.value.value_or("");
  auto& reader = readers_.back().applied;
  reader.read(record, row_);
  return text_of_result(*statement_.key, reader.alone(row_));
}

std::optional<key_and_value> topic_selection::deletion_of(const client::received& record) {
  if (!statement_.key_reads_only_key)
    throw sql::data_error{"it is a tombstone, so its new key cannot be computed; compute that from _key "
                          "alone, or leave tombstones out with FROM changes(topic)"};
  auto key = key_of(record);
  if (!key) return std::nullopt;
  return key_and_value{std::move(key), std::nullopt};
}

std::optional<key_and_value> topic_selection::select(const client::received& record, bool deletes_unmatched) {
  if (!record.value)
    return statement_.read_as == sql::source_syntax::reading::changes ? std::nullopt : deletion_of(record);
  const auto& plan = *statement_.values;
  auto& reader = readers_.front().applied;
  const bool is_read = reader.read(record, row_);
  has_read_values_ = true;
  if (!is_read || !sql::all_hold(plan.where, reader.alone(row_)))
    return deletes_unmatched ? deletion_of(record) : std::nullopt;
  key_and_value out;
  switch (statement_.form) {
  case select_statement::value_form::unchanged:
    out.value = *record.value;
    break;
  case select_statement::value_form::object:
    out.value = object_of_result(plan, reader.alone(row_));
    break;
  case select_statement::value_form::text:
    out.value = text_of_result(plan, reader.alone(row_));
    if (!out.value) throw sql::data_error{"its new _value is NULL; WHERE can leave such records out"};
  }
  out.key = key_of(record);
  return out;
}

result<std::optional<key_and_value>> topic_selection::apply(const client::received& record,
                                                            bool deletes_unmatched) {
  try {
    return select(record, deletes_unmatched);
  } catch (const sql::data_error& e) {
    if (begins_with_schema_id(record))
      return {ec::invalid_record,
              "select needs JSON, and its value begins with a schema id; set decode = true"};
    return {ec::invalid_record, std::string{"select fails: "} + e.what()};
  } catch (const sql::query_failure& e) {
    return {ec::invalid_record, "select fails: " + e.why.message};
  }
}

std::optional<key_and_value> topic_selection::deletion_of_bad(const client::received& record) {
  if (!record.value) return std::nullopt;
  auto tombstone = record;
  tombstone.value.reset();
  auto deletion = apply(tombstone, true);
  return deletion ? std::move(*deletion) : std::nullopt;
}

std::optional<sql::misspelling> topic_selection::find_misspelling(bool with_unknown) const {
  for (const auto& each : readers_)
    for (const auto& found : each.applied.misspellings(with_unknown))
      if (!each.ahead.has_found(found.slot)) return found;
  return std::nullopt;
}

void topic_selection::look_at(const client::received& record) {
  for (auto& each : readers_) {
    try {
      if (record.value) each.ahead.read_unchanged(record, row_);
    } catch (const sql::data_error&) {
      continue; // it is reported when it is applied
    }
  }
}

notes topic_selection::take_warnings() {
  if (!statement_.values->zone.take_notice()) return {};
  return {"a time without a zone is read as UTC; set time_zone to choose a zone"};
}

} // namespace pessoa::connect
