#include "tools/console/api/record_filter.hpp"

#include "client/worker/remedy.hpp"
#include "sql/parser/parser.hpp"
#include "tools/console/api/json_escapes.hpp"
#include "tools/console/api/without_flags.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::cli::web {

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

} // namespace

bool text_filter::matches(const client::received& record) const {
  if (key && !is_text(record.key, *key)) return false;
  if (contains && !has_text(record.value, *contains) && !has_text(record.key, *contains)) return false;
  if (!header) return true;
  const std::string_view wanted = *header;
  const auto equals = wanted.find('=');
  return std::ranges::any_of(record.headers, [&](const client::header_ref& each) {
    return each.key == wanted.substr(0, equals)
           && (equals == std::string::npos || is_text(each.value, wanted.substr(equals + 1)));
  });
}

client::result<record_condition> record_condition::compile(const client::cluster& cluster,
                                                           const std::string& topic, std::string text,
                                                           const sql::time_zone& zone) {
  auto parsed = sql::parse_condition(std::move(text), topic);
  if (!parsed) return without_flags(parsed.error());
  auto planned = plan_query(cluster, std::move(*parsed), zone, false);
  if (!planned) return without_flags(planned.error());
  if (planned->plan->grouping)
    return client::with_remedy(ec::invalid_argument, "a condition on one record cannot have an aggregate",
                               "write a SELECT on the Query page");
  return record_condition{std::move(planned->plan)};
}

result<bool> record_condition::holds(const client::received& record) {
  try {
    return record.value && reader_.read(record, row_) && sql::all_hold(plan_->where, reader_.alone(row_));
  } catch (const sql::data_error& fault) {
    return error{ec::invalid_record,
                 sql::describe(plan_->sources.front().topic, {record.partition, record.offset}) + ": "
                     + fault.what()};
  }
}

std::vector<std::string> record_condition::take_notices() {
  const auto notice = plan_->zone.take_notice();
  return notice ? std::vector{without_flags(*notice)} : std::vector<std::string>{};
}

result<bool> record_filter::matches(const client::received& record) {
  if (!text.matches(record)) return false;
  if (!where) return true;
  return where->holds(record);
}

} // namespace pessoa::cli::web
