#include "tools/console/api/record_filter.hpp"

#include "client/worker/remedy.hpp"
#include "services/formats/json_members.hpp"
#include "services/sql/parser/parser.hpp"
#include "tools/console/api/json_escapes.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::console {

namespace {

using optional_text = std::optional<std::string_view>;

bool has_bytes(std::string_view text, std::string_view part) {
  return part.empty()
         || (!text.empty() && ::memmem(text.data(), text.size(), part.data(), part.size()) != nullptr);
}

bool has_escapes(std::string_view text) { return text.find('\\') != std::string_view::npos; }

bool has_text(const optional_text& text, std::string_view part) {
  return text
         && (has_bytes(*text, part) || (has_escapes(*text) && has_bytes(resolve_json_escapes(*text), part)));
}

bool is_text(const optional_text& text, std::string_view wanted) {
  return text && (*text == wanted || (has_escapes(*text) && resolve_json_escapes(*text) == wanted));
}

bool has_header(const client::received& record, std::string_view wanted) {
  const auto equals = wanted.find('=');
  return std::ranges::any_of(record.headers, [&](const client::header_ref& each) {
    return each.key == wanted.substr(0, equals)
           && (equals == std::string::npos || is_text(each.value, wanted.substr(equals + 1)));
  });
}

// The content of a key that was decoded to a string.
std::optional<std::string> unquoted_key(const decoded_record& record) {
  const auto text = record.readable.key.value_or("");
  return record.key.is_json() && text.starts_with('"') ? std::optional{formats::json_text(text)}
                                                       : std::nullopt;
}

} // namespace

result<bool> text_filter::matches(const decoded_record& record) const {
  const auto& readable = record.readable;
  if (header && !has_header(readable, *header)) return false;
  const decoded_part* undecided = nullptr;
  if (key && !is_text(readable.key, *key) && unquoted_key(record) != key) {
    if (!record.key.failure) return false;
    undecided = &record.key;
  }
  if (contains && !has_text(readable.value, *contains) && !has_text(readable.key, *contains)) {
    if (!record.key.failure && !record.value.failure) return false;
    undecided = record.value.failure ? &record.value : &record.key;
  }
  return undecided == nullptr ? result<bool>{true} : record.as_bad_record(*undecided);
}

client::result<record_condition> record_condition::compile(const client::cluster& cluster,
                                                           const std::string& topic, std::string text,
                                                           const types::time_zone& zone,
                                                           const schemas::decoding_setup& decoding) {
  PESSOA_TRY(const auto parsed, sql::parse_condition(std::move(text), topic));
  PESSOA_TRY(const auto planned,
             query::plan_query(cluster, parsed,
                               {.zone = zone, .wording = remedy_wording::console, .decoding = decoding}));
  if (planned.plan->grouping)
    return client::with_remedy(ec::invalid_argument, "a condition on one record cannot have an aggregate",
                               "write a SELECT on the Query page");
  return record_condition{planned.plan, planned.plan->warnings};
}

std::vector<std::string> record_condition::take_warnings() {
  for (auto& each : reader_.take_warnings(true))
    warnings_.push_back(std::move(each));
  return std::exchange(warnings_, {});
}

result<bool> record_condition::holds(const decoded_record& record) {
  using origin = sql::field::origin;
  if (!record.stored.value) return false;
  for (const auto& field : plan_->sources.front().fields) {
    if (record.value.failure && (field.from == origin::member || field.from == origin::value))
      return record.as_bad_record(record.value);
    if (record.key.failure && (field.from == origin::key_member || field.from == origin::key))
      return record.as_bad_record(record.key);
  }
  const auto key = unquoted_key(record);
  if (!key) return evaluate(record.readable);
  auto with_plain_key = record.readable;
  with_plain_key.key = *key;
  return evaluate(with_plain_key);
}

result<bool> record_condition::evaluate(const client::received& record) {
  try {
    return reader_.read(record, row_) && sql::all_hold(plan_->where, reader_.alone(row_));
  } catch (const sql::data_error& fault) {
    return error{ec::invalid_record,
                 sql::describe(plan_->sources.front().topic, {record.partition, record.offset}) + ": "
                     + fault.what()};
  }
}

std::vector<std::string> record_condition::take_notices() {
  const auto notice = plan_->zone.take_notice(plan_->wording);
  return notice ? std::vector{*notice} : std::vector<std::string>{};
}

result<bool> record_filter::matches(const decoded_record& record) {
  auto found = text.matches(record);
  if (!found || !*found || !where) return found;
  return where->holds(record);
}

} // namespace pessoa::console
