# Programs that measure. Each prints its table; what it means stands in docs/reference/performance.md. Binaries: build/PRESET/bench/.
function(pessoa_bench name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINK" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${arg_LINK})
  if(PESSOA_SANITIZE) # no test runs them
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

pessoa_bench(commit_crossover SOURCES commit_crossover.cpp LINK pessoa_persistence)
pessoa_bench(log_throughput SOURCES log_throughput.cpp LINK pessoa_persistence)

# These run the pessoa binary beside them.
pessoa_bench(pump_ratio SOURCES pump_ratio.cpp support/pump.cpp support/processes.cpp)
pessoa_bench(replication_ratio SOURCES replication_ratio.cpp support/cluster.cpp support/pump.cpp support/processes.cpp)
pessoa_bench(sync_fanout SOURCES sync_fanout.cpp support/processes.cpp)
pessoa_bench(round_trip SOURCES round_trip.cpp support/hops.cpp support/processes.cpp LINK pessoa_client)
pessoa_bench(memory_bound SOURCES memory_bound.cpp support/processes.cpp)
pessoa_bench(failover SOURCES failover.cpp support/failover_producer.cpp support/failover_witness.cpp support/cluster.cpp support/processes.cpp
  LINK pessoa_client ${CMAKE_DL_LIBS})
pessoa_bench(scale SOURCES scale.cpp support/cluster.cpp support/processes.cpp LINK pessoa_client)
pessoa_bench(keys SOURCES keys.cpp support/nats_store.cpp support/cluster.cpp support/processes.cpp LINK pessoa_client)
pessoa_bench(due_jobs SOURCES due_jobs.cpp support/cluster.cpp support/processes.cpp LINK pessoa_client)
pessoa_bench(many_groups SOURCES many_groups.cpp support/cluster.cpp support/processes.cpp LINK pessoa_client pessoa_schema)
pessoa_bench(moves SOURCES moves.cpp support/cluster.cpp support/processes.cpp)
pessoa_bench(rebalance SOURCES rebalance.cpp support/group_members.cpp support/group_witness.cpp support/cluster.cpp support/processes.cpp)
pessoa_bench(restart SOURCES restart.cpp support/log_doubt.cpp support/processes.cpp)
pessoa_bench(compaction SOURCES compaction.cpp support/processes.cpp LINK pessoa_client)
pessoa_bench(growth SOURCES growth.cpp support/processes.cpp LINK pessoa_client pessoa_kafka_codec)
pessoa_bench(kafka_fetch SOURCES kafka_fetch.cpp support/processes.cpp LINK pessoa_kafka_codec)
pessoa_bench(cold_reader SOURCES cold_reader.cpp support/processes.cpp)

# Clients for bench/compare.
pessoa_bench(flood SOURCES flood.cpp support/processes.cpp LINK pessoa_kafka_codec)
pessoa_bench(waiting_clients SOURCES waiting_clients.cpp support/processes.cpp LINK pessoa_kafka_codec)

# For bench/latency and bench/commit_cost.
pessoa_bench(floor SOURCES commits/floor.cpp commits/floor_journal.cpp commits/steady_load.cpp LINK pessoa_schema)
pessoa_bench(steady_client SOURCES commits/steady_client.cpp commits/steady_load.cpp LINK pessoa_schema)

# The worker of bench/nexmark.
pessoa_bench(nexmark_worker SOURCES beside_streams/nexmark_worker.cpp LINK pessoa_streams)

# Loaded into processes that are measured, by LD_PRELOAD.
foreach(name slow_disk probe count_allocations sample_serial_work)
  add_library(${name} MODULE support/${name}_posix.cpp)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
add_dependencies(memory_bound slow_disk)
add_dependencies(round_trip probe)
