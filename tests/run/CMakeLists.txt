pessoa_test(run SOURCES cron_test.cpp endpoint_pace_test.cpp LINK pessoa_cron)

# `pessoa run` on real nodes and servers.
set(paths tests/system tests/chaos tests/connect tests/lake)
list(TRANSFORM paths PREPEND ${CMAKE_SOURCE_DIR}/)
list(JOIN paths : paths)
foreach(part file pipeline schedule worker)
  add_test(NAME run.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/run_${part}_test.py)
  set_tests_properties(run.${part} PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${paths}" TIMEOUT 600)
  pessoa_starts(pessoa-connect run.${part})
endforeach()
pessoa_limit_programs()
