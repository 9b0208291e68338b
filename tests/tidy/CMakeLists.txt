# One ctest per rule of tidy.py, and the self-test that plants one violation per rule.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tidy.py seams.py)
execute_process(
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --list
  OUTPUT_VARIABLE rules OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" rules "${rules}")
foreach(rule IN LISTS rules)
  add_test(NAME "tidy: ${rule}"
    COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --root ${CMAKE_SOURCE_DIR} --build ${CMAKE_BINARY_DIR} ${rule})
  set_tests_properties("tidy: ${rule}" PROPERTIES TIMEOUT 180 LABELS tidy PROCESSORS ${busy_slots})
endforeach()
add_test(NAME "tidy: every rule finds its planted violation"
  COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)
set_tests_properties("tidy: every rule finds its planted violation" PROPERTIES TIMEOUT 120 LABELS tidy)

# clang-tidy. After a change to a common header it keeps every core busy for minutes, so it runs alone.
add_test(NAME "tidy: clang-tidy"
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py --build ${CMAKE_BINARY_DIR})
set_tests_properties("tidy: clang-tidy" PROPERTIES TIMEOUT 3000 RUN_SERIAL ON LABELS tidy)
add_test(NAME "tidy: clang-tidy reports new files only" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set_tests_properties("tidy: clang-tidy reports new files only" PROPERTIES TIMEOUT 120 LABELS tidy)

# The linter and the type checker of Python, with .flake8 and mypy.ini; scripts/setup installs them.
add_test(NAME "tidy: flake8" COMMAND ${PESSOA_PYTHON} -m flake8)
add_test(NAME "tidy: mypy" COMMAND ${PESSOA_PYTHON} -m mypy --cache-dir ${CMAKE_BINARY_DIR}/mypy)
set_tests_properties("tidy: flake8" "tidy: mypy" PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} TIMEOUT 180 LABELS tidy
  PROCESSORS ${busy_slots})

# `scripts/test --changed` runs these on the changed files instead.
set_property(TEST "tidy: format" "tidy: clang-tidy" "tidy: flake8" "tidy: mypy" APPEND PROPERTY LABELS linter)
set_tests_properties("tidy: format" PROPERTIES SKIP_RETURN_CODE 77) # with another version of clang-format
