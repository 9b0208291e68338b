# The extension module. pip builds this folder as a project of its own, with the client alone; the tree's build adds it as a
# folder, and puts the whole package into build/PRESET/python/package for the tests.
cmake_minimum_required(VERSION 4.4)
if(SKBUILD)
  project(pessoa_python LANGUAGES C CXX)
  add_subdirectory(.. tree EXCLUDE_FROM_ALL)
  find_package(Python 3.10 REQUIRED COMPONENTS Interpreter Development.Module)
  find_package(nanobind CONFIG REQUIRED)
  find_package(CapnProto REQUIRED)
else()
  # Debian's interpreter, which has pytest and the Kafka clients.
  set(Python_EXECUTABLE /usr/bin/python3 CACHE FILEPATH "The interpreter that the Python package is built for")
  find_package(Python 3.10 QUIET COMPONENTS Interpreter Development.Module)
  if(Python_FOUND)
    find_package(nanobind CONFIG QUIET PATHS ${PROJECT_SOURCE_DIR}/third_party/nanobind/nanobind/cmake NO_DEFAULT_PATH)
  endif()
  if(NOT nanobind_FOUND)
    message(STATUS "The Python package is not built: it needs python3-dev and nanobind, which scripts/setup installs")
    return()
  endif()
endif()

set(sources
  native/access_binding.cpp
  native/admin_binding.cpp
  native/consumer_binding.cpp
  native/keyed_binding.cpp
  native/conversions.cpp
  native/future.cpp
  native/handover.cpp
  native/module.cpp
  native/process_binding.cpp
  native/producer_binding.cpp
  native/queue_binding.cpp
  native/worker.cpp)
nanobind_add_module(pessoa_python NOMINSIZE PROTECT_STACK NB_SUPPRESS_WARNINGS ${sources})

function(pessoa_native_module target folder)
  target_compile_features(${target} PRIVATE cxx_std_23)
  target_link_libraries(${target} PRIVATE pessoa_client)
  set_target_properties(${target} PROPERTIES OUTPUT_NAME _native LIBRARY_OUTPUT_DIRECTORY ${folder}
    UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0 BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN/lib")
  # The client's symbols and Cap'n Proto stay private, so that the module works beside pycapnp.
  target_link_options(${target} PRIVATE -Wl,--exclude-libs,ALL)
endfunction()

set(package ${CMAKE_CURRENT_BINARY_DIR}/package/pessoa)
pessoa_native_module(pessoa_python ${package})
add_custom_command(TARGET pessoa_python POST_BUILD VERBATIM
  COMMAND ${Python_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/copy_library.py ${package}/lib $<TARGET_FILE:CapnProto::kj>
          $<TARGET_FILE:CapnProto::kj-async> $<TARGET_FILE:CapnProto::capnp> $<TARGET_FILE:CapnProto::capnp-rpc>)

if(SKBUILD)
  install(TARGETS pessoa_python LIBRARY DESTINATION pessoa COMPONENT python)
  install(DIRECTORY ${package}/lib DESTINATION pessoa COMPONENT python)
  file(REAL_PATH /usr/share/doc/libcapnp-dev/copyright licence)
  install(FILES ${licence} DESTINATION pessoa/lib COMPONENT python OPTIONAL)
  return()
endif()

# The module for every Python from 3.12 on. Only scripts/wheel builds it, once it has fetched the headers. nanobind_add_module would
# need such an interpreter too.
block()
  set(Python_INCLUDE_DIRS ${PROJECT_SOURCE_DIR}/third_party/python-headers)
  nanobind_build_library(nanobind-static-abi3 AS_SYSINCLUDE)
endblock()
target_compile_definitions(nanobind-static-abi3 PUBLIC Py_LIMITED_API=0x030C0000)
add_library(pessoa_python_abi3 MODULE EXCLUDE_FROM_ALL ${sources})
target_link_libraries(pessoa_python_abi3 PRIVATE nanobind-static-abi3)
nanobind_set_visibility(pessoa_python_abi3)
set_target_properties(pessoa_python_abi3 PROPERTIES PREFIX "" SUFFIX .abi3.so)
pessoa_native_module(pessoa_python_abi3 ${CMAKE_CURRENT_BINARY_DIR}/abi3)

# The linter gives each file the macros of all exported commands, and a binding does not compile with nanobind's own.
set_target_properties(nanobind-static-ps nanobind-static-abi3 pessoa_python_abi3 PROPERTIES EXPORT_COMPILE_COMMANDS OFF)

file(MAKE_DIRECTORY ${package})
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/pessoa pessoa/*.py pessoa/*.pyi pessoa/py.typed)
foreach(module IN LISTS modules)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/pessoa/${module} ${package}/${module} SYMBOLIC)
endforeach()
