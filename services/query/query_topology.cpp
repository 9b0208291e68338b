#include "services/query/query_topology.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "services/query/part_decoder.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/planner/type_record.hpp"
#include "services/streams/core/column_tags.hpp"
#include "services/streams/core/statement_tag.hpp"
#include "services/streams/core/store.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <span>

namespace pessoa::query {

namespace {

constexpr std::string_view rules_label = "; rules ";

// The first number counts. Earlier workers take the first rules unless the text ends with the second, so it always does.
std::string rules_suffix(sql::rule_set rules) {
  if (rules == sql::rule_set::first) return {};
  const auto own = joined(rules_label, static_cast<int>(rules));
  return rules == sql::rule_set::second ? own : own + rules_suffix(sql::rule_set::second);
}

} // namespace

std::optional<sql::rule_set> recorded_rules(std::string_view recorded) {
  const auto at = recorded.find(rules_label);
  if (at == std::string_view::npos) return sql::rule_set::first;
  int number = 0;
  std::from_chars(recorded.data() + at + rules_label.size(), recorded.data() + recorded.size(), number);
  if (number < 1 || number > static_cast<int>(sql::rule_set::current)) return std::nullopt;
  return static_cast<sql::rule_set>(number);
}

query_topology::query_topology(const sql::plan& of, const std::string& application, followed_tables* tables,
                               stream_schemas& schemas)
    : plan_(of), tables_(tables), schemas_(schemas),
      mapper_(of, tables != nullptr ? tables->tables() : std::vector<const sql::row_table*>{}),
      app_(application) {
  readers_.emplace_back(of, 0, make_part_decoder(schemas.decoding));
  if (of.stream_join) readers_.emplace_back(of, 1, make_part_decoder(schemas.decoding));
}

std::string statement_checksum(std::string_view text) {
  bool is_quoted = false;
  std::string compact;
  for (const char c : text) {
    is_quoted = is_quoted != (c == '\'');
    if (is_quoted || (c != ';' && std::isspace(static_cast<unsigned char>(c)) == 0)) compact += c;
  }
  return std::to_string(crc32c(as_bytes(compact)));
}

void query_topology::record_statement(std::string_view text, sql::rule_set rules) {
  rules_ = rules;
  const auto types = sql::type_record::of(plan_);
  const auto digest = types.digest_of_state();
  app_.tag(streams::statement_tag,
           statement_checksum(text) + (digest.empty() ? "" : "; types " + digest) + rules_suffix(rules));
  if (rules >= sql::rule_set::third) app_.tag(streams::types_tag, types.encode());
}

void query_topology::tag_descriptions(const std::vector<client::topic_info>& sources,
                                      const std::string& target, const std::set<std::string>& read_columns) {
  for (const auto& each : sources)
    app_.tag(streams::source_tag + each.name, streams::description_version(each));
  app_.tag(streams::output_tag + target, types::encode_description(plan_.results));
  for (const auto& each : read_columns)
    app_.tag(streams::read_column_tag + each, {});
}

std::vector<std::string> query_topology::take_warnings(bool at_end) {
  auto out = tables_ != nullptr ? tables_->take_warnings() : std::vector<std::string>{};
  for (auto& reader : readers_)
    for (auto& each : reader.take_warnings(at_end))
      out.push_back(std::move(each));
  for (auto& each : mapper_.take_warnings(at_end))
    out.push_back(std::move(each));
  return out;
}

std::string query_topology::value_of(sql::values result) const {
  return schemas_.encoded_value(sql::to_json_object(plan_, std::move(result)));
}

// State that is made of _key would get a second spelling of each key. Members have no value until they are decoded.
std::string query_topology::with_key_decoding(const std::string& definition) const {
  const bool reads_key = std::ranges::any_of(
      std::span{plan_.sources}.first(readers_.size()), [](const sql::source_plan& source) {
        return std::ranges::count(source.fields, sql::field::origin::key, &sql::field::from) > 0;
      });
  return reads_key ? schemas_.with_key_decoding(definition) : definition;
}

void query_topology::tag_totals() {
  app_.tag(totals_name, schemas_.with_key_encoding(with_key_decoding(plan_.grouping->definition)));
}

std::function<bool(const client::received&)> query_topology::gate_of(size_t source) {
  auto gate = schemas_.gate();
  // Only the gate sees the tombstones of a stream.
  if (auto& reader = readers_[source]; reader.watches_versions())
    gate = [&reader, has_schemas = gate](const client::received& record) {
      reader.watch_version(record);
      return !has_schemas || has_schemas(record);
    };
  if (tables_ == nullptr) return gate;
  return [tables = tables_, next = std::move(gate)](const client::received& record) {
    return tables->admits(record) && (!next || next(record));
  };
}

void query_topology::check_group_key(const std::string& key) {
  if (key.size() > streams::key_bytes_max)
    throw sql::data_error{"the keys of its group have more than " + std::to_string(streams::key_bytes_max)
                          + " bytes"};
}

void query_topology::check_one_result(size_t results_of_row) const {
  if (results_of_row <= 1) return;
  throw sql::data_error{
      joined("the join gives ", results_of_row,
             " rows, and a table has one for each key; swap the tables, so that FROM begins with ",
             plan_.sources.size() == 2 ? plan_.sources.back().topic : "the one that has the many rows")};
}

} // namespace pessoa::query
