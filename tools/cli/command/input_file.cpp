#include "tools/cli/command/input_file.hpp"

#include "schema/files/small_file.hpp"
#include "schema/files/text_decoding.hpp"

namespace pessoa::cli {

result<std::string> read_file_or_input(const program::console& term, const std::string& file,
                                       size_t bytes_max) {
  PESSOA_TRY(auto raw, file == "-" ? read_descriptor(term.input(), "stdin", bytes_max)
                                   : read_small_file(file, bytes_max));
  return decode_text(std::move(raw), file == "-" ? "stdin" : file);
}

} // namespace pessoa::cli
