// Finds out what the members of one source hold, whatever the query's conditions say. Of a table only the latest record of
// each key counts, so that the answer does not depend on compaction.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/execution/row_reader.hpp"

#include <unordered_map>

namespace pessoa::sql {

// Functions throw query_failure.
class member_survey {
public:
  // `of` and `memory` outlive it.
  member_survey(const plan& of, size_t source, memory_budget& memory, part_decoder decode);
  member_survey(const member_survey&) = delete;
  member_survey& operator=(const member_survey&) = delete;
  ~member_survey() { memory_.clear(); }

  // Ignores a bad record, which the query itself reports.
  void add(const client::received& record);
  // After the last record. The rows of a table count only from then on.
  void finish();

  // These tell of the records so far.
  [[nodiscard]] member_content content_of(const field& member) const;
  [[nodiscard]] bool has_found(size_t slot) const { return reader_.has_found(slot); }
  // Of a matched member's numbers in text, also in replaced rows: at most two of the lengths that their fractions have.
  [[nodiscard]] const std::set<size_t>& scales_of(size_t slot) const { return scales_[slot]; }

private:
  // For each column, its member_content as a byte.
  using contents = std::string;
  struct latest_row {
    int64_t timestamp_ms = 0;
    int32_t partition = 0;
    contents cells;
  };

  contents classify(const client::received& record);
  void count(const contents& cells);

  const source_plan& source_;
  row_reader reader_;
  memory_budget::account& memory_;
  source_row row_;
  std::map<std::string, size_t> star_columns_;  // they follow those of the fields
  std::unordered_map<size_t, latest_row> rows_; // by the hash of the key
  contents totals_;
  std::vector<std::set<size_t>> scales_; // by slot
};

} // namespace pessoa::sql
