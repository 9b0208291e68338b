# What `cmake --install` puts where, and the package that find_package(pessoa) finds.
#
# The client is installed as one shared library whose headers show nothing below schema's words: a program that uses it
# needs neither Cap'n Proto's nor any other development package. The folders' libraries stay inside.
include(CMakePackageConfigHelpers)

if(TARGET pessoa)
  install(TARGETS pessoa pessoa-streams pessoa-console RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT command)
  install(TARGETS pessoa-connect RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT connect)
  if(TARGET pessoa_parquet)
    install(TARGETS pessoa_parquet LIBRARY DESTINATION lib/pessoa COMPONENT connect)
    install(FILES ${PESSOA_ARROW_LIBRARIES} DESTINATION lib/pessoa COMPONENT connect)
  endif()
  install(TARGETS pessoa_faults LIBRARY DESTINATION lib/pessoa COMPONENT command) # where `pessoa dev` looks
endif()

# The schema for other languages. It goes without its C++ namespace: the import for that annotation fails in loaders that
# have no import path, and pycapnp then aborts.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS schema/wire/client.capnp)
file(READ schema/wire/client.capnp client_schema)
string(REGEX REPLACE "using Cxx = [^\n]*\n\\$Cxx[^\n]*\n\n" "" client_schema "${client_schema}")
file(WRITE ${CMAKE_BINARY_DIR}/client.capnp "${client_schema}")
install(FILES ${CMAKE_BINARY_DIR}/client.capnp DESTINATION ${CMAKE_INSTALL_DATADIR}/pessoa COMPONENT command)

if(NOT TARGET pessoa_client)
  return()
endif()

include(cmake/public_words.cmake)

# Public types change their layout between minor releases, so a program must not load the libraries of another one.
set(library_version VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})

file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/generated/client_shared.cpp CONTENT "// All of a shared library comes from static ones.\n")
add_library(pessoa_client_shared SHARED ${CMAKE_BINARY_DIR}/generated/client_shared.cpp)
# Whole, also what the client itself does not call: the program may.
target_link_libraries(pessoa_client_shared PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,pessoa_client,pessoa_schema>)
set_target_properties(pessoa_client_shared PROPERTIES LINK_LIBRARY_OVERRIDE "WHOLE_ARCHIVE,pessoa_client,pessoa_schema")
target_include_directories(pessoa_client_shared INTERFACE
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/pessoa/words>)
target_compile_features(pessoa_client_shared INTERFACE cxx_std_20)
set_target_properties(pessoa_client_shared PROPERTIES
  OUTPUT_NAME pessoa_client EXPORT_NAME client ${library_version})

# Streams are a library of their own, so that the client stays without LevelDB. The shared client comes first: nothing of it is
# linked a second time.
add_library(pessoa_streams_shared SHARED ${CMAKE_BINARY_DIR}/generated/client_shared.cpp)
target_link_libraries(pessoa_streams_shared PUBLIC pessoa_client_shared PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,pessoa_streams>)
set_target_properties(pessoa_streams_shared PROPERTIES INSTALL_RPATH "$ORIGIN"
  OUTPUT_NAME pessoa_streams EXPORT_NAME streams ${library_version})

# The runtime of connectors and its command line, without the built-in connectors and their libraries.
add_library(pessoa_connect_shared SHARED ${CMAKE_BINARY_DIR}/generated/client_shared.cpp)
target_link_libraries(pessoa_connect_shared PUBLIC pessoa_client_shared PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,pessoa_connect_command>)
target_link_options(pessoa_connect_shared PRIVATE -Wl,--as-needed)
set_target_properties(pessoa_connect_shared PROPERTIES INSTALL_RPATH "$ORIGIN"
  OUTPUT_NAME pessoa_connect EXPORT_NAME connect ${library_version})

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/pessoa)
install(TARGETS pessoa_client_shared pessoa_streams_shared pessoa_connect_shared EXPORT pessoa-targets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client NAMELINK_COMPONENT client)
install(DIRECTORY client/include/pessoa services/streams/include/pessoa services/connect/include/pessoa
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT client FILES_MATCHING PATTERN "*.hpp")
foreach(word IN LISTS words)
  get_filename_component(folder ${word} DIRECTORY)
  install(FILES ${word} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/pessoa/words/${folder} COMPONENT client)
endforeach()
install(EXPORT pessoa-targets NAMESPACE pessoa:: DESTINATION ${package_dir} COMPONENT client)

# The test kit is a component of its own. It has the whole node, and takes the client and storage from the libraries above.
add_library(pessoa_testkit_shared SHARED ${CMAKE_BINARY_DIR}/generated/client_shared.cpp)
target_link_libraries(pessoa_testkit_shared PUBLIC pessoa_client_shared pessoa_streams_shared
  PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,pessoa_testkit>)
target_link_options(pessoa_testkit_shared PRIVATE -Wl,-Bsymbolic-functions) # calls within it go through no table
set_target_properties(pessoa_testkit_shared PROPERTIES INSTALL_RPATH "$ORIGIN"
  OUTPUT_NAME pessoa_testkit EXPORT_NAME testkit ${library_version})
# The listener is compiled into the programs that link Catch2, and into no others.
set(linked "$<TARGET_PROPERTY:LINK_LIBRARIES>")
set(links_catch2 "$<OR:$<IN_LIST:Catch2::Catch2,${linked}>,$<IN_LIST:Catch2::Catch2WithMain,${linked}>>")
set(listener_dir ${CMAKE_INSTALL_DATADIR}/pessoa/testkit)
target_sources(pessoa_testkit_shared INTERFACE
  "$<INSTALL_INTERFACE:$<${links_catch2}:$<INSTALL_PREFIX>/${listener_dir}/catch2_listener.cpp>>")
install(TARGETS pessoa_testkit_shared EXPORT pessoa-testkit-targets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT testkit NAMELINK_COMPONENT testkit)
install(DIRECTORY testkit/include/pessoa DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT testkit FILES_MATCHING PATTERN "*.hpp")
install(FILES testkit/catch2_listener.cpp DESTINATION ${listener_dir} COMPONENT testkit)
install(EXPORT pessoa-testkit-targets NAMESPACE pessoa:: DESTINATION ${package_dir} COMPONENT testkit)

write_basic_package_version_file(${CMAKE_BINARY_DIR}/generated/pessoa-config-version.cmake COMPATIBILITY AnyNewerVersion)
configure_package_config_file(cmake/pessoa-config.cmake.in ${CMAKE_BINARY_DIR}/generated/pessoa-config.cmake
  INSTALL_DESTINATION ${package_dir})
install(FILES ${CMAKE_BINARY_DIR}/generated/pessoa-config.cmake ${CMAKE_BINARY_DIR}/generated/pessoa-config-version.cmake
  DESTINATION ${package_dir} COMPONENT client)

# -- the package as a test ---
#
# Fixture `installed_package`: the client lies in build/PRESET/installed. A test that needs it (examples/) says
# FIXTURES_REQUIRED installed_package and configures with -Dpessoa_ROOT=${CMAKE_BINARY_DIR}/installed.
set(installed ${CMAKE_BINARY_DIR}/installed)
add_test(NAME "install: the client's package installs"
  COMMAND ${CMAKE_COMMAND} --install ${CMAKE_BINARY_DIR} --prefix ${installed} --component client)
set_tests_properties("install: the client's package installs" PROPERTIES FIXTURES_SETUP installed_package TIMEOUT 60 LABELS install
  REQUIRED_FILES "$<TARGET_FILE:pessoa_client_shared>;$<TARGET_FILE:pessoa_streams_shared>;$<TARGET_FILE:pessoa_connect_shared>")

add_test(NAME "install: the package serves requests for its own and earlier versions"
  COMMAND ${CMAKE_COMMAND} --fresh -G ${CMAKE_GENERATOR} -S ${CMAKE_SOURCE_DIR}/tests/install/versions -B ${CMAKE_BINARY_DIR}/tests/versions
    -Dpessoa_ROOT=${installed} -DOWN_VERSION=${PROJECT_VERSION} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
set_tests_properties("install: the package serves requests for its own and earlier versions" PROPERTIES
  FIXTURES_REQUIRED installed_package TIMEOUT 120 LABELS install)

add_test(NAME "install: every public header compiles alone, against the package only"
  COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test ${CMAKE_SOURCE_DIR}/tests/install ${CMAKE_BINARY_DIR}/tests/install
    --build-generator ${CMAKE_GENERATOR} --build-noclean --build-options
    -Dpessoa_ROOT=${installed} -Dpessoa_VERSION_WANTED=${PROJECT_VERSION} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
    "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS}" "-DSANITIZE=${PESSOA_SANITIZE}" -DCMAKE_BUILD_TYPE=None
    --test-command use_package)
set_tests_properties("install: every public header compiles alone, against the package only" PROPERTIES
  FIXTURES_REQUIRED installed_package TIMEOUT 300 LABELS "install;long")
