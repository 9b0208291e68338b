# The records of a connector's topic, and the errors of connectors.
pessoa_library(pessoa_connect_state
  SOURCES
    runtime/connector.cpp
    runtime/doubts.cpp
    runtime/stored_state.cpp
    runtime/topic_patterns.cpp
  LINK pessoa_client_worker pessoa_json)
target_include_directories(pessoa_connect_state PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)

# The runtime, which sees only the client: the simulator runs it.
pessoa_library(pessoa_connect_runtime PLANTED
  SOURCES
    runtime/context.cpp
    runtime/cut_gate.cpp
    runtime/cut_placement.cpp
    runtime/cut_steps.cpp
    runtime/cut_writer.cpp
    runtime/description_publisher.cpp
    runtime/key_sweep.cpp
    runtime/restored_topics.cpp
    runtime/row_index.cpp
    runtime/setup.cpp
    runtime/sink_opening.cpp
    runtime/sink_runner.cpp
    runtime/sink_session.cpp
    runtime/source_opening.cpp
    runtime/source_runner.cpp
    runtime/staging.cpp
    runtime/table_topics.cpp
    runtime/task.cpp
    runtime/topic_staging.cpp
    runtime/worker.cpp
    runtime/output_claims.cpp
    runtime/output_watch.cpp
    runtime/lost_input.cpp
    runtime/replaced_input.cpp
    runtime/replacement_watch.cpp
  LINK pessoa_connect_state)
pessoa_has_coroutines(pessoa_connect_runtime pessoa_connect_runtime_planted)

# A library of its own, so that the console shows connectors without linking their runtime.
pessoa_library(pessoa_connect_status PRECOMPILED pessoa_cli_headers
  SOURCES
    command/description.cpp
    command/status.cpp
    command/topic_readers.cpp
  LINK pessoa_connect_state pessoa_reports)

# The TOML file, threads and the verbs. With the runtime, this is pessoa::connect.
pessoa_library(pessoa_connect_command PRECOMPILED pessoa_cli_headers
  SOURCES
    command/call_thread.cpp
    command/check.cpp
    command/command.cpp
    command/config_file.cpp
    command/maintenance.cpp
    command/prometheus.cpp
    command/repeat_setting.cpp
    command/rights.cpp
    command/run.cpp
    command/sink_pages.cpp
    command/snapshot.cpp
    command/acknowledge.cpp
  LINK pessoa_connect_runtime pessoa_connect_status pessoa_connect_select pessoa_program_metrics
  PRIVATE_LINK pessoa_toml)

# The setting `select`.
pessoa_library(pessoa_connect_select
  SOURCES
    command/settings.cpp
    select/connector_selection.cpp
    select/select_setting.cpp
    select/select_statement.cpp
    select/topic_selection.cpp
  LINK pessoa_connect_runtime pessoa_schemas pessoa_sql)

pessoa_library(pessoa_pgoutput SOURCES connectors/postgres/pgoutput.cpp connectors/postgres/row_encoder.cpp LINK pessoa_formats
  PRIVATE_LINK pessoa_types_text)

pessoa_library(pessoa_connectors PRECOMPILED pessoa_cli_headers
  SOURCES
    connectors/chain_sink.cpp
    connectors/doubt_book.cpp
    connectors/envelope_conversion.cpp
    connectors/file/file_content.cpp
    connectors/file/file_identity.cpp
    connectors/file/file_position.cpp
    connectors/file/file_search.cpp
    connectors/file/file_sink.cpp
    connectors/file/file_source.cpp
    connectors/file/file_tracker.cpp
    connectors/file/lost_files.cpp
    connectors/file/new_files.cpp
    connectors/file/fingerprint.cpp
    connectors/file/rotated_names.cpp
    connectors/file/synced_files.cpp
    connectors/file/tailed_file.cpp
    connectors/http/bulk_answer.cpp
    connectors/http/elasticsearch_sink.cpp
    connectors/http/http_client.cpp
    connectors/http/http_sink.cpp
    connectors/http/index_claim.cpp
    connectors/http/search_client.cpp
    connectors/input_descriptions.cpp
    connectors/lines.cpp
    connectors/names.cpp
    connectors/postgres/anchor_file.cpp
    connectors/postgres/capture_inspection.cpp
    connectors/postgres/capture_rules.cpp
    connectors/postgres/captured_tables.cpp
    connectors/postgres/catalogue.cpp
    connectors/postgres/change_decoder.cpp
    connectors/postgres/change_stream.cpp
    connectors/postgres/column_history.cpp
    connectors/postgres/column_types.cpp
    connectors/postgres/described_plan.cpp
    connectors/postgres/enum_types.cpp
    connectors/postgres/lock_watch.cpp
    connectors/postgres/offsets_table.cpp
    connectors/postgres/pg_connection.cpp
    connectors/postgres/postgres_sink.cpp
    connectors/postgres/postgres_source.cpp
    connectors/postgres/record_columns.cpp
    connectors/postgres/replication_slot.cpp
    connectors/postgres/row_layout.cpp
    connectors/postgres/row_parser.cpp
    connectors/postgres/row_statements.cpp
    connectors/postgres/row_writer.cpp
    connectors/postgres/rounding.cpp
    connectors/postgres/step_transaction.cpp
    connectors/postgres/table_description.cpp
    connectors/postgres/table_reader.cpp
    connectors/postgres/table_shape.cpp
    connectors/postgres/table_snapshot.cpp
    connectors/postgres/table_pattern.cpp
    connectors/postgres/table_plan.cpp
    connectors/postgres/target_table.cpp
    connectors/postgres/tls_rules.cpp
    connectors/s3/content_format.cpp
    connectors/s3/object_reader.cpp
    connectors/s3/restore_plan.cpp
    connectors/s3/s3_bucket.cpp
    connectors/s3/s3_sink.cpp
    connectors/s3/s3_source.cpp
    connectors/schedule_source.cpp
    connectors/schema_conversion.cpp
  LINK pessoa_connect_command pessoa_s3 pessoa_pgoutput pessoa_schemas pessoa_types_columns
    pessoa_types_envelope pessoa_cron
  PRIVATE_LINK ${CMAKE_DL_LIBS} PkgConfig::zlib PkgConfig::zstd)
target_include_directories(pessoa_connectors SYSTEM PRIVATE ${libpq_INCLUDE_DIRS}) # it loads libpq when that is first needed
