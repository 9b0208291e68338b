# The rules of the commit, with the bugs of plants/ to switch on.
pessoa_read_plants(${CMAKE_CURRENT_SOURCE_DIR}/plants)
pessoa_plant_copy(../../services/lake/table.cpp planted_table)
pessoa_plant_copy(../../services/lake/file_catalog.cpp planted_catalog)
pessoa_test(lake
  SOURCES
    commit_rules_test.cpp
    scalars_test.cpp
  LINK pessoa_lake_format)
target_sources(test_lake PRIVATE ${planted_table} ${planted_catalog})

# The program on real nodes, judged by pyiceberg and DuckDB. Spark, MinIO and a real catalog are in scripts/interop.
set(paths tests/system tests/chaos tests/connect tests/security)
list(TRANSFORM paths PREPEND ${CMAKE_SOURCE_DIR}/)
list(JOIN paths : paths)
foreach(part arrays catalog cuts exactness faults records tables upkeep)
  add_test(NAME lake.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/lake_${part}_test.py)
  set_tests_properties(lake.${part} PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${paths}" TIMEOUT 900
    COST ${starts_early})
  pessoa_starts(pessoa-connect lake.${part})
endforeach()
pessoa_starts(pessoa-streams lake.records)
set_property(TEST lake.faults APPEND PROPERTY LABELS chaos)
pessoa_limit_programs()
