# Asks for the installed package by several versions. Configuring fails if an answer is wrong.
cmake_minimum_required(VERSION 4.4)
project(asks_for_versions LANGUAGES CXX)

function(expect_found expected)
  unset(pessoa_DIR CACHE)
  find_package(pessoa ${ARGN} QUIET PATHS ${pessoa_ROOT} NO_DEFAULT_PATH)
  if(NOT pessoa_FOUND EQUAL expected)
    message(SEND_ERROR "find_package(pessoa ${ARGN}) gives pessoa_FOUND=${pessoa_FOUND}, not ${expected}")
  endif()
endfunction()

expect_found(1 0.1)
expect_found(1 0.6)
expect_found(1 ${OWN_VERSION} EXACT)
expect_found(0 0.1.0 EXACT)
expect_found(0 ${OWN_VERSION}.1)

get_target_property(soname pessoa::client IMPORTED_SONAME_NONE)
string(REGEX MATCH "^[0-9]+[.][0-9]+" minor_release ${OWN_VERSION})
if(NOT soname STREQUAL "libpessoa_client.so.${minor_release}")
  message(SEND_ERROR "${soname} is not named by the release ${minor_release}, so programs of another release would load it")
endif()
