# The client inside of somebody else's project, by FetchContent or add_subdirectory: the target pessoa::client, with the name
# and the headers that the installed package has. It is linked into the program, which then needs no file of ours.
include(cmake/toolchain.cmake)
include(cmake/dependencies.cmake)
pessoa_precompiled(pessoa_common_headers ONLY_GNU HEADERS ${PESSOA_COMMON_HEADERS})
add_subdirectory(schema)
add_subdirectory(client)
set_target_properties(pessoa_client_worker PROPERTIES EXCLUDE_FROM_ALL ON)

include(cmake/public_words.cmake)
foreach(word IN LISTS words)
  configure_file(${word} ${PROJECT_BINARY_DIR}/words/${word} COPYONLY)
endforeach()
add_library(pessoa_client_alone INTERFACE)
add_library(pessoa::client ALIAS pessoa_client_alone)
target_include_directories(pessoa_client_alone SYSTEM INTERFACE ${PROJECT_SOURCE_DIR}/client/include ${PROJECT_BINARY_DIR}/words)
target_compile_features(pessoa_client_alone INTERFACE cxx_std_20)
# Linked only: what the tree's own folders see stays out of the program's include paths.
target_link_libraries(pessoa_client_alone INTERFACE $<LINK_ONLY:pessoa_client>)
