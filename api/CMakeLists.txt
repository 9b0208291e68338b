# The requests of clients to a node, whatever their protocol. It links no actor and no CAF.
pessoa_library(pessoa_api
  SOURCES
    access.cpp
    actor_tree.cpp
    caller.cpp
    front.cpp
    front_access.cpp
    front_backup.cpp
    front_queues.cpp
    front_quota.cpp
    front_restore.cpp
    groups.cpp
    health.cpp
    login.cpp
    moves.cpp
    read_locality.cpp
    site_notes.cpp
    operator_requests.cpp
    produce_request.cpp
    queues.cpp
    quota_meter.cpp
    replica_statuses.cpp
    reports.cpp
    rights.cpp
    verification.cpp
  LINK pessoa_routing pessoa_wire)
