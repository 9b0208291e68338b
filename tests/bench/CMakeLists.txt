# Smoke runs: each benchmark that has no target for a time runs to its end on a small amount of data.
if(PESSOA_SANITIZE) # the benchmarks are not built
  return()
endif()
function(bench_smoke_test name)
  add_test(NAME "bench: ${name}" COMMAND ${name} ${ARGN})
  set_tests_properties("bench: ${name}" PROPERTIES TIMEOUT 300 LABELS "bench;long" PROCESSORS ${busy_slots})
endfunction()

bench_smoke_test(log_throughput ${CMAKE_CURRENT_BINARY_DIR} 16)
bench_smoke_test(commit_crossover ${CMAKE_CURRENT_BINARY_DIR} 1)
bench_smoke_test(pump_ratio --rounds 1 --gib 0.05)
bench_smoke_test(round_trip --rounds 1 --records 100)
bench_smoke_test(kafka_fetch --rounds 1 --gib 0.05)
bench_smoke_test(floor ${CMAKE_CURRENT_BINARY_DIR} --records 20000) # more than its ring holds

# The counts of a commit stay within their budget, which is that of the preset release. The release check runs it.
add_test(NAME "bench: commit_cost"
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_SOURCE_DIR}/bench/commits/commit_cost.py --build ${CMAKE_BINARY_DIR} --by-thread --by-call
    $<TARGET_FILE:pessoa>)
set_tests_properties("bench: commit_cost" PROPERTIES TIMEOUT 300 LABELS "bench;long" SKIP_RETURN_CODE 77 PROCESSORS ${busy_slots}
  ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/bench/beside_kafka"
  REQUIRED_FILES "$<TARGET_FILE:steady_client>;$<TARGET_FILE:count_allocations>")
