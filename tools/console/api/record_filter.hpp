// Chooses the records of one request: by text, and by an SQL condition.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/execution/row_reader.hpp"
#include "tools/console/api/decoded_record.hpp"

namespace pessoa::console {

// Never a pattern. Text also matches where JSON has escaped it.
struct text_filter {
  std::optional<std::string> key;      // the whole key
  std::optional<std::string> contains; // in the key or the value
  std::optional<std::string> header;   // NAME, or NAME=VALUE

  // Error: invalid_record, if a part that cannot be decoded might have the text.
  [[nodiscard]] result<bool> matches(const decoded_record& record) const;
};

class record_condition {
public:
  // Errors: those of plan_query().
  static client::result<record_condition> compile(const client::cluster& cluster, const std::string& topic,
                                                  std::string text, const types::time_zone& zone,
                                                  const schemas::decoding_setup& decoding);

  // False for a tombstone. Error: invalid_record, with the record's place.
  result<bool> holds(const decoded_record& record);
  // About the topic's description, and members that the records so far lack.
  std::vector<std::string> take_warnings();
  // About the time zone.
  std::vector<std::string> take_notices();

private:
  record_condition(std::shared_ptr<const sql::plan> plan, std::vector<std::string> warnings)
      : plan_(std::move(plan)), reader_(*plan_, 0), warnings_(std::move(warnings)) {}
  result<bool> evaluate(const client::received& record);

  std::shared_ptr<const sql::plan> plan_;
  sql::row_reader reader_;
  sql::source_row row_;
  std::vector<std::string> warnings_;
};

struct record_filter {
  text_filter text;
  std::optional<record_condition> where = {};

  // The condition sees only records that have the text. Error: invalid_record, for a record that they cannot judge.
  result<bool> matches(const decoded_record& record);
};

} // namespace pessoa::console
