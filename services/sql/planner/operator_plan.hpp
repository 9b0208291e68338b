// The compiled tree of a query. services/sql/operators runs it, and has each operator's formula.
//
// All operators share one array of columns, which is the first part of the row that expressions get. Numbers are indexes
// into it (column_registry.hpp).
#pragma once

#include "services/sql/planner/column_registry.hpp"
#include "services/sql/planner/plan.hpp"

#include <variant>

namespace pessoa::sql {

struct computed_column {
  size_t column;
  expression value;
};

struct scan_plan {
  size_t source;
  std::vector<std::pair<size_t, size_t>> slots = {}; // a field's slot, and its column
};

struct one_row_plan {};

struct outer_rows_plan {
  size_t subquery;
  std::vector<std::pair<size_t, size_t>> copies = {}; // a column of the join's left input, and its own
};

struct filter_plan {
  expressions conditions;
};

struct clock_filter_plan {
  expression tested, bound; // for compare(); only the latter reads the clock
  bool holds_below, holds_at, holds_above;
};

struct map_plan {
  std::vector<computed_column> columns;
};

struct unnest_plan {
  expression list;
  size_t element, position;
  bool keeps_empty, gives_text;
  bool flattens; // the elements of inner arrays count, as in an array of PostgreSQL
  std::shared_ptr<const types::data_type> element_type; // null if it is unknown
};

struct union_plan {
  std::vector<std::vector<computed_column>> branches;
  size_t record; // gets the place of the branch's first record
};

struct key_plan {
  expression value;
  bool is_exact = false; // each spelling is a key of its own, and so is NULL in a join
};

struct join_plan {
  join_kind kind; // inner, left, full or mark
  std::array<std::vector<key_plan>, 2> keys = {};
  expressions conditions = {}; // with the equalities, unless equal keys prove them
  size_t mark = 0;
  std::optional<size_t> subquery = {};             // its right input has outer_rows
  std::optional<stream_join_plan> time_bound = {}; // only in a query that ends
  std::array<std::string, 2> names = {};           // of its inputs, for messages
};

struct aggregate_plan {
  struct total {
    size_t column;
    sql::aggregate of;
  };
  std::vector<key_plan> keys = {};
  std::vector<size_t> key_columns = {};
  std::vector<total> totals = {};
  std::optional<window_plan> window = {};
  size_t window_start = 0, window_end = 0;
  bool is_distinct = false; // it stands for DISTINCT
};

struct top_plan {
  enum class ranking : uint8_t { row_number, rank, dense_rank };
  std::vector<key_plan> keys = {};
  sort_keys order = {};
  ranking by = ranking::row_number;
  std::optional<size_t> rank_column = {};
  uint64_t offset = 0, rank_max = UINT64_MAX;
};

// The columns by which an error names a row.
struct row_context {
  std::vector<size_t> records = {}; // their places
  std::optional<std::vector<std::pair<std::string, size_t>>> group =
      {}; // without records: its keys, and their names
};

struct operator_plan {
  std::variant<one_row_plan, scan_plan, outer_rows_plan, filter_plan, clock_filter_plan, map_plan,
               unnest_plan, union_plan, join_plan, aggregate_plan, top_plan>
      of = {};
  std::vector<operator_plan> inputs = {};
  std::vector<size_t> columns = {}; // those that are read above it
  row_context context = {};         // of its own rows
  bool shows_order = false;         // the order of its rows reaches the results
};

using json_results = std::multimap<std::string, std::string>; // their names, by the columns that they pass on

struct tree_plan {
  operator_plan root;
  size_t column_count = 0;
  // One for each of plan::columns. A view's are followed by its usual key, and by its full key if that can differ.
  std::vector<size_t> results;
  std::vector<json_results> json_nulls = {}; // one for each further result, which is that header of a source
  // Of a query that groups a stream: `root` gives the inputs of plan::grouping. This has the aggregate without its input, and
  // then the filters and maps that make a result of each group.
  std::vector<operator_plan> behind_groups = {};
};

} // namespace pessoa::sql
