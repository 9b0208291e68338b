# Programs that measure. Each prints its table; what it means stands in docs/performance.md. Binaries: build/PRESET/bench/.
function(pessoa_bench name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINK" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${arg_LINK})
endfunction()

pessoa_bench(commit_crossover SOURCES commit_crossover.cpp LINK pessoa_persistence)
pessoa_bench(log_throughput SOURCES log_throughput.cpp LINK pessoa_persistence)

# These run the pessoa binary beside them.
pessoa_bench(pump_ratio SOURCES pump_ratio.cpp pump.cpp processes.cpp)
pessoa_bench(replication_ratio SOURCES replication_ratio.cpp cluster.cpp pump.cpp processes.cpp)
pessoa_bench(sync_fanout SOURCES sync_fanout.cpp processes.cpp)
pessoa_bench(round_trip SOURCES round_trip.cpp hops.cpp processes.cpp LINK pessoa_client)
pessoa_bench(memory_bound SOURCES memory_bound.cpp processes.cpp)
pessoa_bench(failover SOURCES failover.cpp failover_producer.cpp failover_witness.cpp cluster.cpp processes.cpp
  LINK pessoa_client ${CMAKE_DL_LIBS})
pessoa_bench(scale SOURCES scale.cpp cluster.cpp processes.cpp LINK pessoa_client)
pessoa_bench(many_groups SOURCES many_groups.cpp cluster.cpp processes.cpp LINK pessoa_client pessoa_schema)
pessoa_bench(latency SOURCES latency.cpp cluster.cpp processes.cpp)
pessoa_bench(rebalance SOURCES rebalance.cpp group_members.cpp group_witness.cpp cluster.cpp processes.cpp)
pessoa_bench(restart SOURCES restart.cpp log_doubt.cpp processes.cpp)
pessoa_bench(compaction SOURCES compaction.cpp processes.cpp LINK pessoa_client)
pessoa_bench(growth SOURCES growth.cpp processes.cpp LINK pessoa_client pessoa_kafka_codec)
pessoa_bench(kafka_fetch SOURCES kafka_fetch.cpp processes.cpp LINK pessoa_kafka_codec)

# Loaded into processes that are measured, by LD_PRELOAD.
foreach(name slow_disk probe)
  add_library(${name} MODULE ${name}_posix.cpp)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
add_dependencies(memory_bound slow_disk)
add_dependencies(round_trip probe)
