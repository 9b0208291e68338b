pessoa_test(streams
  SOURCES
    bad_input_test.cpp
    commit_delay_test.cpp
    event_time_test.cpp
    flat_json_test.cpp
    join_test.cpp
    local_state_test.cpp
    operators_test.cpp
    reports_test.cpp
    restart_test.cpp
    store_test.cpp
    tables_test.cpp
  LINK pessoa_streams pessoa_sim_disk)

# The library on real nodes, through the examples as users build them (tests/client has the fixture).
add_test(NAME "examples: stream applications" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py)
set_tests_properties("examples: stream applications" PROPERTIES FIXTURES_REQUIRED built_examples TIMEOUT 300
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_EXAMPLES=${CMAKE_BINARY_DIR}/examples")
pessoa_limit_programs()

# Our side of `scripts/interop stream_operators`.
add_executable(streams_cases EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/tests/interop/streams_cases.cpp)
target_link_libraries(streams_cases PRIVATE pessoa_streams)
target_compile_options(streams_cases PRIVATE ${test_flags})
