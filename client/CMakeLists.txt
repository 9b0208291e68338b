# The client: a pure core, a connection, and the public face in include/pessoa, which shows neither.
pessoa_library(pessoa_client PLANTED
  SOURCES
    access.cpp
    access_control.cpp
    admin.cpp
    admin_operations.cpp
    archive_access.cpp
    backup/backup_hold.cpp
    backup/batch_calls.cpp
    backup/cut_calls.cpp
    backup/cut_taking.cpp
    backup_access.cpp
    bucket_admin.cpp
    accepted_deletions.cpp
    cluster.cpp
    consumer.cpp
    consumer_group.cpp
    consumer_transactions.cpp
    core/chunk_reader.cpp
    core/client_config.cpp
    core/deletion_watch.cpp
    core/fetch_plan.cpp
    core/fetch_plan_invariants.cpp
    core/metadata_cache.cpp
    core/key_mark.cpp
    core/key_placement.cpp
    core/key_table.cpp
    core/partition_queue.cpp
    core/replica_choice.cpp
    core/split_keys.cpp
    core/work_plan.cpp
    error.cpp
    hand_out.cpp
    settings_file.cpp
    keyed_topic.cpp
    mirror_access.cpp
    producer.cpp
    queue.cpp
    queue_admin.cpp
    queue_retry.cpp
    record.cpp
    rpc/admin_calls.cpp
    rpc/consumer_engine.cpp
    rpc/consumer_engine_requests.cpp
    rpc/credentials.cpp
    rpc/engine.cpp
    rpc/group_calls.cpp
    rpc/group_engine.cpp
    rpc/key_calls.cpp
    rpc/guarded_stream.cpp
    rpc/link.cpp
    rpc/place_questions.cpp
    rpc/key_samples.cpp
    rpc/producer_engine.cpp
    rpc/producer_engine_keys.cpp
    rpc/producer_engine_requests.cpp
    rpc/producer_engine_transactions.cpp
    rpc/queue_calls.cpp
    rpc/queue_engine.cpp
    rpc/table_passes.cpp
    rpc/transaction_calls.cpp
    rpc/transaction_engine.cpp
    rpc/wire_words.cpp
    rpc/work_call.cpp
    rule_text.cpp
    runtime_posix.cpp
    sought_epochs.cpp
    threads.cpp
    transaction_wait.cpp
    core/scan_plan.cpp
    scan.cpp
    table_completion.cpp
    group_survey.cpp
    rpc/parallel_questions.cpp
    letter_reader.cpp
    dead_jobs.cpp
    rpc/column_calls.cpp
    rpc/compaction_calls.cpp
    admin_columns.cpp
    admin_ownership.cpp
    admin_compaction.cpp
    surviving_values.cpp
  LINK pessoa_wire)
# tests/client links a copy with planted bugs in its place.
set_source_files_properties(core/split_keys.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
foreach(variant IN ITEMS pessoa_client pessoa_client_planted)
  target_include_directories(${variant} PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
  target_compile_definitions(${variant} PRIVATE PESSOA_VERSION="${PROJECT_VERSION}")
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ 12 at -O2 takes the empty half of a std::variant inside a kj::Maybe for a read of uninitialised memory.
    target_compile_options(${variant} PRIVATE -Wno-maybe-uninitialized)
  endif()
endforeach()

# What the workers of streams and connectors share: routines over the engines.
pessoa_library(pessoa_client_worker PLANTED
  SOURCES
    worker/cluster_access.cpp
    worker/column_publishing.cpp
    worker/cuts.cpp
    worker/key_survey.cpp
    worker/reader_position.cpp
    worker/record_writer.cpp
    worker/state_proof.cpp
    worker/topic_access.cpp
    worker/topic_claim.cpp
    worker/write_receipt.cpp
  LINK pessoa_client)
pessoa_has_coroutines(pessoa_client_worker pessoa_client_worker_planted)
# tests/keys replaces it by a copy with planted bugs.
set_source_files_properties(core/key_placement.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
