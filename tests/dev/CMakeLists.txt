# Faults of development clusters, with the real binary and as a user without root.
foreach(file effects run serve spread up)
  add_test(NAME dev.${file} COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${file}_test.py)
  set_tests_properties(dev.${file} PROPERTIES TIMEOUT 600
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_FAULTS_LIBRARY=$<TARGET_FILE:pessoa_faults>;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/system")
endforeach()
# Its killed node must get the default ports back, and any node without --peer-listen takes one of them if it is free.
set_tests_properties(dev.up PROPERTIES RUN_SERIAL ON)
pessoa_limit_programs()
