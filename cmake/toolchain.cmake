# Compiler settings that hold for every target.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Pessoa needs GCC 16, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
    "Put GCC 16 first on the PATH, or name it in CC and CXX, and configure a new build directory.")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and scanning rules out unity batches and ccache
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Warnings are errors only with the compilers that we test, and not in somebody else's project: other compilers and flags may
# see what ours do not. Nor in the preset release: at -O2, g++ warns of paths through inlined code that cannot be taken.
option(PESSOA_WERROR "Treat warnings as errors" ON)
add_compile_options(-Wall -Wextra)
if(PESSOA_WERROR AND PROJECT_IS_TOP_LEVEL AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)[.]")
  add_compile_options(-Werror)
endif()
add_compile_options(-Wno-missing-field-initializers)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # -Wthread-safety checks the annotations of schema/base/mutex.hpp; -beta adds the lock order.
  add_compile_options(-Wno-missing-braces -Wthread-safety -Wthread-safety-beta)
else()
  # g++ 12 takes the value inside an empty kj::Maybe for uninitialised, and once headers are precompiled it sees accesses behind the
  # end of short std::strings; clang and the sanitizers see both rightly.
  foreach(false_warning maybe-uninitialized array-bounds stringop-overread stringop-overflow)
    add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-${false_warning}>)
  endforeach()
  # By default g++ collects its garbage from 128 MiB on, which the headers of a unity batch fill.
  add_compile_options(--param=ggc-min-heapsize=786432)
endif()

if(PESSOA_SANITIZE)
  add_compile_options(-fsanitize=${PESSOA_SANITIZE} -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=${PESSOA_SANITIZE})
  if(PESSOA_SANITIZE MATCHES "undefined")
    # CAF 0.17.6 binds null references in init_fun_factory.hpp on each spawn.
    add_compile_options(-fno-sanitize=null,vptr -fno-sanitize-recover=undefined)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ 12 calls std::regex uninitialised once it is instrumented, and refuses fences under ThreadSanitizer with -Werror.
    add_compile_options(-Wno-maybe-uninitialized -Wno-tsan)
  endif()
endif()

if(PESSOA_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "libFuzzer comes with clang: configure with cmake --preset fuzz")
  endif()
  # All of our code reports its edges to the fuzzer; tests/fuzz links the fuzzer itself.
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize=null,vptr -fno-sanitize-recover=undefined
                      -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=address,undefined)
endif()

# Paths in objects begin at the root of the tree (assertions say schema/ids.cpp:12, gdb runs in the build directory), so
# that the same sources give the same objects in every directory.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=../../=
                    -fdebug-prefix-map=${CMAKE_BINARY_DIR}=.)

# Three settings make ccache hit: the sloppiness, without which a precompiled header makes every object uncacheable;
# the base directory and NOHASHDIR, without which a second work tree misses. docs/internals/hacking.md has the figures.
find_program(PESSOA_CCACHE ccache)
if(PESSOA_CCACHE)
  # ccache guesses the compiler from its name, and shares no precompiled header of one that is only called c++.
  set(compiler_type auto)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(compiler_type gcc)
  endif()
  set(launcher ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_COMPILERTYPE=${compiler_type} ${PESSOA_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
  set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fpch-preprocess>)
  else()
    add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-Xclang -fno-pch-timestamp>")
  endif()
endif()

find_program(PESSOA_MOLD mold)
if(PESSOA_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

# Headers that many files of many targets read are compiled once. pessoa_precompiled(NAME [ONLY_GNU] [PRIVATE_LINK libs...]
# [OPTIONS flags...] HEADERS headers...) makes a library without code; pessoa_precompile(TARGET NAME) lets a target have its
# precompiled header. The target must be compiled with the same flags (g++ refuses the header otherwise, which is an error
# here), but may define macros that none of the headers looks at. Each file still includes what it uses, so that it means the
# same without this. ONLY_GNU: for clang it would cost more than it brings, see docs/internals/hacking.md. Cap'n Proto's headers cannot be
# precompiled: g++ 12 forgets the pragmas in them that switch off false warnings.
option(PESSOA_PCH "Precompile headers that many files include" ON)
function(pessoa_precompiled name)
  cmake_parse_arguments(arg "ONLY_GNU" "" "PRIVATE_LINK;OPTIONS;HEADERS" ${ARGN})
  if(NOT PESSOA_PCH OR (arg_ONLY_GNU AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU"))
    return()
  endif()
  set(empty ${PROJECT_BINARY_DIR}/generated/${name}.cpp)
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${empty})
  target_link_libraries(${name} PRIVATE ${arg_PRIVATE_LINK})
  target_compile_options(${name} PRIVATE ${arg_OPTIONS})
  target_precompile_headers(${name} PRIVATE ${arg_HEADERS})
endfunction()
function(pessoa_precompile target name)
  if(TARGET ${name})
    target_precompile_headers(${target} REUSE_FROM ${name})
  endif()
endfunction()

set(PESSOA_COMMON_HEADERS <algorithm> <atomic> <chrono> <cstdint> <deque> <functional> <map> <memory> <mutex> <optional> <set>
    <sstream> <string> <string_view> <utility> <variant> <vector>)
set(PESSOA_CAF_HEADERS <caf/actor_system.hpp> <caf/actor_system_config.hpp> <caf/event_based_actor.hpp> <caf/stateful_actor.hpp>
    <caf/typed_actor.hpp> <caf/typed_event_based_actor.hpp>)

# Texts that plant bugs in the simulator's copies of sources (simulations/plants/apply.cmake).
macro(pessoa_read_plants folder)
  file(GLOB PESSOA_PLANT_TEXTS CONFIGURE_DEPENDS ${folder}/*.txt)
  foreach(text IN LISTS PESSOA_PLANT_TEXTS)
    file(STRINGS ${text} paths REGEX "^[a-z_/]+[.]cpp$")
    list(REMOVE_DUPLICATES paths)
    list(APPEND PESSOA_PLANT_PATHS ${paths})
    foreach(path IN LISTS paths)
      list(APPEND PESSOA_PLANTS_IN_${path} ${text})
    endforeach()
  endforeach()
endmacro()
pessoa_read_plants(${CMAKE_CURRENT_LIST_DIR}/../simulations/plants)

# A copy of the source with the bugs that texts plant in it; empty: there are none.
function(pessoa_plant_copy source copy)
  file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
  set(texts ${PESSOA_PLANTS_IN_${path}})
  set(${copy} "" PARENT_SCOPE)
  if(NOT texts)
    return()
  endif()
  set(script ${PROJECT_SOURCE_DIR}/simulations/plants/apply.cmake)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/planted/${path})
  add_custom_command(
    OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DFILE=${path} -DIN=${PROJECT_SOURCE_DIR}/${path} -DOUT=${out} "-DPLANTS=${texts}" -P ${script}
    DEPENDS ${PROJECT_SOURCE_DIR}/${path} ${texts} ${script}
    COMMENT "Planting bugs in a copy of ${path}"
    VERBATIM)
  set(${copy} ${out} PARENT_SCOPE)
endfunction()

# Unity batches: several sources of a library are compiled as one unit, so that their headers and templates are read once.
# The preset clang compiles file by file, and so does a client-only build on a machine without Python.
option(PESSOA_UNITY "Compile the sources of a library in batches: quicker from scratch, slower after a small change" ON)
find_package(Python3 3.14 QUIET COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  set(PESSOA_UNITY OFF)
else()
  # It starts for each library, and a version manager's wrapper takes longer than the script.
  execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable, end='')"
    OUTPUT_VARIABLE PESSOA_PYTHON_INTERPRETER COMMAND_ERROR_IS_FATAL ANY)
endif()

# Puts the sources into batches whose names begin with the prefix. The grouping depends on the names that the sources
# declare (unity_batches.py), so CMake runs again when one of them changes.
function(pessoa_unity_batches prefix)
  set(sources ${ARGN})
  list(FILTER sources INCLUDE REGEX "[.]cpp$")
  if(NOT PESSOA_UNITY OR NOT sources)
    return()
  endif()
  set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/unity_batches.py)
  execute_process(COMMAND ${PESSOA_PYTHON_INTERPRETER} -BS ${script} 12 ${sources}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} OUTPUT_VARIABLE batches COMMAND_ERROR_IS_FATAL ANY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  foreach(source batch IN ZIP_LISTS sources batches)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${prefix}${batch})
    if(NOT IS_ABSOLUTE ${source})
      file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
      set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/planted/${path} PROPERTIES UNITY_GROUP ${prefix}${batch})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    endif()
  endforeach()
endfunction()

# pessoa_library(NAME [PLANTED] [PRECOMPILED headers] SOURCES... [LINK libs...]): a folder's library. Include paths start at the
# root of the tree. PRECOMPILED: one of those above, instead of pessoa_common_headers. PLANTED makes NAME_planted beside it, for
# the simulator alone: its sources that have probes (schema/probes.hpp) or planted bugs (simulations/plants), with them. Who links
# it whole, and before NAME, gets the rest from there. Which sources have probes is seen when CMake runs.
function(pessoa_library name)
  cmake_parse_arguments(arg "PLANTED" "PRECOMPILED" "SOURCES;LINK;PRIVATE_LINK" ${ARGN})
  if(NOT arg_PRECOMPILED)
    set(arg_PRECOMPILED pessoa_common_headers)
  endif()
  add_library(${name} STATIC ${arg_SOURCES})
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_link_libraries(${name} PUBLIC ${arg_LINK} PRIVATE ${arg_PRIVATE_LINK})
  pessoa_precompile(${name} ${arg_PRECOMPILED})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${PESSOA_UNITY} UNITY_BUILD_MODE GROUP)
  set(shared ${arg_SOURCES})
  if(arg_PLANTED)
    set(planted)
    set(replaced)
    foreach(source IN LISTS arg_SOURCES)
      file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/${source} probes REGEX "PESSOA_PROBE\\(")
      pessoa_plant_copy(${source} copy)
      if(copy)
        list(APPEND planted ${copy})
        file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
        set_property(GLOBAL APPEND PROPERTY PESSOA_PLANTED_SOURCES ${path})
      elseif(probes)
        list(APPEND planted ${source})
      endif()
      if(copy OR probes)
        list(APPEND replaced ${source})
        list(REMOVE_ITEM shared ${source})
      endif()
    endforeach()
    # The linker takes whole objects, so the sources that the simulator replaces share no batch with the others.
    pessoa_unity_batches(replaced ${replaced})
    add_library(${name}_planted STATIC ${planted})
    set_target_properties(${name}_planted PROPERTIES UNITY_BUILD ${PESSOA_UNITY} UNITY_BUILD_MODE GROUP)
    target_include_directories(${name}_planted PRIVATE ${PROJECT_SOURCE_DIR})
    target_compile_definitions(${name}_planted PRIVATE PESSOA_PROBES)
    target_link_libraries(${name}_planted PUBLIC ${name} PRIVATE ${arg_PRIVATE_LINK})
    pessoa_precompile(${name}_planted ${arg_PRECOMPILED})
    set_target_properties(${name}_planted PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  pessoa_unity_batches(batch ${shared})
endfunction()

# In a unity batch g++ takes each source for a header, and warns of every coroutine that has a lambda or a local type.
function(pessoa_has_coroutines)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endforeach()
endfunction()
