// The topics of a case, in memory, and their records as a query takes them.
#pragma once

#include "services/query/query.hpp"
#include "tests/sql/runner/case_file.hpp"

#include <map>

namespace pessoa::sql_cases {

// Functions throw format_error.
class memory_topic {
public:
  memory_topic(bool is_compacted, size_t partition_count)
      : is_compacted_(is_compacted), partitions_(partition_count) {}

  // One line is one record, or with `repeat` many.
  void append(const std::vector<line>& records);
  // The head has the description's other members, and each line of the body a column.
  void describe(const block& columns);

  [[nodiscard]] bool is_compacted() const { return is_compacted_; }
  [[nodiscard]] const auto& description() const { return description_; }
  [[nodiscard]] const auto& partitions() const { return partitions_; }

private:
  void place(client::record record);

  bool is_compacted_;
  std::shared_ptr<const types::record_description> description_; // null: it has none
  std::vector<std::vector<client::record>> partitions_;          // an index is an offset
  std::map<std::string, size_t> partition_of_key_;
  size_t turn_ = 0; // of the partitions, for a new key or a record without one
};

using memory_topics = std::map<std::string, memory_topic>;

// The partitions take turns, each with a few records.
class memory_supply final : public query::record_supply {
public:
  // Both outlive this, and `topics` has each topic of `query`.
  memory_supply(const memory_topics& topics, const query::planned_query& query)
      : topics_(topics), query_(query) {}

  client::result<std::vector<int64_t>> note_ends(const wait_check& check) override;
  client::result<std::unique_ptr<query::source_reader>> open(size_t source) override;
  client::result<std::unique_ptr<query::source_reader>> open_ahead(size_t source) override;

private:
  const memory_topics& topics_;
  const query::planned_query& query_;
  std::vector<bool> is_open_; // by source
};

} // namespace pessoa::sql_cases
