// A second reader of one source, for questions about all its records that come up while a query is among them. It reads only
// as far as each answer needs, and goes on from there for the next.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/execution/member_survey.hpp"

namespace pessoa::query {

// Functions throw sql::query_failure.
class look_ahead {
public:
  // `query` and `memory` outlive this. `check` is called while it works or waits, and may throw.
  look_ahead(std::unique_ptr<source_reader> reader, const planned_query& query, size_t source,
             sql::memory_budget& memory, std::function<void()> check);

  // It may stop after `records_min` records of the source.
  sql::field_sample sample_of(const sql::field& member, uint64_t records_min);
  bool has_member(size_t slot);

private:
  void read_until(const std::function<bool()>& is_answered);

  std::unique_ptr<source_reader> reader_;
  std::function<void()> check_;
  schemas::record_decoding decoding_;
  sql::member_survey survey_;
  uint64_t records_ = 0;
};

} // namespace pessoa::query
