#include "schema/files/small_file.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/files/text_decoding.hpp"

#include <kj/io.h>

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <system_error>
#include <unistd.h>

namespace pessoa {

error file_error(const std::string& what, const std::string& path, int number) {
  auto code = ec::storage_failed;
  if (number == ENOENT) code = ec::not_found;
  if (number == EACCES || number == EPERM || number == EROFS) code = ec::denied;
  if (number == ENOSPC || number == EDQUOT) code = ec::disk_full;
  return {code, what + " " + path + ": " + std::generic_category().message(number)};
}

result<std::string> read_descriptor(int descriptor, const std::string& name, size_t bytes_max) {
  std::string out;
  for (std::array<char, 16384> piece{};;) {
    const auto count = ::read(descriptor, piece.data(), piece.size());
    if (count == 0) return out;
    if (count > 0) {
      if (static_cast<size_t>(count) > bytes_max - out.size())
        return {ec::invalid_argument,
                joined(name, " has more than ", format_size(static_cast<int64_t>(bytes_max)),
                       ", the limit of such a file: check the path, or shorten the file")};
      out.append(piece.data(), static_cast<size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd readable{descriptor, POLLIN, 0};
      ::poll(&readable, 1, -1);
    } else if (errno == EISDIR) {
      return {
          ec::invalid_argument,
          name
              + " is a directory: name a file. A container's mount of a missing file makes such a directory"};
    } else if (errno != EINTR) {
      return file_error("cannot read", name, errno);
    }
  }
}

result<std::string> read_small_file(const std::string& path, size_t bytes_max) {
  const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC)};
  if (file.get() < 0) return file_error("cannot open", path, errno);
  return read_descriptor(file.get(), path, bytes_max);
}

result<std::string> read_text_file(const std::string& path, size_t bytes_max) {
  PESSOA_TRY(auto raw, read_small_file(path, bytes_max));
  PESSOA_TRY(const auto text, decode_text(std::move(raw), path));
  return with_line_feeds(text);
}

} // namespace pessoa
