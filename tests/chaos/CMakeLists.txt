# Real nodes in trouble, one ctest per scenario; and the judge, which needs no node. Longer: PESSOA_CHAOS_SECONDS=600.
pessoa_program_folder(command_alone) # for long tests of the release check, whose results then outlive changes to the other programs
add_test(NAME "chaos: judge" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/judge_test.py)
set_tests_properties("chaos: judge" PROPERTIES TIMEOUT 60 LABELS chaos)
foreach(scenario kill power pause roll cuts disk broken_disk hung_disk fenced_disk)
  add_test(NAME "chaos: ${scenario}" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/chaos_test.py ${scenario})
  set_tests_properties("chaos: ${scenario}" PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" SKIP_RETURN_CODE 77 TIMEOUT 7200 LABELS chaos)
endforeach()
set_property(TEST "chaos: hung_disk" "chaos: fenced_disk" APPEND PROPERTY ENVIRONMENT "PESSOA_SLOW_DISK=$<TARGET_FILE:slow_disk>")
foreach(scenario cut_link cut_link_all_needed cut_from_followers cut_from_controller cut_from_distant_controller isolated
                 isolated_controller one_way one_way_controller full_disk lone_survivor)
  add_test(NAME "chaos: partial ${scenario}"
    COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/partial_failures_test.py ${scenario})
  set_tests_properties("chaos: partial ${scenario}" PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" SKIP_RETURN_CODE 77 TIMEOUT 600 LABELS chaos)
endforeach()
set(stale_disks one_stale one_stale_snapshot one_stale_under_load two_stale three_stale folder_removed offsets_removed
  metadata_removed deleted_keys copy_beside_original late_node_sets_aside late_node_refuses stale_and_absent_voter
  rolled_back_in_place stop_after_commit older_partitions_wait rollback_is_outwaited wait_is_ended journal_without_folder
  rolled_back_majority)
set(damage leader_bit_flip leader_cut_short stopped_leader_cut_short follower_scrub follower_verify last_copy
  metadata_bit_flip sole_metadata_bit_flip)
set(scaling grow_and_shrink interrupted_moves rolling_restart replaced_volumes unclean_election bad_requests)
set(backup other_sizes interrupted repeated kafka_details bad_backups)
set(streams_unclean shorter_log level_log longer_log aggregate)
foreach(kind stale_disks damage scaling backup streams_unclean)
  foreach(scenario ${${kind}})
    add_test(NAME "chaos: ${kind} ${scenario}" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py ${scenario})
    set_tests_properties("chaos: ${kind} ${scenario}" PROPERTIES
      ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" TIMEOUT 600 LABELS chaos)
  endforeach()
endforeach()
add_test(NAME "chaos: actors" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/actors_test.py)
set_tests_properties("chaos: actors" PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" TIMEOUT 300 LABELS chaos)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/releases.md)
execute_process(COMMAND ${CMAKE_SOURCE_DIR}/scripts/build-release --last
  OUTPUT_VARIABLE last_release OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
add_test(NAME "chaos: the last release is built"
  COMMAND ${CMAKE_SOURCE_DIR}/scripts/build-release ${last_release} pessoa pessoa-streams pessoa-connect)
set_tests_properties("chaos: the last release is built" PROPERTIES FIXTURES_SETUP last_release RUN_SERIAL ON TIMEOUT 7200 LABELS "chaos;long")
set(old_command ${CMAKE_SOURCE_DIR}/build/releases/${last_release}/build/release/pessoa)

add_test(NAME "chaos: upgrade" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py)
set_tests_properties("chaos: upgrade" PROPERTIES FIXTURES_REQUIRED last_release TIMEOUT 600 LABELS "chaos;long"
  ENVIRONMENT "PESSOA_BIN=${command_alone}/pessoa;PESSOA_OLD_BIN=${old_command}")
add_test(NAME "chaos: upgrade of a pipeline" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_pipeline_test.py)
set_tests_properties("chaos: upgrade of a pipeline" PROPERTIES FIXTURES_REQUIRED last_release TIMEOUT 900 LABELS "chaos;long"
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_OLD_BIN=${old_command};PYTHONPATH=${CMAKE_SOURCE_DIR}/examples/shop")
add_test(NAME "chaos: keys on the last release" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_SOURCE_DIR}/tests/keys/last_release_test.py)
set_tests_properties("chaos: keys on the last release" PROPERTIES FIXTURES_REQUIRED last_release TIMEOUT 120 LABELS "chaos;long"
  ENVIRONMENT "PESSOA_BIN=${command_alone}/pessoa;PESSOA_OLD_BIN=${old_command};PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/console")
add_test(NAME "chaos: steps of the upgrade" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_steps_test.py)
set(tests ${CMAKE_SOURCE_DIR}/tests)
set_tests_properties("chaos: steps of the upgrade" PROPERTIES FIXTURES_REQUIRED last_release TIMEOUT 300 LABELS "chaos;long"
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_OLD_BIN=${old_command};PYTHONPATH=${tests}/system:${tests}/security:${CMAKE_SOURCE_DIR}/kafka")
add_test(NAME "chaos: forming" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/forming_test.py)
set_tests_properties("chaos: forming" PROPERTIES
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" SKIP_RETURN_CODE 77 TIMEOUT 600 LABELS chaos)
# They run alone: beside other tests a node's network thread can wait a second for a core, and its links are rightly renewed.
foreach(name "chaos: sites" "chaos: sites for ten minutes")
  add_test(NAME ${name} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/distance_test.py)
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" RUN_SERIAL ON TIMEOUT 1800 LABELS chaos)
endforeach()
set_property(TEST "chaos: sites for ten minutes" APPEND PROPERTY ENVIRONMENT PESSOA_CHAOS_SECONDS=600)
add_executable(transfer ${CMAKE_SOURCE_DIR}/examples/transfer.cpp)
target_link_libraries(transfer PRIVATE pessoa_client)
add_test(NAME "chaos: bank" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/bank_test.py)
set_tests_properties("chaos: bank" PROPERTIES
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_TRANSFER=$<TARGET_FILE:transfer>" TIMEOUT 1200 LABELS chaos)
add_test(NAME "chaos: restarts of workers" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/supervised_test.py)
set_tests_properties("chaos: restarts of workers" PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" TIMEOUT 120 LABELS chaos)
add_test(NAME "chaos: streams" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/stream_faults_test.py)
set_tests_properties("chaos: streams" PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" TIMEOUT 1200 LABELS chaos)
add_test(NAME "chaos: mixed judge" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_judge_test.py)
set_tests_properties("chaos: mixed judge" PROPERTIES TIMEOUT 60 LABELS chaos)
if(TARGET pessoa_python AND NOT PESSOA_SANITIZE) # an interpreter without the sanitizer's runtime cannot load the module
  add_test(NAME "chaos: mixed" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_test.py)
  add_test(NAME "chaos: mixed sites" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_test.py --sites)
  add_test(NAME "chaos: mixed without bucket" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_test.py --no-bucket)
  set_tests_properties("chaos: mixed" "chaos: mixed sites" "chaos: mixed without bucket" PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 7200 LABELS "chaos;long"
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${CMAKE_BINARY_DIR}/python/package")
  add_test(NAME "chaos: shop" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/shop_test.py)
  set_tests_properties("chaos: shop" PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 7200 LABELS "chaos;long"
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${CMAKE_BINARY_DIR}/python/package:${CMAKE_SOURCE_DIR}/examples/shop")
endif()
# Under a sanitizer, the clients take their module from the preset dev. `scripts/check --nodes` builds it.
set(package ${CMAKE_BINARY_DIR}/python/package)
if(PESSOA_SANITIZE)
  set(package ${CMAKE_SOURCE_DIR}/build/dev/python/package)
endif()
if(TARGET pessoa_python)
  foreach(mode io_uring io_uring-refused off "io_uring --cpus 8")
    set(name "chaos: mixed journal ${mode}")
    separate_arguments(words UNIX_COMMAND "${mode}")
    add_test(NAME ${name} COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_test.py --journal ${words})
    set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 7200 LABELS "chaos;long"
      ENVIRONMENT "PESSOA_BIN=${command_alone}/pessoa;PYTHONPATH=${package}")
  endforeach()
endif()

# These have librdkafka in their process, and send Kafka requests of their own. The first two kinds follow the requests of Debian's.
set(producers abort_after_lost_answer abort_before_late_request retry_at_new_replica overtaken_first_batch coordinator_behind
  overtaken_at_new_leader topic_created_again end_at_marker replaced_at_same_address)
set(consumers move_during_offset_fetch assignment_during_offset_fetch offset_beyond_an_unconfirmed_leader)
set(full_disks filled_by_transaction last_byte group_reads evicted without_retention without_retention_in_one_segment held_by_queue)
set(path ${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/kafka)
set(real_disks frozen_while_idle frozen_under_load greedy_neighbour)
foreach(kind producers consumers full_disks real_disks)
  set(python ${PESSOA_PYTHON} -B)
  if(kind MATCHES "producers|consumers")
    set(python ${debian_python})
  endif()
  foreach(scenario ${${kind}})
    add_test(NAME "chaos: ${kind} ${scenario}" COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py ${scenario})
    set_tests_properties("chaos: ${kind} ${scenario}" PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600 LABELS chaos
      ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp;PYTHONPATH=${path}")
  endforeach()
endforeach()
foreach(scenario ${real_disks})
  add_test(NAME "chaos: real_disks ${scenario} without io_uring" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/real_disks_test.py ${scenario})
  set_tests_properties("chaos: real_disks ${scenario} without io_uring" PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600 LABELS chaos
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;REFUSE_IO_URING=1;PYTHONPATH=${path}")
endforeach()

add_test(NAME "chaos: failover" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/failover_test.py)
set_tests_properties("chaos: failover" PROPERTIES ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" RUN_SERIAL ON TIMEOUT 600 LABELS "chaos;long")

# Variants of faults that the short tier has in another form, and the longest operations.
pessoa_long_tests(
  "chaos: partial cut_link_all_needed" "chaos: partial cut_from_followers" "chaos: partial cut_from_distant_controller"
  "chaos: partial isolated_controller" "chaos: partial one_way_controller"
  "chaos: stale_disks one_stale_snapshot" "chaos: stale_disks stale_and_absent_voter" "chaos: damage stopped_leader_cut_short"
  "chaos: partial cut_from_controller" "chaos: stale_disks late_node_refuses" "chaos: stale_disks three_stale" "chaos: roll"
  "chaos: stale_disks rolled_back_majority"
  "chaos: stale_disks offsets_removed" "chaos: fenced_disk" "chaos: scaling grow_and_shrink"
  "chaos: producers coordinator_behind" "chaos: full_disks filled_by_transaction" "chaos: full_disks last_byte"
  "chaos: full_disks group_reads" "chaos: producers abort_after_lost_answer" "chaos: producers abort_before_late_request"
  "chaos: stale_disks rolled_back_in_place" "chaos: stale_disks stop_after_commit" "chaos: stale_disks rollback_is_outwaited"
  "chaos: real_disks frozen_under_load" "chaos: real_disks greedy_neighbour" "chaos: real_disks frozen_while_idle without io_uring"
  "chaos: real_disks frozen_under_load without io_uring"
  "chaos: full_disks without_retention" "chaos: full_disks evicted" "chaos: backup other_sizes" "chaos: sites for ten minutes"
  "chaos: streams_unclean shorter_log" "chaos: streams_unclean level_log" "chaos: streams_unclean aggregate")

pessoa_starts(pessoa-streams "chaos: upgrade of a pipeline" "chaos: streams" "chaos: streams_unclean longer_log")
pessoa_starts(pessoa-connect "chaos: upgrade of a pipeline" "chaos: scaling unclean_election")
pessoa_limit_programs()
