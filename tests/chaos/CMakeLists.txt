# Real nodes in trouble, one ctest per scenario; and the judge, which needs no node. Longer: PESSOA_CHAOS_SECONDS=600.
find_program(PESSOA_PYTHON python3 REQUIRED)
add_test(NAME "chaos: judge" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/judge_test.py)
set_tests_properties("chaos: judge" PROPERTIES TIMEOUT 60 LABELS chaos)
foreach(scenario kill power pause roll cuts disk broken_disk hung_disk)
  add_test(NAME "chaos: ${scenario}" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/chaos_test.py ${scenario})
  set_tests_properties("chaos: ${scenario}" PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" SKIP_RETURN_CODE 77 TIMEOUT 7200 LABELS chaos)
endforeach()
foreach(scenario cut_link cut_link_all_needed cut_from_followers cut_from_controller cut_from_distant_controller isolated
                 isolated_controller one_way one_way_controller full_disk lone_survivor)
  add_test(NAME "chaos: partial ${scenario}"
    COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/partial_failures_test.py ${scenario})
  set_tests_properties("chaos: partial ${scenario}" PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" SKIP_RETURN_CODE 77 TIMEOUT 600 LABELS chaos)
endforeach()
