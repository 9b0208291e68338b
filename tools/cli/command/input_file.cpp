#include "tools/cli/command/input_file.hpp"

#include "schema/base/joined.hpp"
#include "services/program/files.hpp"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

namespace pessoa::cli {

namespace {

result<std::string> read_within_limit(int descriptor, const std::string& name, size_t bytes_max,
                                      std::string_view what) {
  std::string text(bytes_max + 1, '\0');
  for (size_t size = 0; size < text.size();) {
    const auto got = ::read(descriptor, text.data() + size, text.size() - size);
    if (got == 0) return text.substr(0, size);
    if (got < 0 && errno != EINTR) return program::file_error("cannot read", name, errno);
    if (got > 0) size += static_cast<size_t>(got);
  }
  return error{ec::message_too_large,
               joined(name, " has more than ", bytes_max, " bytes, the limit of ", what)};
}

} // namespace

result<std::string> read_file_or_input(program::console& term, const std::string& file, size_t bytes_max,
                                       std::string_view what) {
  if (file == "-") return read_within_limit(term.input(), "stdin", bytes_max, what);
  const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return program::file_error("cannot open", file, errno);
  auto text = read_within_limit(descriptor, file, bytes_max, what);
  ::close(descriptor);
  return text;
}

} // namespace pessoa::cli
