add_library(pessoa_fake_node STATIC fake_node.cpp)
target_link_libraries(pessoa_fake_node PUBLIC pessoa_client)

# The rule of split keys, with the bugs of plants/ to switch on.
pessoa_read_plants(${CMAKE_CURRENT_SOURCE_DIR}/plants)
pessoa_plant_copy(../../client/core/split_keys.cpp planted_split_keys)
pessoa_test(client
  SOURCES
    connect_test.cpp
    consumer_test.cpp
    core_test.cpp
    fetch_plan_test.cpp
    leader_test.cpp
    nearby_reads_test.cpp
    partition_queue_test.cpp
    process_test.cpp
    round_trip_test.cpp
    split_keys_test.cpp
    throughput_bench.cpp
    truncation_test.cpp
    wakeup_test.cpp
    work_plan_test.cpp
    deletion_watch_test.cpp
    reader_position_test.cpp
    overloads_test.cpp
    guarded_stream_test.cpp
  LINK pessoa_fake_node pessoa_client_worker)
target_sources(test_client PRIVATE ${planted_split_keys})
pessoa_compile_alone(${planted_split_keys})
pessoa_compile_alone(leader_test.cpp)
pessoa_compile_alone(overloads_test.cpp)
target_compile_definitions(test_client PRIVATE PESSOA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(test_client PRIVATE -Wno-maybe-uninitialized) # as in client/CMakeLists.txt
endif()

# The examples as users build them: against the installed package only (cmake/install.cmake has the fixture).
add_executable(run_examples run_examples.cpp)
target_include_directories(run_examples PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(run_examples PRIVATE pessoa_fake_node)
set(examples ${CMAKE_BINARY_DIR}/examples)
set(example_flags "${CMAKE_CXX_FLAGS}")
if(PESSOA_SANITIZE) # the installed libraries need its runtime
  string(APPEND example_flags " -fsanitize=${PESSOA_SANITIZE}")
endif()
add_test(NAME "examples: they build against the installed package"
  COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test ${CMAKE_SOURCE_DIR}/examples ${examples}
    --build-generator ${CMAKE_GENERATOR} --build-noclean --build-options
    -Dpessoa_ROOT=${CMAKE_BINARY_DIR}/installed -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
    "-DCMAKE_CXX_FLAGS=${example_flags}" -DCMAKE_BUILD_TYPE=None)
set_tests_properties("examples: they build against the installed package" PROPERTIES
  FIXTURES_REQUIRED installed_package FIXTURES_SETUP built_examples TIMEOUT 600)
add_test(NAME "examples: what the producer writes, the consumer reads"
  COMMAND run_examples ${examples}/producer ${examples}/consumer)
set_tests_properties("examples: what the producer writes, the consumer reads" PROPERTIES
  FIXTURES_REQUIRED built_examples TIMEOUT 120)
