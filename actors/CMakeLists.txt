# The roles: one folder per role, interfaces.hpp as the map of all messages.
pessoa_library(pessoa_actors PLANTED PRECOMPILED pessoa_actor_headers
  SOURCES
    direct_delivery.cpp
    events.cpp
    follower_read_budget.cpp
    late_sync.cpp
    leader_offsets.cpp
    log_loan.cpp
    log_status.cpp
    broker/broker.cpp
    broker/broker_queues.cpp
    broker/broker_state.cpp
    broker/broker_storage.cpp
    broker/route_book.cpp
    compaction/compactor.cpp
    controller/controller.cpp
    controller/consensus.cpp
    controller/controller_following.cpp
    controller/controller_history.cpp
    controller/controller_leading.cpp
    controller/controller_membership.cpp
    controller/controller_state.cpp
    controller/controller_state_invariants.cpp
    controller/metadata_log.cpp
    controller/metadata_repair.cpp
    coordinator/coordinator_log.cpp
    gateway/gateway.cpp
    group/group_coordinator.cpp
    group/group_coordinator_state.cpp
    leader/consumer_read.cpp
    leader/failed_read.cpp
    leader/leader.cpp
    leader/leader_followers.cpp
    leader/leader_state.cpp
    leader/leader_state_invariants.cpp
    leader/leader_transactions.cpp
    leader/newest_record.cpp
    leader/restore_checks.cpp
    leader/tail_cache.cpp
    member/member.cpp
    member/member_monitor.cpp
    peer/peer.cpp
    peer/peer_monitor.cpp
    peer/peer_spawner.cpp
    queue/dispatcher.cpp
    queue/node_queues.cpp
    queue/queue_calls.cpp
    queue/routed_cluster.cpp
    replica/follower_reader.cpp
    replica/following.cpp
    replica/log_verification.cpp
    replica/replica.cpp
    replica/replica_state.cpp
    replica/replica_table.cpp
    replica/setting_aside.cpp
    supervisor/supervisor.cpp
    transaction/delivery.cpp
    transaction/transaction_coordinator.cpp
    transaction/transaction_watch.cpp
  LINK pessoa_routing pessoa_protocol pessoa_persistence pessoa_wire pessoa_caf)

# The routing snapshot, for readers that do without CAF.
pessoa_library(pessoa_routing PLANTED SOURCES routing.cpp LINK pessoa_protocol)
