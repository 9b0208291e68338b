// Chooses the records of one request: by text, and by an SQL condition.
#pragma once

#include "services/query/record_condition.hpp"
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

// Error: invalid_record, also if a part that it reads could not be decoded.
result<bool> holds(query::record_condition& condition, const decoded_record& record);

struct record_filter {
  text_filter text;
  std::optional<query::record_condition> where = {};

  // The condition sees only records that have the text. Error: invalid_record, for a record that they cannot judge.
  result<bool> matches(const decoded_record& record);
};

} // namespace pessoa::console
