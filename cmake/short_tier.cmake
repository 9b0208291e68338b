# The target `short_tier`, which scripts/test builds: all that a plain build makes, except the benchmarks and the
# targets with the property PESSOA_LONG.
function(pessoa_add_to_short_tier folder)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(excluded ${target} EXCLUDE_FROM_ALL)
    get_target_property(is_long ${target} PESSOA_LONG)
    if(NOT excluded AND NOT is_long AND NOT target STREQUAL "short_tier")
      add_dependencies(short_tier ${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${folder} SUBDIRECTORIES)
  list(REMOVE_ITEM children ${PROJECT_SOURCE_DIR}/bench)
  foreach(child IN LISTS children)
    pessoa_add_to_short_tier(${child})
  endforeach()
endfunction()

if(NOT Catch2_FOUND)
  add_custom_target(short_tier VERBATIM
    COMMAND ${CMAKE_COMMAND} -E echo "The tests need Catch2: install it, then run cmake ${CMAKE_BINARY_DIR}"
    COMMAND ${CMAKE_COMMAND} -E false)
  return()
endif()
add_custom_target(short_tier)
pessoa_add_to_short_tier(${PROJECT_SOURCE_DIR})
add_dependencies(short_tier slow_disk) # tests/chaos preloads it
