pessoa_test(node_settings
  SOURCES
    node_size_test.cpp
    settings_test.cpp
  LINK pessoa_node_settings)
pessoa_test(node
  SOURCES
    byte_budget_test.cpp
    http_server_test.cpp
    kafka_frame_reader_test.cpp
    metrics_test.cpp
    rpc_listener_test.cpp
    stream_filter_test.cpp
    zero_copy_network_test.cpp
  LINK pessoa_node_io)
# Kafka's clients before a service that does what the test says.
pessoa_test(node_kafka
  SOURCES
    kafka_listener_test.cpp
  LINK pessoa_node_kafka)
# A whole node in this thread, and the capabilities behind its listener.
pessoa_test(node_rpc CAF
  SOURCES
    log_stderr_test.cpp
    one_thread_node_test.cpp
    peer_dispatch_test.cpp
    rpc_admin_test.cpp
    rpc_consumer_test.cpp
    join_request_test.cpp
    rpc_producer_test.cpp
    rpc_many_test.cpp
    rpc_membership_test.cpp
    rpc_session_test.cpp
    supervision_test.cpp
    async_writer_test.cpp
  LINK pessoa_node pessoa_sim_disk)
# Links between nodes, in virtual time and over sockets.
pessoa_test(node_peer CAF
  SOURCES
    delivery_gate_test.cpp
    peer_join_test.cpp
    peer_links_test.cpp
    peer_random_test.cpp
    peer_sockets_test.cpp
  LINK pessoa_node_peer pessoa_caf)
