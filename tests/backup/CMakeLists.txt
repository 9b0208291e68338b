# Backups and restores beside other clients, on the real binary.
set(path ${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/connect:${CMAKE_SOURCE_DIR}/tests/chaos:${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/kafka)
foreach(file cut going_on busy_cluster completeness exclusive_restore transfers saved_access bucket_restore safe_restore)
  add_test(NAME backup.${file} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file}_test.py)
  set_tests_properties(backup.${file} PROPERTIES TIMEOUT ${end_to_end_timeout}
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp;PYTHONPATH=${path}")
endforeach()
set_tests_properties(backup.busy_cluster PROPERTIES TIMEOUT 1800)
pessoa_long_tests(backup.busy_cluster)
pessoa_starts(pessoa-streams backup.going_on backup.completeness)
pessoa_starts(pessoa-connect backup.going_on backup.completeness)
pessoa_limit_programs()
