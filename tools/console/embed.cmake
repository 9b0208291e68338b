# pessoa_embed_files(VARIABLE NAMESPACE FILE...) generates a source, and puts its path into VARIABLE. The source defines
# `std::optional<std::string_view> NAMESPACE::embedded_file(std::string_view name)`; a name has no directory.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  function(pessoa_embed_files variable namespace)
    string(MAKE_C_IDENTIFIER ${namespace} stem)
    set(out ${CMAKE_BINARY_DIR}/generated/${stem}_files.cpp)
    add_custom_command(
      OUTPUT ${out}
      COMMAND ${CMAKE_COMMAND} -DOUT=${out} -DNAMESPACE=${namespace} "-DFILES=${ARGN}" -P ${CMAKE_CURRENT_FUNCTION_LIST_FILE}
      DEPENDS ${ARGN} ${CMAKE_CURRENT_FUNCTION_LIST_FILE}
      COMMENT "Embedding the files of ${namespace}"
      VERBATIM)
    set(${variable} ${out} PARENT_SCOPE)
  endfunction()
  return()
endif()

set(text "#include <optional>\n#include <string_view>\n\nnamespace ${NAMESPACE} {\n\n")
string(APPEND text "std::optional<std::string_view> embedded_file(std::string_view name) {\n")
foreach(file IN LISTS FILES)
  get_filename_component(name ${file} NAME)
  file(READ ${file} content)
  string(APPEND text "  if (name == \"${name}\") return R\"embedded(${content})embedded\";\n")
endforeach()
file(WRITE ${OUT} "${text}  return std::nullopt;\n}\n\n} // namespace ${NAMESPACE}\n")
