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
  [[nodiscard]] field_sample sample_of(const field& member) const;
  [[nodiscard]] std::vector<std::string> star_members() const;
  [[nodiscard]] const row_reader& reader() const { return reader_; }

private:
  // For each column, a byte with the bits of what it has held.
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
};

} // namespace pessoa::sql
