pessoa_test(connect
  SOURCES
    change_decoder_test.cpp
    former_offset_test.cpp
    lines_test.cpp
  LINK pessoa_connectors)

# The program on real nodes and servers. S3 and Elasticsearch are stand-ins here, and real in scripts/interop.
set(environment "PESSOA_BIN=$<TARGET_FILE:pessoa>" "PESSOA_EXAMPLES=${CMAKE_BINARY_DIR}/examples"
  "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/chaos")
foreach(part capture_safety check copy debezium deletions doubts examples faults file_identity files http lost_output migrations oracle
    owners positions postgres postgres_sink repeats replaced result_tables rotated_names rotation s3 search select sink_cuts source_columns takeover)
  add_test(NAME connect.${part} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/connect_${part}_test.py)
  set_tests_properties(connect.${part} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 600 COST ${starts_early})
  pessoa_starts(pessoa-connect connect.${part})
endforeach()
set_tests_properties(connect.examples PROPERTIES FIXTURES_REQUIRED built_examples)
set_property(TEST connect.faults APPEND PROPERTY LABELS chaos)
add_executable(own_table own_table.cpp)
target_link_libraries(own_table PRIVATE pessoa_connect_command)
set_property(TEST connect.owners APPEND PROPERTY ENVIRONMENT "PESSOA_OWN_TABLE=$<TARGET_FILE:own_table>")
pessoa_starts(pessoa-streams connect.debezium)
pessoa_starts(pessoa-streams connect.lost_output)
pessoa_starts(pessoa-streams connect.repeats)
pessoa_starts(pessoa-streams connect.deletions)
pessoa_starts(pessoa-streams connect.replaced)
pessoa_starts(pessoa-streams connect.result_tables)
pessoa_starts(pessoa-streams connect.sink_cuts)
pessoa_limit_programs()
