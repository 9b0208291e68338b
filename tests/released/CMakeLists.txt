# The data of all releases opens whole, the programs of the last one work unchanged, and the interfaces have only grown.
# Most tests are those of today's examples: PESSOA_EXAMPLE_SOURCES gives them a release's folder in place of examples/.
set(tests ${CMAKE_SOURCE_DIR}/tests)
set(python ${PESSOA_PYTHON} -B)

foreach(interface http rpc)
  add_test(NAME released.${interface}_growth COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${interface}_growth_test.py)
  set_tests_properties(released.${interface}_growth PROPERTIES TIMEOUT 120)
endforeach()

set(path ${tests}/system ${tests}/chaos ${tests}/connect ${tests}/security ${tests}/sql ${CMAKE_SOURCE_DIR}/kafka)
list(JOIN path : path)
foreach(kind connector query)
  add_test(NAME released.${kind}_states COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_${kind}_states_test.py)
  set_tests_properties(released.${kind}_states PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${path}" TIMEOUT ${end_to_end_timeout})
endforeach()
pessoa_starts(pessoa-connect released.connector_states)
pessoa_starts(pessoa-streams released.query_states)

# released_test(NAME [NEEDS fixture] [STARTS programs...] [ENVIRONMENT NAME=VALUE...] COMMAND words...): a test of ${release},
# whose programs are in ${sources}. One that needs a fixture has C++ to build, and is long.
function(released_test name)
  cmake_parse_arguments(arg "" "NEEDS" "STARTS;ENVIRONMENT;COMMAND" ${ARGN})
  set(test released.${release}.${name})
  set(path ${CMAKE_BINARY_DIR}/python/package ${tests}/system ${tests}/security ${tests}/chaos ${tests}/connect)
  list(JOIN path : path)
  set(environment PESSOA_BIN=$<TARGET_FILE:pessoa> PESSOA_EXAMPLE_SOURCES=${sources} PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp
    PYTHONPATH=${path} PYTHONDONTWRITEBYTECODE=1 ${arg_ENVIRONMENT})
  add_test(NAME ${test} COMMAND ${arg_COMMAND})
  set_tests_properties(${test} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT ${end_to_end_timeout})
  if(arg_NEEDS)
    set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED released.${release}.${arg_NEEDS} LABELS long)
  endif()
  foreach(program IN LISTS arg_STARTS)
    pessoa_starts(${program} ${test})
  endforeach()
endfunction()

# released_build(NAME PROJECT PACKAGE FIXTURE): the fixture NAME builds PROJECT into ${built}/NAME, against the PACKAGE that
# FIXTURE installs.
function(released_build name project package fixture)
  set(test released.${release}.${name})
  set(flags "${CMAKE_CXX_FLAGS} -O0")
  if(PESSOA_SANITIZE) # the installed libraries need its runtime
    string(APPEND flags " -fsanitize=${PESSOA_SANITIZE}")
  endif()
  add_test(NAME ${test}
    COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test ${project} ${built}/${name}
      --build-generator ${CMAKE_GENERATOR} --build-noclean --build-options
      -Dpessoa_ROOT=${package} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} "-DCMAKE_CXX_FLAGS=${flags}" -DCMAKE_BUILD_TYPE=None
      "-DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}")
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED ${fixture} FIXTURES_SETUP ${test} TIMEOUT 600 LABELS long)
endfunction()

get_filename_component(released ${CMAKE_SOURCE_DIR}/../shared/released ABSOLUTE)
if(NOT EXISTS ${released}/check)
  pessoa_limit_programs()
  return()
endif()

# The clusters of all releases have the same fixed addresses, so one runs at a time.
file(GLOB releases CONFIGURE_DEPENDS RELATIVE ${released} ${released}/*/stopped.tar.zst)
list(TRANSFORM releases REPLACE "/.*" "")
foreach(release IN LISTS releases)
  set(sources ${released}/${release})
  released_test(data STARTS pessoa-streams pessoa-connect
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_data_test.py Released.test_data_opens_whole)
  set_tests_properties(released.${release}.data PROPERTIES RESOURCE_LOCK released-addresses COST ${starts_early})
  if(EXISTS ${sources}/cluster.py) # it has three nodes
    released_test(missing_node COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/missing_node_test.py)
    set_tests_properties(released.${release}.missing_node PROPERTIES RESOURCE_LOCK released-addresses)
  endif()
  if(release STREQUAL "63af63f")
    released_test(offsets COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_data_test.py
      Released.test_offsets_of_63af63f_are_read_in_kafkas_format)
    set_tests_properties(released.${release}.offsets PROPERTIES RESOURCE_LOCK released-addresses)
  elseif(release STREQUAL "ed998e20")
    released_test(flags STARTS pessoa-streams COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_data_test.py
      Released.test_the_flags_of_ed998e20_go_on_in_sql)
    set_tests_properties(released.${release}.flags PROPERTIES RESOURCE_LOCK released-addresses)
  endif()
endforeach()

# The test kit gets a prefix of its own: the fixture installed_package is the client alone.
set(with_testkit ${CMAKE_CURRENT_BINARY_DIR}/installed)
foreach(component client testkit)
  add_test(NAME released.install_${component}
    COMMAND ${CMAKE_COMMAND} --install ${CMAKE_BINARY_DIR} --prefix ${with_testkit} --component ${component})
  set_tests_properties(released.install_${component} PROPERTIES
    FIXTURES_SETUP installed_testkit RESOURCE_LOCK installed_testkit TIMEOUT 60 LABELS long)
endforeach()

# The commit in the last row of the table of releases names the folder.
file(STRINGS ${CMAKE_SOURCE_DIR}/docs/releases.md rows REGEX "^\\| [0-9.]+ \\| `")
list(GET rows -1 row)
string(REGEX REPLACE ".*`(.*)`.*" "\\1" release "${row}")
set(sources ${released}/${release}/programs)
set(built ${CMAKE_CURRENT_BINARY_DIR}/${release})

released_test(interfaces COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_interfaces_test.py)
released_test(connector_files STARTS pessoa-connect
  COMMAND ${python} ${tests}/connect/connect_examples_test.py Examples.test_each_file_is_valid)
released_test(connectors STARTS pessoa-connect COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_connectors_test.py)
released_test(apply
  COMMAND ${python} ${tests}/system/apply_test.py SecuredCluster.test_the_example_is_applied_once_and_a_new_password_is_noticed)
released_test(pycapnp
  COMMAND ${python} ${tests}/interop/pycapnp_test.py Rpc.test_the_example_creates_produces_and_consumes_through_each_node)
if(TARGET pessoa_python AND NOT PESSOA_SANITIZE) # tests/python reports a package that is missing
  set(pytest ${PESSOA_PYTHON} -m pytest -q -p no:cacheprovider)
  set(plugins PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 PYTEST_PLUGINS=pessoa.pytest_plugin)
  released_test(python ENVIRONMENT ${plugins}
    COMMAND ${pytest}
      ${tests}/python/python_examples_test.py::test_the_first_example_survives_a_leader
      ${tests}/python/python_examples_test.py::test_a_producer_and_the_asyncio_example_neither_lose_nor_repeat_a_record
      ${tests}/python/python_keys_test.py::test_the_guides_account_is_never_overdrawn
      ${tests}/python/python_plugin_test.py::test_the_example_sees_a_record_twice_without_idempotence)
  released_test(python_queue_worker ENVIRONMENT ${plugins} COMMAND ${pytest} ${tests}/python/python_queue_examples_test.py -k "not cpp")
  released_test(queue_worker NEEDS build ENVIRONMENT ${plugins} PESSOA_EXAMPLES=${built}/build
    COMMAND ${pytest} ${tests}/python/python_queue_examples_test.py -k cpp)
  released_test(shop STARTS pessoa-streams pessoa-connect ENVIRONMENT ${plugins}
    COMMAND ${pytest} ${tests}/python/python_shop_test.py::test_results_are_exact_and_wrong_ones_are_found)
endif()

released_build(build ${sources} ${CMAKE_BINARY_DIR}/installed installed_package)
released_test(client NEEDS build ENVIRONMENT PESSOA_EXAMPLES=${built}/build
  COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/released_client_test.py)
released_test(group NEEDS build ENVIRONMENT PESSOA_GROUP_EXAMPLE=${built}/build/group
  COMMAND ${python} ${tests}/interop/native_groups_test.py Natives.test_the_example)
set_tests_properties(released.${release}.group PROPERTIES FAIL_REGULAR_EXPRESSION skipped)
released_test(transfer NEEDS build ENVIRONMENT PESSOA_TRANSFER=${built}/build/transfer
  COMMAND ${python} ${tests}/chaos/bank_test.py --clients native)
released_test(streams NEEDS build ENVIRONMENT PESSOA_EXAMPLES=${built}/build
  COMMAND ${python} ${tests}/streams/examples_test.py Examples.test_words_are_counted_exactly_although_workers_are_killed
    Examples.test_revenue_comes_by_minute_and_a_bad_order_becomes_a_dead_letter)
released_test(own_connector NEEDS build ENVIRONMENT PESSOA_EXAMPLES=${built}/build
  COMMAND ${python} ${tests}/connect/connect_examples_test.py Examples.test_own_connectors_move_records_once)

released_build(build_testkit ${sources}/testkit ${with_testkit} installed_testkit)
released_test(testkit NEEDS build_testkit ENVIRONMENT PESSOA_BUILT_TESTKIT_EXAMPLE=${built}/build_testkit
  COMMAND ${python} ${tests}/testkit/example_test.py ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} -O0
    Example.test_it_finds_double_billing_with_a_seed_that_repeats_it Example.test_it_passes_with_a_transaction)
pessoa_limit_programs()
