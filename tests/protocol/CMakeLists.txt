pessoa_test(protocol
  SOURCES
    access_rules_test.cpp
    append_checks_test.cpp
    balance_test.cpp
    catalog_rules_test.cpp
    chain_check_test.cpp
    chain_rules_test.cpp
    cold_read_pacer_test.cpp
    object_format_test.cpp
    compaction_test.cpp
    role_queue_test.cpp
    scrub_schedule_test.cpp
    controller_rules_test.cpp
    due_partitions_test.cpp
    epoch_rules_test.cpp
    eviction_rules_test.cpp
    disk_forecast_test.cpp
    feature_rules_test.cpp
    forming_test.cpp
    queue_delivery_test.cpp
    queue_failures_test.cpp
    queue_native_test.cpp
    reader_floors_test.cpp
    share_group_test.cpp
    recovery_rules_test.cpp
    hold_rules_test.cpp
    restore_rules_test.cpp
    column_rules_test.cpp
    erasure_test.cpp
    ownership_rules_test.cpp
    group_member_test.cpp
    group_members_test.cpp
    group_offsets_test.cpp
    group_subscriptions_test.cpp
    idle_groups_test.cpp
    hosted_replicas_test.cpp
    in_sync_rules_test.cpp
    leader_rack_test.cpp
    maintenance_rules_test.cpp
    metadata_image_test.cpp
    metadata_random_test.cpp
    metadata_summary_test.cpp
    mixed_group_test.cpp
    load_balance_test.cpp
    move_rules_test.cpp
    node_liveness_test.cpp
    node_names_test.cpp
    partition_deltas_test.cpp
    partition_fetch_test.cpp
    partition_model_test.cpp
    partition_pipeline_test.cpp
    partition_produce_test.cpp
    partition_refusal_test.cpp
    partition_shares_test.cpp
    producer_rules_test.cpp
    raft_random_test.cpp
    raft_scenario_test.cpp
    raft_test.cpp
    reachability_test.cpp
    reconciled_members_test.cpp
    reconnect_waits_test.cpp
    replication_model_test.cpp
    follower_reads_test.cpp
    follower_rules_test.cpp
    key_expiry_test.cpp
    pipelining_test.cpp
    replication_rules_test.cpp
    stale_replicas_test.cpp
    transaction_crossings_test.cpp
    transaction_rules_test.cpp
    term_history_test.cpp
    topic_pattern_test.cpp
    voter_choice_test.cpp
    unacknowledged_batches_test.cpp
    saved_offset_gate_test.cpp
  LINK pessoa_protocol)
pessoa_compile_alone(compaction_test.cpp partition_fetch_test.cpp partition_refusal_test.cpp stale_replicas_test.cpp)
target_compile_definitions(test_protocol PRIVATE PESSOA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# Seeded histories of a coordinator, with copies of its rules that have the bugs of plants/.
pessoa_read_plants(${CMAKE_CURRENT_SOURCE_DIR}/plants)
pessoa_plant_copy(../../protocol/group/epoch_doubts.cpp planted_doubts)
pessoa_plant_copy(../../protocol/group/growth_watch.cpp planted_growth)
pessoa_plant_copy(../../protocol/group/partition_starts.cpp planted_starts)
pessoa_plant_copy(../../protocol/queue/revived_letters.cpp planted_letters)
pessoa_plant_copy(../../protocol/queue/letter_rights.cpp planted_rights)
pessoa_plant_copy(../../protocol/group/consumer_group.cpp planted_group)
pessoa_plant_copy(../../protocol/group/idle_groups.cpp planted_idle)
pessoa_plant_copy(../../schema/default_retention.cpp planted_retention)
pessoa_test(coordinator_rules SOURCES default_retention_test.cpp growth_rounds_test.cpp offset_epochs_test.cpp partition_starts_test.cpp
  letter_rights_test.cpp queue_seek_test.cpp LINK pessoa_protocol)
target_sources(test_coordinator_rules PRIVATE ${planted_doubts} ${planted_growth} ${planted_starts} ${planted_letters}
  ${planted_group} ${planted_idle} ${planted_retention} ${planted_rights})

pessoa_plant_copy(../../protocol/metadata/enforcement_watch.cpp planted_enforcement)
pessoa_test(enforcement SOURCES enforcement_watch_test.cpp LINK pessoa_protocol)
target_sources(test_enforcement PRIVATE ${planted_enforcement})
