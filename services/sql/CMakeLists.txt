# Numbers and times in text, for all tools.
pessoa_library(pessoa_sql_text
  SOURCES
    text/number_text.cpp
    text/time_text.cpp
  LINK pessoa_schema
  PRIVATE_LINK fmt::fmt)
# The description of a topic's columns, for all that write or read one.
pessoa_library(pessoa_sql_columns SOURCES columns/alternatives.cpp columns/description.cpp LINK pessoa_schema PRIVATE_LINK pessoa_json)
# Dates and amounts as spreadsheets save them, for CSV input and for the doubts of queries.
pessoa_library(pessoa_sql_forms
  SOURCES
    text/amount_text.cpp
    text/date_pattern.cpp
    text/form_survey.cpp
  LINK pessoa_sql_text)
# A library of its own, so that a node does not link cctz.
pessoa_library(pessoa_sql_zones SOURCES text/time_zone.cpp text/local_days.cpp LINK pessoa_sql_text PRIVATE_LINK pessoa_cctz)

# The language: parser, planner and operators, without I/O.
find_package(Boost 1.81 REQUIRED CONFIG)
pessoa_library(pessoa_sql
  SOURCES
    evaluator/aggregate.cpp
    evaluator/arithmetic.cpp
    evaluator/casts.cpp
    evaluator/expression.cpp
    evaluator/functions.cpp
    evaluator/json_paths.cpp
    evaluator/operators.cpp
    evaluator/patterns.cpp
    evaluator/text_functions.cpp
    evaluator/time_functions.cpp
    execution/finite_query.cpp
    execution/group.cpp
    execution/group_table.cpp
    execution/memory_budget.cpp
    execution/result_grid.cpp
    execution/result_row.cpp
    execution/result_sorter.cpp
    execution/row_mapper.cpp
    execution/row_reader.cpp
    execution/row_table.cpp
    parser/parser.cpp
    parser/statement_text.cpp
    parser/syntax.cpp
    planner/group_scope.cpp
    planner/joins.cpp
    planner/names.cpp
    planner/planner.cpp
    planner/read_columns.cpp
    planner/result_description.cpp
    planner/row_scope.cpp
    values/comparison.cpp
    values/decimal.cpp
    values/value.cpp
    values/value_codec.cpp
    evaluator/similar_names.cpp
    execution/empty_cells.cpp
    execution/member_spellings.cpp
    execution/member_survey.cpp
    execution/order_watch.cpp
    execution/version_watch.cpp
    parser/duckdb_command.cpp
    planner/comma_joins.cpp
    planner/group_aliases.cpp
    evaluator/retractable_aggregate.cpp
    execution/retractable_group.cpp
    evaluator/format_functions.cpp
    evaluator/json_operators.cpp
    evaluator/number_format.cpp
    evaluator/time_format.cpp
    evaluator/time_printing.cpp
    evaluator/time_reading.cpp
    execution/code_watch.cpp
    values/other_dates.cpp
    evaluator/described_members.cpp
    evaluator/integer_division.cpp
    execution/member_defaults.cpp
    execution/misfit_count.cpp
    planner/described_fields.cpp
    planner/type_record.cpp
    values/cell_type.cpp
  LINK pessoa_sql_columns pessoa_sql_forms pessoa_sql_zones pessoa_client
  PRIVATE_LINK pessoa_pg_query pessoa_re2 Boost::headers fmt::fmt)
