# The process: settings, wiring, listeners, life cycle.
pessoa_library(pessoa_node_settings
  SOURCES
    settings/listener_urls.cpp
    settings/node_exposure.cpp
    settings/node_size.cpp
    settings/settings.cpp
    settings/settings_file.cpp
    settings/settings_values.cpp
  LINK pessoa_schema pessoa_kafka_codec
  PRIVATE_LINK pessoa_toml)

# Requests out of their messages.
pessoa_library(pessoa_node_requests
  SOURCES
    rpc/requests.cpp
  LINK pessoa_wire pessoa_protocol)

# Listeners, HTTP and the registry of metrics. The console and the workers use them too, so they link nothing of protocol/.
pessoa_library(pessoa_node_http
  SOURCES
    http/http_request.cpp
    http/http_server.cpp
    metrics/metrics.cpp
    stream/byte_budget.cpp
    stream/connection_caps.cpp
    stream/foreign_protocol.cpp
    stream/linger.cpp
    stream/stream_listener.cpp
  LINK pessoa_wire)

# Bytes in and out: what stands between a socket and a capability.
pessoa_library(pessoa_node_io
  SOURCES
    kafka/kafka_frame_reader.cpp
    metrics/node_metrics.cpp
    metrics/request_times.cpp
    rpc/rpc_abort.cpp
    rpc/rpc_connection.cpp
    rpc/zero_copy_network.cpp
    rpc/rpc_listener.cpp
    rpc/stream_filter.cpp
  LINK pessoa_node_http pessoa_node_requests)

# The same for Kafka's clients; their requests go to actors.
pessoa_library(pessoa_node_kafka
  SOURCES
    kafka/kafka_connection.cpp
    kafka/kafka_listener.cpp
  LINK pessoa_node_io pessoa_kafka)

# The capabilities of the RPC protocol, over the front.
pessoa_library(pessoa_node_rpc
  SOURCES
    rpc/access_calls.cpp
    rpc/actors.cpp
    rpc/call_timer.cpp
    rpc/key_calls.cpp
    rpc/key_samples.cpp
    rpc/admin.cpp
    rpc/backup_cut.cpp
    rpc/bucket_restore.cpp
    rpc/bootstrap.cpp
    rpc/bucket_calls.cpp
    rpc/call_rights.cpp
    rpc/consumer.cpp
    rpc/coordinator_route.cpp
    rpc/elsewhere.cpp
    rpc/events.cpp
    rpc/groups.cpp
    rpc/load_call.cpp
    rpc/membership.cpp
    rpc/operations.cpp
    rpc/produce_queue.cpp
    rpc/producer.cpp
    rpc/queue_admin.cpp
    rpc/queue_work.cpp
    rpc/relayed_membership.cpp
    rpc/remote_nodes.cpp
    rpc/column_calls.cpp
    rpc/compaction_calls.cpp
    rpc/restore.cpp
    rpc/session.cpp
    rpc/transactions.cpp
    rpc/translate.cpp
  LINK pessoa_node_io pessoa_api pessoa_actors) # the latter for actors/events.cpp
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)
set(rights_check ${CMAKE_CURRENT_SOURCE_DIR}/rpc/check_call_rights.py ${PROJECT_SOURCE_DIR}/schema/wire/client.capnp
  ${CMAKE_CURRENT_SOURCE_DIR}/rpc/call_rights.cpp)
add_custom_command(OUTPUT call_rights.checked COMMAND Python3::Interpreter -B ${rights_check} call_rights.checked
  DEPENDS ${rights_check} COMMENT "Checking that every RPC call has its rights")
add_custom_target(pessoa_call_rights DEPENDS call_rights.checked)
add_dependencies(pessoa_node_rpc pessoa_call_rights)

# The links to the other nodes.
pessoa_library(pessoa_node_peer
  SOURCES
    peer/address_search.cpp
    peer/credit_ledger.cpp
    peer/delivery_gate.cpp
    peer/form_cluster.cpp
    peer/frame.cpp
    peer/frame_stream.cpp
    peer/handshake.cpp
    peer/incoming_lane.cpp
    peer/join_cluster.cpp
    peer/join_request.cpp
    peer/link_room.cpp
    peer/node_link.cpp
    peer/outgoing_lane.cpp
    peer/peer_links.cpp
    peer/peer_metrics.cpp
    peer/remote_incoming_lane.cpp
    peer/remote_outgoing_lane.cpp
  LINK pessoa_node_io pessoa_protocol)

find_package(spdlog REQUIRED)
pessoa_library(pessoa_node PRECOMPILED pessoa_actor_headers
  SOURCES
    front.cpp
    front_queues.cpp
    front_transactions.cpp
    log_stderr.cpp
    member_registry.cpp
    metrics/bucket_metrics.cpp
    metrics/group_lag.cpp
    metrics/lag_reader.cpp
    metrics/mirror_metrics.cpp
    metrics/queue_metrics.cpp
    metrics/storage_metrics.cpp
    metrics/topic_metrics.cpp
    node.cpp
    outbox.cpp
    peer/dispatch.cpp
    recover.cpp
    security/audit_log_posix.cpp
    security/metrics_login.cpp
    security/node_security_posix.cpp
    set_aside_reader.cpp
    wiring.cpp
    wiring_forming.cpp
    wiring_kafka.cpp
    wiring_removal.cpp
    wiring_rpc.cpp
    wiring_security.cpp
    wiring_stop.cpp
    async_writer_posix.cpp
    write_ring_posix.cpp
  LINK pessoa_node_settings pessoa_node_io pessoa_node_kafka pessoa_node_rpc pessoa_node_peer pessoa_actors pessoa_stores
  PRIVATE_LINK spdlog::spdlog pessoa_json)
target_compile_definitions(pessoa_node PRIVATE PESSOA_VERSION="${PROJECT_VERSION}")
