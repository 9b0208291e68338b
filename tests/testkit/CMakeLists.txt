# Against the shared libraries, as users link them.
set(listener ${CMAKE_SOURCE_DIR}/testkit/catch2_listener.cpp)
pessoa_test(testkit
  SOURCES
    applications_test.cpp
    bad_input_test.cpp
    faults_test.cpp
    programs_test.cpp
    queues_test.cpp
    reported_cases.cpp
    tables_test.cpp
    ${listener}
  LINK pessoa_testkit_shared)
# It also uses the workers' own reader.
pessoa_test(testkit_reading SOURCES reading_test.cpp LINK pessoa_testkit pessoa_client_worker)
pessoa_compile_alone(${listener})
set_source_files_properties(${listener} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
foreach(folder client services/streams testkit)
  target_include_directories(test_testkit PRIVATE ${CMAKE_SOURCE_DIR}/${folder}/include)
endforeach()

add_test(NAME "testkit: what a test's process prints"
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/reports_test.py $<TARGET_FILE:test_testkit>)
set(example_flags "${CMAKE_CXX_FLAGS} -O0")
if(PESSOA_SANITIZE) # the installed libraries need its runtime
  string(APPEND example_flags " -fsanitize=${PESSOA_SANITIZE}")
endif()
add_test(NAME "testkit: the example, against the installed package"
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/example_test.py ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} "${example_flags}")
set_tests_properties("testkit: what a test's process prints" "testkit: the example, against the installed package" PROPERTIES TIMEOUT 600)
pessoa_long_tests("testkit: the example, against the installed package")
