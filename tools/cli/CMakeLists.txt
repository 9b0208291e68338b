# The `pessoa` command: everything that can be tested in libraries, and main(). The binary is build/PRESET/pessoa.
pessoa_library(pessoa_cli_values PRECOMPILED pessoa_cli_headers
  SOURCES access/access_values.cpp command/input_file.cpp schema/schema_file.cpp
  LINK pessoa_schemas)
# `pessoa run` checks these tables of its file too.
pessoa_library(pessoa_cli_apply_file PRECOMPILED pessoa_cli_headers
  SOURCES apply/table_reader.cpp apply/wanted_file.cpp
  LINK pessoa_cli_values pessoa_protocol pessoa_toml)
pessoa_library(pessoa_cli_apply PRECOMPILED pessoa_cli_headers
  SOURCES
    apply/apply.cpp
    apply/cluster_state.cpp
    apply/execution.cpp
    apply/identities.cpp
    apply/ownership_log.cpp
    apply/part_check.cpp
    apply/plan.cpp
    apply/plan_access.cpp
    apply/plan_letters.cpp
    apply/plan_output.cpp
    apply/plan_queues.cpp
    apply/plan_revocations.cpp
    apply/plan_schemas.cpp
    apply/plan_topics.cpp
  LINK pessoa_cli_apply_file pessoa_dev pessoa_node)
pessoa_library(pessoa_cli_core PRECOMPILED pessoa_cli_headers
  SOURCES
    access/acl.cpp
    access/checked_change.cpp
    access/login_text.cpp
    access/quota.cpp
    access/security.cpp
    access/security_mode.cpp
    access/user.cpp
    bench/bench.cpp
    bench/bench_consume.cpp
    bench/bench_end_to_end.cpp
    bench/bench_produce.cpp
    bench/histogram.cpp
    bucket.cpp
    cluster.cpp
    cluster_actors.cpp
    cluster_events.cpp
    cluster_moves.cpp
    cluster_stop_waiting.cpp
    cluster_verify.cpp
    connect.cpp
    console.cpp
    node.cpp
    node_argument.cpp
    operations.cpp
    command/command.cpp
    command/completion.cpp
    command/sibling.cpp
    group/group.cpp
    group/group_describe.cpp
    group/group_list.cpp
    group/group_seek.cpp
    profile_command.cpp
    queue/empty_watch.cpp
    queue/job_input.cpp
    queue/job_processes.cpp
    queue/job_runner.cpp
    queue/queue.cpp
    queue/error_relay.cpp
    queue/queue_dead.cpp
    queue/queue_describe.cpp
    queue/queue_discard.cpp
    queue/queue_retry.cpp
    queue/queue_seek.cpp
    queue/queue_work.cpp
    queue/work_signals.cpp
    records/assignment_wait.cpp
    records/atomic_write.cpp
    records/conditional_write.cpp
    records/consume.cpp
    records/consume_command.cpp
    records/consume_filter.cpp
    records/consume_group.cpp
    records/consume_plan.cpp
    records/consume_printer.cpp
    records/delivery_log.cpp
    records/get.cpp
    records/growth_watch.cpp
    records/keyless_spread.cpp
    records/latest_records.cpp
    records/output_queue.cpp
    records/periodic_request.cpp
    records/produce.cpp
    records/produce_topic.cpp
    records/line_doubts.cpp
    records/load_description.cpp
    records/transaction_watch.cpp
    recover.cpp
    schema/schema.cpp
    schema/schema_add.cpp
    schema/schema_delete.cpp
    schema/schema_import.cpp
    schema/schema_list.cpp
    schema/schema_settings.cpp
    set_aside.cpp
    simulate.cpp
    start.cpp
    streams/launcher.cpp
    topic/topic.cpp
    topic/topic_alter.cpp
    topic/description_file.cpp
    topic/topic_columns.cpp
    topic/topic_compact.cpp
    topic/worker_copies.cpp
    topic/copy_order.cpp
    topic/copy_target.cpp
    topic/copy_writer.cpp
    topic/topic_copy.cpp
    topic/topic_create.cpp
    topic/topic_delete.cpp
    topic/topic_describe.cpp
    topic/topic_accept_loss.cpp
    topic/topic_elect.cpp
    topic/topic_list.cpp
    topic/topic_move.cpp
    topic/topic_ownership.cpp
    topic/topic_truncate.cpp
    txn/txn.cpp
    version.cpp
    view_check.cpp
    schema/schema_trust.cpp
    status.cpp
    top.cpp
  LINK pessoa_cli_apply pessoa_backup pessoa_mirror pessoa_reports pessoa_load pessoa_schemas pessoa_dev pessoa_kubernetes
    pessoa_types_envelope pessoa_jobs pessoa_query
       pessoa_status pessoa_client_worker pessoa_connect_status pessoa_node)

add_executable(pessoa main.cpp)
target_link_libraries(pessoa PRIVATE pessoa_cli_core)
add_dependencies(pessoa pessoa_faults)
set_target_properties(pessoa PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# `pessoa streams`, a program of its own beside it.
pessoa_library(pessoa_cli_streams PRECOMPILED pessoa_cli_headers
  SOURCES
    streams/administration.cpp
    streams/former_flags.cpp
    streams/preview.cpp
    streams/worker_command.cpp
    streams/worker_setup.cpp
    streams/status_text.cpp
  LINK pessoa_program_metrics pessoa_reports pessoa_reports_streams pessoa_query_streams pessoa_connect_status)
# `pessoa sql`, in the same program.
pessoa_library(pessoa_cli_sql PRECOMPILED pessoa_cli_headers
  SOURCES
    sql/command.cpp
    sql/continuous.cpp
    sql/earlier_results.cpp
    sql/result_printer.cpp
    sql/stored_view.cpp
    sql/view_preview.cpp
  LINK pessoa_cli_streams pessoa_query pessoa_view pessoa_connect_command)
add_executable(pessoa-streams streams/main.cpp)
target_link_libraries(pessoa-streams PRIVATE -Wl,--as-needed pessoa_cli_sql)
set_target_properties(pessoa-streams PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
