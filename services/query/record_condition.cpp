#include "services/query/record_condition.hpp"

#include "client/worker/remedy.hpp"
#include "services/sql/parser/parser.hpp"

#include <algorithm>

namespace pessoa::query {

client::result<record_condition> record_condition::compile(const client::cluster& cluster,
                                                           const std::string& topic, std::string text,
                                                           const query_setup& setup) {
  PESSOA_TRY(const auto parsed, sql::parse_condition(std::move(text), topic));
  PESSOA_TRY(const auto planned, plan_query(cluster, parsed, setup));
  if (planned.plan->grouping)
    return client::with_remedy(ec::invalid_argument, "a condition on one record cannot have an aggregate",
                               setup.wording == remedy_wording::console ? "write a SELECT on the Query page"
                                                                        : "write a SELECT with pessoa sql");
  return record_condition{planned.plan};
}

bool record_condition::reads_key() const {
  return std::ranges::any_of(plan_->sources.front().fields, [](const sql::field& each) {
    return each.from == sql::field::origin::key_member || each.from == sql::field::origin::key;
  });
}

bool record_condition::reads_value() const {
  return std::ranges::any_of(plan_->sources.front().fields, [](const sql::field& each) {
    return each.from == sql::field::origin::member || each.from == sql::field::origin::value;
  });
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

std::vector<std::string> record_condition::take_warnings(bool at_end) {
  warnings_.append_range(reader_.take_warnings(at_end));
  return std::exchange(warnings_, {});
}

std::vector<std::string> record_condition::take_notices() {
  const auto notice = plan_->zone.take_notice(plan_->wording);
  return notice ? std::vector{*notice} : std::vector<std::string>{};
}

} // namespace pessoa::query
