# The test kit: users' programs as threads of the simulator's world. cmake/install.cmake makes the shared library.
pessoa_library(pessoa_testkit PRECOMPILED pessoa_actor_headers
  SOURCES
    cluster_setup.cpp
    fault_schedule.cpp
    incarnation.cpp
    program_host.cpp
    queries.cpp
    scheduler.cpp
    seed_series.cpp
    story_lines.cpp
    timeline_file.cpp
    turn_thread.cpp
    world.cpp
  LINK pessoa_sim_core pessoa_client pessoa_toml fmt::fmt)
target_include_directories(pessoa_testkit PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
