# The console end to end: real nodes, the real program, and Debian's Chromium.
foreach(file api guards loads login pages details query queues keys mirrors schemas failover simulation dashboard bucket streams
             status views previews figures advice lookups sessions surroundings subscribers)
  add_test(NAME console.${file} COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/console_${file}_test.py)
  set_tests_properties(console.${file} PROPERTIES COST ${starts_early} TIMEOUT ${end_to_end_timeout} ENVIRONMENT
    "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SANITIZE=${PESSOA_SANITIZE};PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/tests/connect:${CMAKE_SOURCE_DIR}/tests/registry:${CMAKE_SOURCE_DIR}/kafka;PYTHONDONTWRITEBYTECODE=1")
  pessoa_starts(pessoa-console console.${file})
endforeach()
set_property(TEST console.mirrors console.dashboard APPEND PROPERTY ENVIRONMENT "PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp")
set_property(TEST console.status console.views PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/chaos")
set_tests_properties(console.failover PROPERTIES RESOURCE_LOCK default-ports) # it runs `pessoa dev up`
pessoa_long_tests(console.simulation console.surroundings)
pessoa_starts(pessoa-streams console.streams console.api console.details console.status console.views console.advice console.surroundings)
pessoa_starts(pessoa-connect console.api console.details console.status console.views console.advice console.figures console.surroundings)
pessoa_limit_programs()
