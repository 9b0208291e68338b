pessoa_test(simulations
  SOURCES
    bucket_test.cpp
    disk_leveldb_test.cpp
    disk_test.cpp
    foreign_clients_test.cpp
    group_history_test.cpp
    kafka_queue_test.cpp
    kafka_style_test.cpp
    loss_check_test.cpp
    mixed_test.cpp
    no_planted_bugs.cpp
    queue_history_test.cpp
    scenario_test.cpp
    seams_test.cpp
    survival_test.cpp
    timeline_test.cpp
    world_test.cpp
  LINK pessoa_sim_command)
pessoa_compile_alone(disk_leveldb_test.cpp)

# The short tier's simulator. It runs the product's own objects, which have no planted bugs or probes, so they are compiled once.
add_executable(plain_sim no_planted_bugs.cpp)
target_link_libraries(plain_sim PRIVATE pessoa_sim_main)

set(environment "PESSOA_BIN=$<TARGET_FILE:pessoa>" "PESSOA_SANITIZE=${PESSOA_SANITIZE}" "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system"
  PYTHONDONTWRITEBYTECODE=1)
set(short_environment ${environment} "PESSOA_SIM=$<TARGET_FILE:plain_sim>" PESSOA_SHORT_TIER=1)
list(APPEND environment "PESSOA_SIM=$<TARGET_FILE:pessoa-sim>")
add_test(NAME simulations.few_seeds COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/seeds_test.py)
set_tests_properties(simulations.few_seeds PROPERTIES
  ENVIRONMENT "${short_environment};PESSOA_FRESH_SEEDS=8" TIMEOUT 1800 PROCESSORS ${busy_slots} COST ${starts_early})

# The long tier runs that file in parts, so that a failed one can be repeated alone. Further arguments are its classes.
function(pessoa_seeds_test name)
  add_test(NAME ${name} COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/seeds_test.py ${ARGN})
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 3600 RUN_SERIAL ON)
  pessoa_long_tests(${name})
endfunction()
pessoa_seeds_test(simulations.seeds Seeds Words)
pessoa_seeds_test(simulations.kept_seeds KeptSeeds)
pessoa_seeds_test(simulations.plants Plants)
if(NOT PESSOA_SANITIZE)
  set(plant_groups 6)
  foreach(group RANGE 1 ${plant_groups})
    pessoa_seeds_test(simulations.cluster_plants_${group} ClusterPlants)
    set_property(TEST simulations.cluster_plants_${group} APPEND PROPERTY ENVIRONMENT PESSOA_PLANT_GROUP=${group}/${plant_groups})
  endforeach()
endif()

add_test(NAME simulations.story COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/story_test.py)
set_tests_properties(simulations.story PROPERTIES
  ENVIRONMENT "PESSOA_SIM=$<TARGET_FILE:pessoa-sim>;PESSOA_BIN=$<TARGET_FILE:pessoa>;PYTHONDONTWRITEBYTECODE=1" TIMEOUT 1800)

add_test(NAME simulations.sites COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/sites_test.py)
set_tests_properties(simulations.sites PROPERTIES ENVIRONMENT "${short_environment}" TIMEOUT 120)
add_test(NAME simulations.planted_sites COMMAND ${PESSOA_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/sites_test.py)
set_tests_properties(simulations.planted_sites PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 120)
pessoa_long_tests(simulations.story simulations.planted_sites)

add_test(NAME simulations.thirty_nodes COMMAND pessoa-sim --scenario ${CMAKE_CURRENT_SOURCE_DIR}/thirty_nodes.toml --seed 1)
set_tests_properties(simulations.thirty_nodes PROPERTIES TIMEOUT 3600)
pessoa_long_tests(simulations.thirty_nodes)

pessoa_starts(pessoa-sim simulations.few_seeds)
pessoa_limit_programs()
