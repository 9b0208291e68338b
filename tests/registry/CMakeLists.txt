pessoa_test(registry
  SOURCES
    avro_test.cpp
    columns_test.cpp
    json_schema_test.cpp
    protobuf_test.cpp
    store_test.cpp
  LINK pessoa_registry)

# In the test kit's world, with copies of the store's sources that have the bugs of plants/.
pessoa_read_plants(${CMAKE_CURRENT_SOURCE_DIR}/plants)
pessoa_plant_copy(../../services/registry/store/store_log.cpp planted_log)
pessoa_plant_copy(../../services/registry/store/store_state.cpp planted_state)
pessoa_test(registry_simulation SOURCES simulation_test.cpp LINK pessoa_registry_store_planted pessoa_registry pessoa_testkit)
add_library(pessoa_registry_store_planted OBJECT ${planted_log} ${planted_state})
target_link_libraries(pessoa_registry_store_planted PRIVATE pessoa_registry)
target_compile_options(pessoa_registry_store_planted PRIVATE ${test_flags})

# The commands on real nodes.
set(folders system chaos connect console security registry)
list(TRANSFORM folders PREPEND ${CMAKE_SOURCE_DIR}/tests/)
list(JOIN folders : python_path)
set(environment "PESSOA_BIN=$<TARGET_FILE:pessoa>" "PYTHONPATH=${python_path}:${CMAKE_SOURCE_DIR}/kafka")
foreach(part saved_schemas command connect import guard produce_consume remote sql pipeline provenance client_forms encoding_checks columns refusals)
  add_test(NAME registry.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py)
  set_tests_properties(registry.${part} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 600 COST ${starts_early} PROCESSORS ${busy_slots})
endforeach()

# The REST API. Development runs `pessoa dev up`.
foreach(entry rest:rest_test.py:Routes rest_scales:rest_test.py:Scales rest_secured:rest_test.py:Secured rest_dev:rest_test.py:Development
    failures:failures_test.py:Failures.test_short failures_long:failures_test.py:Failures.test_long)
  string(REPLACE ":" ";" entry ${entry})
  list(POP_FRONT entry name file cases)
  add_test(NAME registry.${name} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${cases})
  set_tests_properties(registry.${name} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 900 COST ${starts_early} PROCESSORS ${busy_slots})
endforeach()
set_tests_properties(registry.rest_dev PROPERTIES RESOURCE_LOCK default-ports)
pessoa_long_tests(registry.failures_long)

pessoa_starts(pessoa-streams registry.pipeline registry.produce_consume registry.remote registry.sql registry.provenance
  registry.client_forms registry.encoding_checks registry.columns)
pessoa_starts(pessoa-connect registry.connect registry.provenance)
pessoa_starts(pessoa-console registry.failures registry.remote registry.rest registry.rest_scales registry.rest_dev registry.rest_secured registry.provenance
  registry.client_forms)
pessoa_limit_programs()
