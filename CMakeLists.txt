# Pessoa. One library per folder, so that the link line is the layer rule (docs/internals/architecture.md).
cmake_minimum_required(VERSION 4.4)
project(pessoa VERSION 0.7.0 LANGUAGES C CXX)

# Somebody else's project brings us in (FetchContent): it gets the client, and nothing is built beside it.
if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/client_alone.cmake)
  return()
endif()

option(PESSOA_FUZZ "Build the libFuzzer targets (clang only) and what they link, nothing else" OFF)
set(PESSOA_SANITIZE "" CACHE STRING "address,undefined or thread")
set(PESSOA_CAF_PREFIX "" CACHE PATH "A CAF core built elsewhere (scripts/setup --tsan)")

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# scripts/setup touches this file when it has installed something, which CMake may not have found before.
file(GLOB setup_stamp CONFIGURE_DEPENDS third_party/installed)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${setup_stamp})

# The Python of the tests and of the package, from scripts/setup. Building the programs does not need it.
set(PESSOA_PYTHON ${PROJECT_SOURCE_DIR}/third_party/venv/bin/python3)

include(cmake/toolchain.cmake)
include(cmake/dependencies.cmake)
include(GNUInstallDirs)

# The fuzz preset builds its targets and what they link; a folder adds nothing by itself.
set(only_what_is_linked "")
if(PESSOA_FUZZ)
  set(only_what_is_linked EXCLUDE_FROM_ALL)
endif()
foreach(folder schema protocol persistence actors api kafka node client services/streams services/types services/sql services/registry
        services/program services/formats services/reports services/schemas services/load services/backup services/mirror
        services/query services/view services/jobs tools/dev tools/kubernetes tools/cli services/connect services/lake tools/run
        tools/connect tools/status tools/console simulations testkit python)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder} ${only_what_is_linked})
  endif()
endforeach()

if(PESSOA_FUZZ)
  add_subdirectory(tests/fuzz)
else()
  enable_testing()
  if(Catch2_FOUND)
    add_subdirectory(tests)
  else()
    message(STATUS "The tests are not built: they need Catch2, which scripts/setup installs")
  endif()
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/bench/CMakeLists.txt)
    add_subdirectory(bench)
  endif()
  include(cmake/install.cmake)
  include(cmake/short_tier.cmake)
endif()
