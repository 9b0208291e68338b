if(NOT PESSOA_SANITIZE) # those builds lack some of the tests that it names
  add_test(NAME changed.selection COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/selection_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(changed.selection PROPERTIES TIMEOUT 180 PROCESSORS ${busy_slots}
    REQUIRED_FILES ${CMAKE_SOURCE_DIR}) # it reads the whole tree
endif()
add_test(NAME changed.command COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/changed_test.py)
set_tests_properties(changed.command PROPERTIES TIMEOUT 300 LABELS scripts)
