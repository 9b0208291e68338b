#include "services/expressions/absence_watch.hpp"

#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::expressions {

namespace {

std::string describe_sample(size_t count) {
  return count == 1 ? "the only record" : "all of the first " + program::format_count(count) + " records";
}

} // namespace

client::result<void> absence_watch::watch_fields(const expression& given) {
  for (auto& text : find_named_fields(given.text)) {
    if (std::ranges::find(fields_, text, &field::text) != fields_.end()) continue;
    PESSOA_TRY(auto query, record_query::prepare({}, expression{given.flag, text + " IS NOT NULL"}));
    fields_.push_back({given.flag, std::move(text), std::move(query)});
  }
  return {};
}

void absence_watch::watch_aggregate(size_t column, const expression& given) {
  aggregates_.push_back({column, given});
}

void absence_watch::add_record(const client::received& record) {
  if (fields_.empty()) return;
  std::erase_if(fields_, [&](const field& each) {
    try {
      return each.is_present->evaluate(record);
    } catch (const std::runtime_error&) {
      return false; // it is no JSON, which the flag's own expression reports or excludes
    }
  });
  if (++records_ == sample_records) report_fields();
}

void absence_watch::add_row(const record_query& evaluated) {
  if (aggregates_.empty()) return;
  std::erase_if(aggregates_, [&](const aggregate& each) {
    return !std::holds_alternative<std::monostate>(evaluated.column(each.column));
  });
  if (++rows_ == sample_records) report_aggregates();
}

void absence_watch::finish() {
  if (records_ > 0) report_fields();
  if (rows_ > 0) report_aggregates();
}

void absence_watch::report_fields() {
  for (const auto& absent : std::exchange(fields_, {})) {
    warn_(absent.flag + " reads the field " + absent.text + ", which is missing from "
          + describe_sample(records_) + "; check its spelling and case");
    // This warning explains their NULL.
    std::erase_if(aggregates_, [&](const aggregate& each) {
      return std::ranges::count(find_named_fields(each.given.text), absent.text) > 0;
    });
  }
}

void absence_watch::report_aggregates() {
  for (const auto& each : std::exchange(aggregates_, {}))
    warn_(each.given.flag + " gets NULL from " + describe_sample(rows_) + "; check the fields of "
          + each.given.text + ", or give them a default with coalesce()");
}

} // namespace pessoa::expressions
