// An SQL condition on the single records of one topic.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/execution/row_reader.hpp"

namespace pessoa::query {

class record_condition {
public:
  // Errors: those of plan_query().
  static client::result<record_condition> compile(const client::cluster& cluster, const std::string& topic,
                                                  std::string text, const query_setup& setup);

  [[nodiscard]] bool reads_key() const;
  [[nodiscard]] bool reads_value() const;
  // The record's parts are decoded. False for a tombstone. Error: invalid_record, with the record's place.
  result<bool> holds(const client::received& record);

  // The members that no record has had so far.
  [[nodiscard]] std::vector<sql::misspelling> misspellings() const { return reader_.misspellings(true); }
  // About the topic's description, and members that the first records lack. With `at_end`, few records suffice.
  std::vector<std::string> take_warnings(bool at_end = true);
  // About the time zone.
  std::vector<std::string> take_notices();

private:
  explicit record_condition(std::shared_ptr<const sql::plan> plan)
      : plan_(std::move(plan)), reader_(*plan_, 0), warnings_(plan_->warnings) {}

  std::shared_ptr<const sql::plan> plan_;
  sql::row_reader reader_;
  sql::source_row row_;
  std::vector<std::string> warnings_;
};

} // namespace pessoa::query
