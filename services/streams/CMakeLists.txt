# Stream processing: a core without I/O, a worker over the client's engines, and the typed API in include/pessoa.
find_path(RAPIDJSON_INCLUDE rapidjson/reader.h)
if(NOT RAPIDJSON_INCLUDE)
  message(FATAL_ERROR "Pessoa needs RapidJSON, which is not installed. Run scripts/setup, or as root:\n  apt-get install rapidjson-dev")
endif()
# A library of its own, so that a program can read the workers' reports without linking a worker.
pessoa_library(pessoa_streams_status
  SOURCES
    status/application_reports.cpp
    status/count_series.cpp
    status/judgement.cpp
    status/report_reading.cpp
  LINK pessoa_client_worker pessoa_json)
pessoa_has_coroutines(pessoa_streams_status)
target_include_directories(pessoa_streams_status PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
pessoa_library(pessoa_streams PLANTED
  SOURCES
    administration.cpp
    core/combine_operator.cpp
    core/event_time.cpp
    core/join_operator.cpp
    core/keyed_operators.cpp
    core/plan.cpp
    core/process_operator.cpp
    core/remedies.cpp
    core/stateless_operators.cpp
    core/store.cpp
    core/task.cpp
    core/stage_keys.cpp
    core/task_context.cpp
    core/task_input.cpp
    core/timed_operator.cpp
    core/window_operators.cpp
    flat_json.cpp
    run.cpp
    settings.cpp
    test_driver.cpp
    worker/local_state.cpp
    worker/task_opening.cpp
    worker/task_runner.cpp
    worker/task_writer.cpp
    worker/topic_setup.cpp
    worker/topology_record.cpp
    worker/worker.cpp
    core/provenance.cpp
    worker/end_probe.cpp
    worker/task_deletions.cpp
    worker/reporter.cpp
    worker/reports_topic.cpp
    worker/start_failure.cpp
    worker/task_report.cpp
    core/group_operator.cpp
    core/row_format.cpp
    core/row_operator.cpp
    core/row_refresh.cpp
    core/row_reread.cpp
    core/row_changes.cpp
    core/task_tables.cpp
    table_graph.cpp
    worker/table_topics.cpp
    worker/task_rereads.cpp
    worker/description_watch.cpp
    worker/output_sharing.cpp
  LINK pessoa_streams_status pessoa_client_worker pessoa_persistence pessoa_json)
target_include_directories(pessoa_streams PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
pessoa_has_coroutines(pessoa_streams pessoa_streams_planted)
