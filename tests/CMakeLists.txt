# tests/ mirrors the tree: one executable per folder, one ctest per test case.
include(${Catch2_DIR}/Catch.cmake)
include(programs.cmake)

# The tests are written for Catch2 2.
if(Catch2_VERSION VERSION_LESS 3)
  set(fail_without_tests --warn NoTests)
else()
  target_include_directories(Catch2::Catch2 INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/support/catch2_v3)
  set(fail_without_tests --warn UnmatchedTestSpec)
endif()

# What a test asserts runs once and is compiled often: -Og is the quickest level that still inlines. The libraries,
# where the suite's time goes, keep the flags of the preset.
set(PESSOA_TEST_FLAGS -Og CACHE STRING "Optimisation of the sources of tests")
set(test_flags ${PESSOA_TEST_FLAGS})

# For the tests whose subject is Debian's old Kafka clients. All others run in PESSOA_PYTHON.
set(debian_python ${CMAKE_CURRENT_SOURCE_DIR}/interop/debian_python)

# Seconds for one end-to-end test. Under a sanitizer the command starts and works several times slower.
if(PESSOA_SANITIZE)
  set(end_to_end_timeout 1500)
else()
  set(end_to_end_timeout 600)
endif()

# The precompiled headers of tests, for programs without and with actors. Programs are compiled with -fPIE.
pessoa_precompiled(pessoa_test_headers ONLY_GNU PRIVATE_LINK Catch2::Catch2 OPTIONS ${test_flags} -fPIE
  HEADERS ${PESSOA_COMMON_HEADERS} <catch2/catch.hpp>)
pessoa_precompiled(pessoa_actor_test_headers PRIVATE_LINK Catch2::Catch2 pessoa_caf OPTIONS ${test_flags} -fPIE
  HEADERS ${PESSOA_COMMON_HEADERS} ${PESSOA_CAF_HEADERS} <catch2/catch.hpp>)
foreach(headers pessoa_test_headers pessoa_actor_test_headers)
  if(TARGET ${headers})
    set_target_properties(${headers} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
  endif()
endforeach()

# scripts/test gives ctest three slots for each core. A test that mostly waits takes one; one that keeps a core busy takes these.
set(busy_slots 2)

# The COST of tests that take up to a minute. They start first, also in a new build tree, so that none is left running alone.
set(starts_early 60)

# pessoa_long_tests(TEST...): only `scripts/test --all` runs them. Call it after their other labels are set.
function(pessoa_long_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS long)
endfunction()

# pessoa_python_test(FOLDER NAME DEBIAN names...): the test FOLDER.NAME runs NAME_test.py, with Debian's clients if it is among the names.
function(pessoa_python_test folder name)
  cmake_parse_arguments(arg "" "" DEBIAN ${ARGN})
  set(python ${PESSOA_PYTHON} -B)
  if(name IN_LIST arg_DEBIAN)
    set(python ${debian_python})
  endif()
  add_test(NAME ${folder}.${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endfunction()

# pessoa_test(FOLDER [CAF] SOURCES... LINK libs...): builds test_FOLDER. CAF: its files see actors. main() is Debian's.
function(pessoa_test name)
  cmake_parse_arguments(arg "CAF" "" "SOURCES;LINK" ${ARGN})
  add_executable(test_${name} ${arg_SOURCES})
  target_include_directories(test_${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(test_${name} PRIVATE ${arg_LINK} Catch2::Catch2WithMain)
  target_compile_options(test_${name} PRIVATE ${test_flags})
  set_target_properties(test_${name} PROPERTIES UNITY_BUILD ${PESSOA_UNITY} UNITY_BUILD_MODE GROUP)
  pessoa_unity_batches(batch ${arg_SOURCES})
  pessoa_has_coroutines(test_${name})
  if(arg_CAF)
    pessoa_precompile(test_${name} pessoa_actor_test_headers)
  else()
    pessoa_precompile(test_${name} pessoa_test_headers)
  endif()
  catch_discover_tests(test_${name} EXTRA_ARGS ${fail_without_tests} PROPERTIES TIMEOUT 300 PROCESSORS ${busy_slots})
  # The discovery takes any exit status for a count, so a program that a sanitizer stops would just have no tests.
  set(program ${CMAKE_CURRENT_BINARY_DIR}/test_${name})
  file(CONFIGURE OUTPUT ${program}_listed.cmake @ONLY CONTENT [[
if(EXISTS "@program@" AND NOT DEFINED test_@name@_TESTS)
  add_test("test_@name@ lists its tests when it is built" false)
endif()
]])
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${program}_listed.cmake)
endfunction()

# Keeps sources out of the unity batches: their names or macros clash with others in a way that unity_batches.py does not see.
function(pessoa_compile_alone)
  set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

foreach(folder schema protocol persistence actors api kafka node client streams sql registry cli keys connect lake run simulations testkit scripts tidy changed system security backup dev console python chaos interop released packages fuzz bench)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
