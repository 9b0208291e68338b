# What users install, from nothing to a record read back: the Debian package, the archive, the image, the wheel, pip, the shop, the C++ client.
# All but the last run in a Debian of our own, which needs root and, once, a network; without them they say so and are skipped.
if(PESSOA_SANITIZE)
  return()
endif()
set(debian ${CMAKE_BINARY_DIR}/debian.tar)
set(packages ${CMAKE_BINARY_DIR}/packages)

# packages_test(NAME [MAKES fixture] [NEEDS fixtures...] COMMAND ...)
function(packages_test name)
  cmake_parse_arguments(arg "" "MAKES" "NEEDS;COMMAND" ${ARGN})
  set(name "packages: ${name}")
  add_test(NAME ${name} COMMAND ${arg_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200 LABELS "packages;long" ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>"
    FIXTURES_SETUP "${arg_MAKES}" FIXTURES_REQUIRED "${arg_NEEDS}")
endfunction()

packages_test("a Debian of our own" MAKES debian_root
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/debian_root.py ${debian})
packages_test("they are made" MAKES debian_packages
  COMMAND scripts/package --from ${CMAKE_BINARY_DIR} --to ${packages})
packages_test("installed, started, upgraded, removed, purged" NEEDS debian_root debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/installed_test.py ${debian} ${packages})
packages_test("the image, and three containers that find each other" NEEDS debian_root debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/image_test.py ${debian} ${CMAKE_BINARY_DIR})
packages_test("the wheel runs the README's program without a compiler" NEEDS debian_root debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/wheel_test.py ${debian} ${packages} Wheel)
packages_test("the wheel runs on Python 3.15" NEEDS debian_root debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/wheel_test.py ${debian} ${packages} OnPython315)
packages_test("pip installs from a git URL" NEEDS debian_root
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/pip_test.py ${debian})
set_tests_properties("packages: pip installs from a git URL" PROPERTIES TIMEOUT 3600 RUN_SERIAL ON) # it compiles the client
packages_test("the shop runs from them" NEEDS debian_root debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/installed_shop_test.py ${debian} ${packages})
# An archive needs the glibc of the system that made it, or a later one.
cmake_host_system_information(RESULT own_release QUERY DISTRIB_VERSION_CODENAME)
set(releases ${own_release} trixie)
list(REMOVE_DUPLICATES releases)
foreach(release IN LISTS releases)
  set(root debian)
  if(NOT release STREQUAL own_release)
    set(root ${release})
    packages_test("a Debian ${release} of our own" MAKES ${root}_root
      COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/debian_root.py ${CMAKE_BINARY_DIR}/${root}.tar ${release})
  endif()
  packages_test("the archive runs on ${release}" NEEDS ${root}_root debian_packages
    COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/archive_test.py ${CMAKE_BINARY_DIR}/${root}.tar ${packages} Archive)
endforeach()
if(own_release STREQUAL "bookworm" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  foreach(download archive wheel)
    packages_test("the ${download} runs on the runtimes of RHEL 9" NEEDS debian_root debian_packages
      COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${download}_test.py ${debian} ${packages} OnRuntimesOfRhel9)
  endforeach()
  packages_test("symbols that RHEL 9 lacks are refused" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/symbol_versions_test.py)
endif()
packages_test("the client, from a git URL and from libpessoa-dev" NEEDS debian_packages
  COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/client_test.py ${packages})
