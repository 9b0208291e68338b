# The world: what a node sees in the simulator.
pessoa_library(pessoa_sim_disk
  SOURCES
    disk/fault_plan.cpp
    disk/sim_disk.cpp
    disk/sim_env.cpp
    disk/sim_file.cpp
    disk/sim_tree.cpp
  LINK pessoa_persistence)

# Logs and their commit service on that disk, driven from a seed.
pessoa_library(pessoa_sim_storage
  SOURCES
    storage/compaction_seed.cpp
    storage/storage_actions.cpp
    storage/storage_checks.cpp
    storage/storage_flips.cpp
    storage/storage_lookups.cpp
    storage/storage_lost_files.cpp
    storage/storage_world.cpp
    storage/table_seed.cpp
  LINK pessoa_sim_disk pessoa_protocol)

# Whole nodes in virtual time, and faults that strike them. Without planted bugs and probes: the test kit links it too.
pessoa_library(pessoa_sim_core PLANTED PRECOMPILED pessoa_actor_headers
  SOURCES
    run/fault.cpp
    run/injector.cpp
    run/targets.cpp
    world/bucket.cpp
    world/connection.cpp
    world/net.cpp
    world/node_flags.cpp
    world/node_process.cpp
    world/process.cpp
    world/process_loop.cpp
    world/program.cpp
    world/scheduling.cpp
    world/sites.cpp
    world/story.cpp
    world/world.cpp
  LINK pessoa_sim_disk pessoa_node)

# Clients, drawn faults and checkers in that world.
pessoa_library(pessoa_sim_world PRECOMPILED pessoa_actor_headers
  SOURCES
    check/archived_objects.cpp
    check/backup_check.cpp
    check/bucket_checks.cpp
    check/bucket_checks_at_rest.cpp
    check/bucket_checks_of_evictions.cpp
    check/client_checks.cpp
    check/cluster_checks.cpp
    check/copies.cpp
    check/cut_check.cpp
    check/durability.cpp
    check/expectations.cpp
    check/full_disk_check.cpp
    check/group_checks.cpp
    check/table_checks.cpp
    check/load_check.cpp
    check/loss_check.cpp
    check/node_checks.cpp
    check/progress.cpp
    check/quorum_checks.cpp
    check/recreation_check.cpp
    check/replica_damage.cpp
    check/reserve_check.cpp
    check/resources.cpp
    check/restore_checks.cpp
    check/site_checks.cpp
    check/snapshot_check.cpp
    check/survival.cpp
    check/leader_return_check.cpp
    check/journalled.cpp
    run/bucket_run.cpp
    run/clients.cpp
    run/faults.cpp
    run/faults_of_disks.cpp
    run/faults_of_processes.cpp
    run/faults_of_the_bucket.cpp
    run/features.cpp
    run/forming_run.cpp
    run/knobs.cpp
    run/loss_run.cpp
    run/mixed.cpp
    run/operator_actions.cpp
    run/restore_run.cpp
    run/restores.cpp
    run/restores_of_replicas.cpp
    run/run.cpp
    storage/storage_checkers.cpp
    storage/storage_run.cpp
    workload/administrator.cpp
    workload/archive_restorer.cpp
    workload/backup_client.cpp
    workload/column_publishers.cpp
    workload/compacted_topic.cpp
    workload/erasure_client.cpp
    workload/key_clients.cpp
    workload/key_operations.cpp
    workload/lease_clients.cpp
    workload/lease_operations.cpp
    workload/slow_worker.cpp
    workload/timed_jobs.cpp
    workload/connect_application.cpp
    workload/disturbed_restore.cpp
    workload/foreign_clients.cpp
    workload/group_churn.cpp
    workload/group_history.cpp
    workload/group_kafka_follower.cpp
    workload/group_kafka_member.cpp
    workload/group_member.cpp
    workload/history.cpp
    workload/hostile.cpp
    workload/hostile_bytes.cpp
    workload/kafka_abort_filter.cpp
    workload/kafka_cluster.cpp
    workload/kafka_link.cpp
    workload/kafka_queue.cpp
    workload/kafka_reader.cpp
    workload/kafka_fetch_session.cpp
    workload/kafka_session.cpp
    workload/kafka_style.cpp
    workload/kafka_transactions.cpp
    workload/kafka_writer.cpp
    workload/log_copy.cpp
    workload/memory_connectors.cpp
    workload/mirror_client.cpp
    workload/native_queue_worker.cpp
    workload/native_transactions.cpp
    workload/queue_clients.cpp
    workload/queue_connection.cpp
    workload/queue_history.cpp
    workload/queue_owner.cpp
    workload/queue_retrier.cpp
    workload/queue_worker.cpp
    workload/reader.cpp
    workload/stream_application.cpp
    workload/stream_model.cpp
    workload/surviving_reader.cpp
    workload/time_searcher.cpp
    workload/topic_rivals.cpp
    workload/transaction_clients.cpp
    workload/transaction_history.cpp
    workload/transaction_writer.cpp
    workload/trimmed_log.cpp
    workload/worker_hosts.cpp
    workload/table_reader.cpp
    workload/writer.cpp
    world/client_process.cpp
    run/worker_loss_run.cpp
    workload/table_model.cpp
    workload/table_output.cpp
    workload/table_application.cpp
    workload/table_input.cpp
    workload/table_worker.cpp
    workload/hosted_connectors.cpp
    workload/memory_bank.cpp
    workload/view_application.cpp
    check/bucket_checks_of_offsets.cpp
  LINK pessoa_sim_core pessoa_sim_storage pessoa_sim_disk pessoa_node pessoa_streams pessoa_connect_runtime pessoa_view pessoa_client)
target_compile_definitions(pessoa_sim_world PRIVATE PESSOA_PROBES) # it has probes of its own

# The command that `pessoa simulate` runs, built beside it. Scenarios are built in.
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/*.toml)
set(built_in ${CMAKE_BINARY_DIR}/generated/built_in_scenarios.cpp)
add_custom_command(
  OUTPUT ${built_in}
  COMMAND ${CMAKE_COMMAND} -DOUT=${built_in} "-DSCENARIOS=${scenarios}" -P ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/embed.cmake
  DEPENDS ${scenarios} scenarios/embed.cmake
  COMMENT "Scenarios as a source"
  VERBATIM)
set(planted_bugs ${CMAKE_BINARY_DIR}/generated/planted_bugs.cpp)
add_custom_command(
  OUTPUT ${planted_bugs}
  COMMAND ${CMAKE_COMMAND} -DOUT=${planted_bugs} "-DPLANTS=${PESSOA_PLANT_TEXTS}" -P ${CMAKE_CURRENT_SOURCE_DIR}/plants/list.cmake
  DEPENDS ${PESSOA_PLANT_TEXTS} plants/list.cmake
  COMMENT "Planted bugs as a source"
  VERBATIM)
find_package(CLI11 REQUIRED)
# `--html` draws with the console's style and timeline.
set(pages ${PROJECT_SOURCE_DIR}/tools/console/pages)
pessoa_embed_files(page_files pessoa::sim ${pages}/style.css ${pages}/dom.js ${pages}/format.js ${pages}/widgets.js ${pages}/timeline.js
  ${CMAKE_CURRENT_SOURCE_DIR}/command/story_page.js)
pessoa_library(pessoa_sim_page_files SOURCES ${page_files})
pessoa_library(pessoa_sim_command
  SOURCES
    ${built_in}
    command/batch.cpp
    command/find_plants.cpp
    command/lists.cpp
    command/pairs.cpp
    command/probes.cpp
    command/report.cpp
    command/shrink.cpp
    command/story_page.cpp
    command/story_text.cpp
    run/scenario.cpp
  LINK pessoa_sim_world pessoa_sim_page_files pessoa_json pessoa_toml fmt::fmt)
# tests/simulations links it too, with the product's own objects.
add_library(pessoa_sim_main OBJECT command/main.cpp command/memory.cpp)
target_link_libraries(pessoa_sim_main PUBLIC pessoa_sim_command PRIVATE CLI11::CLI11)

# The planted libraries come whole and first, so that none of the product's objects is taken in their place.
set(planted persistence protocol actors routing client client_worker streams connect_runtime view kafka sim_core)
list(TRANSFORM planted REPLACE "(.+)" "pessoa_\\1_planted")
get_property(copied GLOBAL PROPERTY PESSOA_PLANTED_SOURCES)
list(REMOVE_ITEM PESSOA_PLANT_PATHS ${copied})
if(PESSOA_PLANT_PATHS)
  message(FATAL_ERROR "simulations/plants has bugs for ${PESSOA_PLANT_PATHS}: make that library PLANTED, and link it here")
endif()
list(JOIN planted , planted)
add_executable(pessoa-sim ${planted_bugs})
target_link_libraries(pessoa-sim PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,${planted}> pessoa_sim_main)
set_target_properties(pessoa-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} PESSOA_LONG ON)
