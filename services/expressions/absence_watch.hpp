// Notices a field that no record has, and an aggregate that gets only NULL: a misspelt name gives NULL, not an error.
//
// It looks at the first records only, and warns once of each.
#pragma once

#include "services/expressions/record_query.hpp"

#include <functional>

namespace pessoa::expressions {

class absence_watch {
public:
  explicit absence_watch(std::function<void(const std::string&)> warn) : warn_(std::move(warn)) {}

  // Watches the fields that it names literally. Requires: SQLite accepts it.
  client::result<void> watch_fields(const expression& given);
  void watch_aggregate(size_t column, const expression& given);

  // For each record with a value, before --where.
  void add_record(const client::received& record);
  // For each record that passes --where, after its evaluation.
  void add_row(const record_query& evaluated);
  // For an input that ends before the sample is full.
  void finish();

private:
  static constexpr size_t sample_records = 1000;

  struct field {
    std::string flag, text;
    std::shared_ptr<record_query> is_present;
  };
  struct aggregate {
    size_t column = 0;
    expression given;
  };
  void report_fields();
  void report_aggregates();

  std::function<void(const std::string&)> warn_;
  std::vector<field> fields_;         // not seen yet
  std::vector<aggregate> aggregates_; // only NULL so far
  size_t records_ = 0, rows_ = 0;
};

} // namespace pessoa::expressions
