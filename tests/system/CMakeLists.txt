# The real binary, end to end: one ctest per file; each makes its own world (world.py).
add_executable(plain_client plain_client.cpp)
target_link_libraries(plain_client PRIVATE pessoa_wire)
set(files apply apply_rights backup_queues bucket_catalogs bucket_command bucket_unsaved
  cluster cold_reads compaction consume coordinator csv_types dev erasure events files formats group_lag group_list hints http index kafka kill leases listeners lost_files machine manual
  monitoring names offsets queue queue_command queue_dead queue_metrics reach reader_floors records recover rejoin search settings_doc settings_files start streams tables topic tutorial)
foreach(file ${files})
  add_test(NAME system.${file} COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${file}_test.py)
  set_tests_properties(system.${file} PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_PLAIN_CLIENT=$<TARGET_FILE:plain_client>;PYTHONDONTWRITEBYTECODE=1" TIMEOUT ${end_to_end_timeout})
endforeach()
foreach(file bucket_credentials bucket_stores bucket_story)
  add_test(NAME system.${file} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file}_test.py)
endforeach()
set_tests_properties(system.bucket_credentials system.bucket_stores system.bucket_story PROPERTIES TIMEOUT ${end_to_end_timeout} ENVIRONMENT
  "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_STORES_TEST=$<TARGET_FILE:test_stores>;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/connect:${CMAKE_SOURCE_DIR}/tests/chaos")
add_test(NAME system.eviction_checks COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/eviction_checks_test.py)
set_tests_properties(system.eviction_checks PROPERTIES TIMEOUT ${end_to_end_timeout} ENVIRONMENT
  "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/connect:${CMAKE_SOURCE_DIR}/tests/chaos")
add_test(NAME system.mirror_metrics COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mirror_metrics_test.py)
set_tests_properties(system.mirror_metrics PROPERTIES TIMEOUT ${end_to_end_timeout} ENVIRONMENT
  "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp")
foreach(file columns_travel mirror mirror_clients mirror_faults mirror_groups mirror_promotion mirror_sources owners views_travel writers)
  pessoa_python_test(system ${file} DEBIAN owners)
  set_tests_properties(system.${file} PROPERTIES TIMEOUT ${end_to_end_timeout} ENVIRONMENT
    "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/kafka")
endforeach()
set_tests_properties(system.monitoring system.reach PROPERTIES SKIP_RETURN_CODE 77) # where no network of its own is to be had
# These run clusters of `pessoa dev` on the default ports, which a node that is started again must get back.
set_tests_properties(system.dev system.kafka system.tutorial PROPERTIES RESOURCE_LOCK default-ports)
set_tests_properties(system.tutorial PROPERTIES RUN_SERIAL ON) # its page has no warning that a default port is taken
# For secured_world.py, and for kafka_wire.py, which reads the definitions of Kafka's messages.
set_property(TEST system.apply system.apply_rights system.backup_queues system.bucket_catalogs system.bucket_unsaved system.group_list system.index system.leases
  system.coordinator system.queue system.queue_command system.queue_dead system.queue_metrics APPEND PROPERTY ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/kafka")
add_test(NAME system.nearby COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/nearby_test.py)
add_test(NAME system.evicted COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/evicted_test.py)
add_test(NAME system.local_start COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/local_start_test.py)
add_test(NAME system.load COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/load_test.py)
add_test(NAME system.retention COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/retention_test.py)
set_tests_properties(system.retention system.nearby system.evicted system.load system.local_start PROPERTIES TIMEOUT ${end_to_end_timeout}
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/kafka")

set(every_command system.hints system.manual) # they walk through the help
pessoa_starts(pessoa-streams ${every_command} system.erasure system.evicted system.index system.leases system.load system.mirror_promotion system.names system.nearby system.offsets system.owners
  system.mirror_clients system.records system.retention system.search system.streams system.tables system.tutorial system.views_travel)
pessoa_starts(pessoa-connect ${every_command} system.search system.erasure system.settings_files system.evicted system.mirror_clients system.mirror_promotion)
pessoa_starts(pessoa-console ${every_command} system.search)
pessoa_starts(pessoa-sim ${every_command} system.settings_files)
pessoa_limit_programs()
