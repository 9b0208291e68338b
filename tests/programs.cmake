# Which programs a test starts through `pessoa`, for `scripts/test --changed`. A test's PESSOA_BIN lies in a folder that has
# only those, so a test that starts another one fails, and the declarations stay true.

# pessoa_starts(PROGRAM TEST...): these tests of this folder start pessoa-streams (`pessoa sql` and `streams`), pessoa-console
# (`console` and `registry`), pessoa-connect or pessoa-sim. Call it after their other labels are set.
function(pessoa_starts program)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${program})
endfunction()

# Links the target's file into the folder. `pessoa` finds the other programs beside itself, which a symbolic link would hide.
function(pessoa_link_program target path)
  add_custom_command(OUTPUT ${path} DEPENDS ${target} COMMENT "" VERBATIM
    COMMAND ${CMAKE_COMMAND} -E create_hardlink $<TARGET_FILE:${target}> ${path})
endfunction()

# Sets `folder` to one with `pessoa` and these programs.
function(pessoa_program_folder folder)
  string(JOIN + name pessoa ${ARGN})
  string(REPLACE pessoa- "" name ${name})
  set(path ${CMAKE_BINARY_DIR}/tests/programs/${name})
  set(${folder} ${path} PARENT_SCOPE)
  if(TARGET programs_${name})
    return()
  endif()
  file(MAKE_DIRECTORY ${path})
  set(files pessoa libpessoa_faults.so ${ARGN})
  set(targets pessoa pessoa_faults ${ARGN})
  if(pessoa-connect IN_LIST targets AND TARGET pessoa_parquet)
    list(APPEND files libpessoa_parquet.so)
    list(APPEND targets pessoa_parquet)
  endif()
  list(TRANSFORM files PREPEND ${path}/)
  list(TRANSFORM targets REPLACE pessoa-sim plain_sim)
  foreach(target file IN ZIP_LISTS targets files)
    pessoa_link_program(${target} ${file})
  endforeach()
  add_custom_target(programs_${name} ALL DEPENDS ${files})
endfunction()

# Ends a folder's CMakeLists.txt: its short tests get only the programs that pessoa_starts() names for them. Without this call
# they get all programs, and run after a change to any.
function(pessoa_limit_programs)
  get_directory_property(tests TESTS)
  foreach(test IN LISTS tests)
    get_property(labels TEST "${test}" PROPERTY LABELS)
    if(long IN_LIST labels)
      continue()
    endif()
    list(FILTER labels INCLUDE REGEX "^pessoa-")
    list(SORT labels)
    pessoa_program_folder(folder ${labels})
    get_property(environment TEST "${test}" PROPERTY ENVIRONMENT)
    list(TRANSFORM environment REPLACE "^PESSOA_BIN=.*" "PESSOA_BIN=${folder}/pessoa")
    set_property(TEST "${test}" PROPERTY ENVIRONMENT ${environment})
  endforeach()
endfunction()
