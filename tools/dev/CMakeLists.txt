# Preloaded into the nodes of `pessoa dev --faults`. It runs before a sanitizer's runtime does, so it has none.
add_library(pessoa_faults MODULE faults/preload.cpp)
target_include_directories(pessoa_faults PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(pessoa_faults PRIVATE ${CMAKE_DL_LIBS})
target_compile_options(pessoa_faults PRIVATE -fno-sanitize=all)
target_link_options(pessoa_faults PRIVATE -fno-sanitize=all)
set_target_properties(pessoa_faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# `pessoa dev`: local clusters, their guardian and their faults.
pessoa_library(pessoa_dev PRECOMPILED pessoa_cli_headers
  SOURCES
    console.cpp
    dev.cpp
    dev_bucket.cpp
    dev_cluster.cpp
    dev_fault.cpp
    dev_ports.cpp
    dev_run.cpp
    dev_serve.cpp
    dev_sites.cpp
    faults/fault.cpp
    faults/scenario.cpp
    faults/targets.cpp
    faults/timeline_player.cpp
    guardian/ack_watcher_kafka.cpp
    guardian/ack_watcher_rpc.cpp
    guardian/control_socket.cpp
    guardian/guardian.cpp
    guardian/injector.cpp
    guardian/node_launcher.cpp
    guardian/proxied_connection.cpp
    guardian/proxy.cpp
    processes.cpp
    temporary_cluster.cpp
  LINK pessoa_program
  PRIVATE_LINK pessoa_kafka_codec pessoa_node_settings pessoa_toml pessoa_wire)
