pessoa_test(sql SOURCES text_test.cpp retraction_test.cpp view_test.cpp LINK pessoa_sql)

# The command on real nodes, and beside a real PostgreSQL.
set(environment "PESSOA_BIN=$<TARGET_FILE:pessoa>"
  "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/chaos:${CMAKE_SOURCE_DIR}/tests/connect")
foreach(part equivalence functions insert members oracle postgres reports results saved_forms select split_keys types windows)
  add_test(NAME sql.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/sql_${part}_test.py)
  set_tests_properties(sql.${part} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 600 COST ${starts_early} PROCESSORS ${busy_slots})
  pessoa_starts(pessoa-streams sql.${part})
endforeach()
pessoa_starts(pessoa-connect sql.postgres)
foreach(part pipeline_oracle table_faults table_oracle table_size table_updates)
  add_test(NAME sql.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/sql_${part}_test.py)
  set_tests_properties(sql.${part} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 3600 COST ${starts_early} PROCESSORS ${busy_slots})
  pessoa_starts(pessoa-streams sql.${part})
endforeach()
pessoa_starts(pessoa-connect sql.pipeline_oracle)
set_tests_properties(sql.table_size PROPERTIES LABELS long)
add_test(NAME sql.plants COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/table_plants.py)
set_tests_properties(sql.plants PROPERTIES TIMEOUT 60 REQUIRED_FILES ${CMAKE_SOURCE_DIR}) # it reads the sources that the plants name
pessoa_limit_programs()
