# Runs SQL over a cluster's topics, for the command and the console.
pessoa_library(pessoa_query PRECOMPILED pessoa_cli_headers
  SOURCES
    cluster_supply.cpp
    key_reader.cpp
    query.cpp
    record_condition.cpp
    sampling.cpp
    statement_record.cpp
    topic_reader.cpp
    look_ahead.cpp
    name_check.cpp
    batch_parser.cpp
    column_loss.cpp
    schema_watch.cpp
  LINK pessoa_reports pessoa_schemas pessoa_sql)

# Continuous queries. A library of its own, so that the console does not link them.
pessoa_library(pessoa_query_streams PRECOMPILED pessoa_cli_headers
  SOURCES
    day_calendar.cpp
    flag_migration.cpp
    flag_totals.cpp
    followed_tables.cpp
    regrouping.cpp
    repeated_rows_topology.cpp
    stream_schemas.cpp
    topology.cpp
    stream_group_topology.cpp
    stream_join_topology.cpp
  LINK pessoa_query pessoa_streams)
