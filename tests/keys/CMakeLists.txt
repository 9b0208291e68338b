# Where keys lie. The rules run with the bugs of plants/ to switch on.
pessoa_read_plants(${CMAKE_CURRENT_SOURCE_DIR}/plants)
pessoa_plant_copy(../../client/core/key_placement.cpp planted_placement)
pessoa_plant_copy(../../tools/cli/topic/copy_order.cpp planted_order)
pessoa_test(keys SOURCES key_placement_test.cpp copy_order_test.cpp LINK pessoa_client)
target_sources(test_keys PRIVATE ${planted_placement} ${planted_order})

# On real nodes.
set(folders system security console connect chaos)
list(TRANSFORM folders PREPEND ${CMAKE_SOURCE_DIR}/tests/)
list(JOIN folders : python_path)
foreach(part partitioner split_tables topic_copy)
  pessoa_python_test(keys ${part} DEBIAN partitioner)
  set_tests_properties(keys.${part} PROPERTIES TIMEOUT ${end_to_end_timeout}
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONPATH=${python_path}:${CMAKE_SOURCE_DIR}/kafka")
endforeach()
pessoa_starts(pessoa-streams keys.partitioner keys.split_tables)
pessoa_starts(pessoa-console keys.partitioner keys.split_tables keys.topic_copy)
pessoa_limit_programs()
