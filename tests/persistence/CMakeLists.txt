pessoa_test(persistence
  SOURCES
    commit_journal_test.cpp
    commit_service_test.cpp
    data_directory_test.cpp
    direct_appender_test.cpp
    folded_table_test.cpp
    journal_recovery_test.cpp
    key_index_test.cpp
    log_cut_test.cpp
    log_disk_test.cpp
    log_eviction_test.cpp
    log_loss_test.cpp
    log_read_test.cpp
    log_recovery_test.cpp
    stale_index_test.cpp
    log_rewrite_test.cpp
    log_salvage_test.cpp
    log_transactions_test.cpp
    partition_log_test.cpp
    reopened_segment_test.cpp
    page_cache_test.cpp
    producer_snapshot_pause_test.cpp
    set_aside_test.cpp
    storage_env_test.cpp
    table_test.cpp
    vote_file_test.cpp
    write_behind_test.cpp
  LINK pessoa_persistence pessoa_sim_disk)
pessoa_compile_alone(log_rewrite_test.cpp)

pessoa_test(stores
  SOURCES
    object_store_test.cpp
  LINK pessoa_stores)

# Links the library with planted bugs, so it is a program of its own.
pessoa_test(storage_crash
  SOURCES
    compaction_crash_test.cpp
    log_crash_test.cpp
    table_crash_test.cpp
  # The planted libraries come whole and first, so that none of the product's objects is taken in their place.
  LINK $<LINK_LIBRARY:WHOLE_ARCHIVE,pessoa_persistence_planted,pessoa_protocol_planted> pessoa_sim_storage)
