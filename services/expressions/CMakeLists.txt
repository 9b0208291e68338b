# SQLite's expressions, for the workers of streams and connectors.
pessoa_library(pessoa_expressions PRECOMPILED pessoa_cli_headers
  SOURCES
    absence_watch.cpp
    checked_sql.cpp
    expression_parser.cpp
    expression_rewriter.cpp
    expression_tokens.cpp
    operand_text.cpp
    record_query.cpp
  LINK pessoa_program pessoa_formats pessoa_types_zones
  PRIVATE_LINK pessoa_sqlite)
