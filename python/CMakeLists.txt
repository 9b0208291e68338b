# The extension module. pip builds this folder as a project of its own, with the client alone; the tree's build adds it as a
# folder, and puts the whole package into build/PRESET/python/package for the tests.
cmake_minimum_required(VERSION 4.4)
if(SKBUILD)
  project(pessoa_python LANGUAGES C CXX)
  add_subdirectory(.. tree EXCLUDE_FROM_ALL)
  find_package(Python 3.14 REQUIRED COMPONENTS Interpreter Development.Module Development.SABIModule)
  find_package(nanobind CONFIG REQUIRED)
  find_package(CapnProto REQUIRED)
else()
  if(EXISTS ${PESSOA_PYTHON})
    set(Python_EXECUTABLE ${PESSOA_PYTHON})
    find_package(Python 3.14 QUIET COMPONENTS Interpreter Development.Module Development.SABIModule)
  endif()
  if(Python_FOUND)
    find_package(nanobind CONFIG QUIET PATHS ${Python_SITELIB}/nanobind/cmake NO_DEFAULT_PATH)
  endif()
  if(NOT nanobind_FOUND)
    message(STATUS "The Python package is not built: it needs Python's headers, and the virtual environment of scripts/setup")
    return()
  endif()
endif()

# With the stable ABI, one module serves all later versions of Python.
nanobind_add_module(pessoa_python STABLE_ABI NOMINSIZE PROTECT_STACK NB_SUPPRESS_WARNINGS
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

set(package ${CMAKE_CURRENT_BINARY_DIR}/package/pessoa)
target_compile_features(pessoa_python PRIVATE cxx_std_23)
target_link_libraries(pessoa_python PRIVATE pessoa_client)
set_target_properties(pessoa_python PROPERTIES OUTPUT_NAME _native LIBRARY_OUTPUT_DIRECTORY ${package}
  UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0 BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN/lib")
# The client's symbols and Cap'n Proto stay private, so that the module works beside pycapnp.
target_link_options(pessoa_python PRIVATE -Wl,--exclude-libs,ALL)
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

# The linter gives each file the macros of all exported commands, and a binding does not compile with nanobind's own.
set_target_properties(nanobind-static-abi3-ps PROPERTIES EXPORT_COMPILE_COMMANDS OFF)

file(MAKE_DIRECTORY ${package})
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/pessoa pessoa/*.py pessoa/*.pyi pessoa/py.typed)
foreach(module IN LISTS modules)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/pessoa/${module} ${package}/${module} SYMBOLIC)
endforeach()
