# The `pessoa` command: everything that can be tested in libraries, and main(). The binary is build/PRESET/pessoa.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)

# The languages people type: formats, offsets, durations. Nothing here connects.
pessoa_library(pessoa_cli_words
  SOURCES
    bench/histogram.cpp
    command/local_time.cpp
    command/suggestions.cpp
    command/table.cpp
    command/values.cpp
    records/csv_input.cpp
    records/csv_layout.cpp
    records/csv_parser.cpp
    records/csv_table.cpp
    records/embedded_json.cpp
    records/input_format.cpp
    records/json_frames.cpp
    records/json_input.cpp
    records/json_members.cpp
    records/offset_expression.cpp
    records/record_format.cpp
    records/record_input.cpp
    records/record_json.cpp
    records/text_encoding.cpp
    topic/setting_units.cpp
  LINK pessoa_schema nlohmann_json::nlohmann_json fmt::fmt)

pessoa_precompiled(pessoa_cli_headers PRIVATE_LINK nlohmann_json::nlohmann_json fmt::fmt
  HEADERS ${PESSOA_COMMON_HEADERS} <nlohmann/json.hpp> <fmt/format.h>)
# The console, the options and the connection: what every program of ours has.
pessoa_library(pessoa_cli_base PRECOMPILED pessoa_cli_headers
  SOURCES
    client_settings_file.cpp
    command/console.cpp
    command/files.cpp
    command/interrupt.cpp
    command/options.cpp
    command/program.cpp
    command/status.cpp
    connection.cpp
    profile.cpp
  LINK pessoa_cli_words pessoa_client
  PRIVATE_LINK CLI11::CLI11)
target_compile_definitions(pessoa_cli_base PUBLIC PESSOA_VERSION="${PROJECT_VERSION}")

# Preloaded into the nodes of `pessoa dev --faults`. It runs before a sanitizer's runtime does, so it has none.
add_library(pessoa_faults MODULE dev/faults/preload.cpp)
target_include_directories(pessoa_faults PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(pessoa_faults PRIVATE ${CMAKE_DL_LIBS})
target_compile_options(pessoa_faults PRIVATE -fno-sanitize=all)
target_link_options(pessoa_faults PRIVATE -fno-sanitize=all)
set_target_properties(pessoa_faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# `pessoa dev`: local clusters, their guardian and their faults.
pessoa_library(pessoa_cli_dev PRECOMPILED pessoa_cli_headers
  SOURCES
    dev/dev.cpp
    dev/dev_cluster.cpp
    dev/dev_fault.cpp
    dev/dev_ports.cpp
    dev/dev_run.cpp
    dev/faults/fault.cpp
    dev/faults/scenario.cpp
    dev/faults/targets.cpp
    dev/faults/timeline_player.cpp
    dev/guardian/ack_watcher_kafka.cpp
    dev/guardian/ack_watcher_rpc.cpp
    dev/guardian/control_socket.cpp
    dev/guardian/guardian.cpp
    dev/guardian/injector.cpp
    dev/guardian/node_launcher.cpp
    dev/guardian/proxied_connection.cpp
    dev/guardian/proxy.cpp
    dev/processes.cpp
  LINK pessoa_cli_base
  PRIVATE_LINK pessoa_kafka_codec pessoa_node_settings pessoa_wire)

# What the commands and the HTTP API both report.
pessoa_library(pessoa_cli_reports PRECOMPILED pessoa_cli_headers
  SOURCES
    access/rule_text.cpp
    event_order.cpp
    reports/group_progress.cpp
    reports/partition_choice.cpp
    reports/seek_plan.cpp
    reports/state_json.cpp
  LINK pessoa_cli_base)

pessoa_library(pessoa_cli_core PRECOMPILED pessoa_cli_headers
  SOURCES
    access/acl.cpp
    access/login_text.cpp
    access/quota.cpp
    access/security.cpp
    access/security_mode.cpp
    access/user.cpp
    backup/backup.cpp
    backup/backup_directory.cpp
    backup/batch_file.cpp
    backup/manifest.cpp
    backup/partition_backup.cpp
    backup/partition_restore.cpp
    backup/report.cpp
    backup/restore.cpp
    bench/bench.cpp
    bench/bench_consume.cpp
    bench/bench_end_to_end.cpp
    bench/bench_produce.cpp
    cluster.cpp
    cluster_actors.cpp
    cluster_events.cpp
    cluster_moves.cpp
    cluster_verify.cpp
    connect.cpp
    console.cpp
    node.cpp
    operations.cpp
    command/command.cpp
    command/completion.cpp
    command/sibling.cpp
    group/group.cpp
    group/group_describe.cpp
    group/group_seek.cpp
    profile_command.cpp
    records/assignment_wait.cpp
    records/atomic_write.cpp
    records/consume.cpp
    records/consume_command.cpp
    records/consume_group.cpp
    records/delivery_log.cpp
    records/growth_watch.cpp
    records/input_source.cpp
    records/latest_records.cpp
    records/output_queue.cpp
    records/produce.cpp
    recover.cpp
    set_aside.cpp
    simulate.cpp
    start.cpp
    streams/launcher.cpp
    topic/topic.cpp
    topic/topic_alter.cpp
    topic/topic_create.cpp
    topic/topic_delete.cpp
    topic/topic_describe.cpp
    topic/topic_elect.cpp
    topic/topic_list.cpp
    topic/topic_move.cpp
    txn/txn.cpp
    version.cpp
  LINK pessoa_cli_reports pessoa_cli_dev pessoa_node)

add_executable(pessoa main.cpp)
target_link_libraries(pessoa PRIVATE pessoa_cli_core)
add_dependencies(pessoa pessoa_faults)
set_target_properties(pessoa PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# Expressions and a metrics page, for the workers of streams and connectors.
pessoa_library(pessoa_cli_worker PRECOMPILED pessoa_cli_headers
  SOURCES
    worker/metrics_page.cpp
    worker/record_query.cpp
  LINK pessoa_cli_base pessoa_node_io
  PRIVATE_LINK pessoa_sqlite)

# `pessoa streams`, a program of its own beside it.
pessoa_library(pessoa_cli_streams PRECOMPILED pessoa_cli_headers
  SOURCES
    streams/administration.cpp
    streams/pipeline.cpp
    streams/preview.cpp
    streams/run.cpp
    streams/totals.cpp
  LINK pessoa_cli_worker pessoa_streams)
add_executable(pessoa-streams streams/main.cpp)
target_link_libraries(pessoa-streams PRIVATE -Wl,--as-needed pessoa_cli_streams)
set_target_properties(pessoa-streams PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

add_subdirectory(web)
