# The Python package, against real nodes: one ctest per file.
if(PESSOA_SANITIZE) # an interpreter without the sanitizer's runtime cannot load the module
  return()
endif()
if(NOT TARGET pessoa_python)
  add_test(NAME python.package
    COMMAND sh -c "echo 'The Python package was not built: run scripts/setup, then cmake ${CMAKE_BINARY_DIR}'; exit 1")
  return()
endif()
set(path ${CMAKE_BINARY_DIR}/python/package:${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/security)
set(plugins "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1;PYTEST_PLUGINS=pessoa.pytest_plugin") # the package is not installed
foreach(file access admin aio counters examples groups keys login parity plugin process queue_examples queues read_to_end records shop tasks)
  add_test(NAME python.${file}
    COMMAND ${PESSOA_PYTHON} -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/python_${file}_test.py)
  set_tests_properties(python.${file} PROPERTIES TIMEOUT 300
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp;PYTHONPATH=${path};PYTHONDONTWRITEBYTECODE=1;${plugins}")
endforeach()
set_property(TEST python.queue_examples PROPERTY FIXTURES_REQUIRED built_examples) # tests/client has the fixture
set_property(TEST python.queue_examples APPEND PROPERTY ENVIRONMENT PESSOA_EXAMPLES=${CMAKE_BINARY_DIR}/examples)
pessoa_starts(pessoa-streams python.read_to_end python.shop)
pessoa_starts(pessoa-console python.read_to_end)
pessoa_starts(pessoa-connect python.read_to_end python.shop)
pessoa_limit_programs()
