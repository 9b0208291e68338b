# What the command, the console, `pessoa dev` and the connectors share.
find_package(CLI11 REQUIRED)

# The languages people type: formats, offsets, durations. Nothing here connects.
pessoa_library(pessoa_cli_words
  SOURCES
    formats/column_advice.cpp
    formats/column_types.cpp
    formats/csv_input.cpp
    formats/csv_layout.cpp
    formats/csv_numbers.cpp
    formats/csv_output.cpp
    formats/csv_parser.cpp
    formats/csv_table.cpp
    formats/document_sniffer.cpp
    formats/embedded_json.cpp
    formats/input_format.cpp
    formats/input_source.cpp
    formats/json_frames.cpp
    formats/json_input.cpp
    formats/json_members.cpp
    formats/offset_expression.cpp
    formats/record_format.cpp
    formats/record_input.cpp
    formats/record_json.cpp
    formats/text_encoding.cpp
    formats/printable_text.cpp
    formats/value_output.cpp
    program/local_time.cpp
    program/suggestions.cpp
    program/table.cpp
    program/values.cpp
  LINK pessoa_sql_forms pessoa_json fmt::fmt)

pessoa_precompiled(pessoa_cli_headers PRIVATE_LINK pessoa_json fmt::fmt
  HEADERS ${PESSOA_COMMON_HEADERS} <nlohmann/json.hpp> <fmt/format.h>)
# The console, the options and the connection: what every program of ours has.
pessoa_library(pessoa_cli_base PRECOMPILED pessoa_cli_headers
  SOURCES
    program/client_settings_file.cpp
    program/connection.cpp
    program/console.cpp
    program/files.cpp
    program/interrupt.cpp
    program/options.cpp
    program/profile.cpp
    program/program.cpp
    program/status.cpp
    program/repeated_rows.cpp
  LINK pessoa_cli_words pessoa_client
  PRIVATE_LINK CLI11::CLI11)
target_compile_definitions(pessoa_cli_base PUBLIC PESSOA_VERSION="${PROJECT_VERSION}")

# What the commands and the HTTP API both report.
pessoa_library(pessoa_cli_reports PRECOMPILED pessoa_cli_headers
  SOURCES
    reports/bucket_json.cpp
    reports/earlier_rows.cpp
    reports/event_order.cpp
    reports/dead_job_json.cpp
    reports/group_list.cpp
    reports/group_progress.cpp
    reports/mirror_status.cpp
    reports/open_transactions.cpp
    reports/partition_choice.cpp
    reports/place_offsets.cpp
    reports/queue_report.cpp
    reports/record_counts.cpp
    reports/seek_plan.cpp
    reports/state_json.cpp
    reports/application_conditions.cpp
  LINK pessoa_cli_base pessoa_streams_status)
# A library of its own, so that the command does not link streams.
pessoa_library(pessoa_cli_stream_reports PRECOMPILED pessoa_cli_headers
  SOURCES reports/application_json.cpp
  LINK pessoa_cli_reports pessoa_streams)

# Decodes and encodes records, by the cluster's schemas or by another registry's.
pessoa_library(pessoa_cli_schemas PRECOMPILED pessoa_cli_headers
  SOURCES
    schemas/column_report.cpp
    schemas/record_decoding.cpp
    schemas/record_schemas.cpp
    schemas/remote_registry.cpp
    schemas/schema_options.cpp
    schemas/text_encoder.cpp
    schemas/topic_columns.cpp
  LINK pessoa_cli_base pessoa_http pessoa_registry)

# Expressions and a metrics page, for the workers of streams and connectors.
pessoa_library(pessoa_cli_worker PRECOMPILED pessoa_cli_headers
  SOURCES
    worker/absence_watch.cpp
    worker/checked_sql.cpp
    worker/expression_parser.cpp
    worker/expression_rewriter.cpp
    worker/expression_tokens.cpp
    worker/metrics_page.cpp
    worker/operand_text.cpp
    worker/record_query.cpp
  LINK pessoa_cli_base pessoa_node_http pessoa_sql_zones
  PRIVATE_LINK pessoa_sqlite)
