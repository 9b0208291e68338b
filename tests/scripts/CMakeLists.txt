# The scripts' own tests: with stand-ins for apt and for the product, so they need neither.
foreach(group Every Build Interop Setup Demo Wheel)
  string(TOLOWER ${group} name)
  add_test(NAME "scripts: ${name}" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py ${group})
  set_tests_properties("scripts: ${name}" PROPERTIES TIMEOUT 120 LABELS scripts)
endforeach()
set_tests_properties("scripts: wheel" PROPERTIES REQUIRED_FILES ${CMAKE_SOURCE_DIR}/python) # scripts/wheel copies that folder
add_test(NAME "scripts: a red run ends with its reasons"
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/failure_summary_test.py)
set_tests_properties("scripts: a red run ends with its reasons" PROPERTIES TIMEOUT 120 LABELS scripts)
add_test(NAME "scripts: release-check" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/release_check_test.py)
set_tests_properties("scripts: release-check" PROPERTIES TIMEOUT 300 LABELS scripts)
set_tests_properties("scripts: demo" PROPERTIES TIMEOUT 600) # fourteen runs, beside tests that compile
pessoa_long_tests("scripts: demo")
