pessoa_test(actors CAF
  SOURCES
    broker_test.cpp
    bucket_actor_test.cpp
    bucket_memory_test.cpp
    consumer_read_test.cpp
    controller_cluster_test.cpp
    controller_test.cpp
    controller_upgrade_test.cpp
    direct_delivery_test.cpp
    events_test.cpp
    follower_read_budget_test.cpp
    group_coordinator_test.cpp
    log_verification_test.cpp
    metadata_snapshots_test.cpp
    partition_archive_test.cpp
    peer_supervision_test.cpp
    replica_test.cpp
    replication_test.cpp
    tail_cache_test.cpp
  LINK pessoa_actors pessoa_sim_disk)
