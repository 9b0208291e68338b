// Decides which of the records that fail a filter delete their key from a copy.
#pragma once

#include "schema/base/result.hpp"
#include "services/expressions/record_query.hpp"

namespace pessoa::expressions {

class unmatched_rows {
public:
  // Error: invalid_argument.
  static client::result<unmatched_rows> prepare(expression filter) {
    filter.text = find_column_uses(filter.text).tests_value ? "1" : condition_for_tombstones(filter.text);
    unmatched_rows out;
    PESSOA_TRY(out.without_value_, record_query::prepare({}, filter));
    return out;
  }

  // Whether another value of the record's key could have passed. One that its topic or key excludes was never copied, and
  // must not delete another topic's row. Throws as record_query::evaluate() does.
  [[nodiscard]] bool may_have_matched(const client::received& record) const {
    return record.key && without_value_->evaluate(record);
  }

private:
  std::shared_ptr<record_query> without_value_;
};

} // namespace pessoa::expressions
