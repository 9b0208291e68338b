#include "services/lake/spill_file.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/connectors/file/synced_files.hpp"
#include "services/program/console.hpp"

#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace pessoa::lake {

namespace {

std::string spill_directory() {
  const char* chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != 0 ? chosen : "/tmp";
}

error spill_failure(int number) {
  return connect::blocked(
      joined("cannot use a temporary file in ", spill_directory(), ": ", std::strerror(number)),
      "make room there, or set TMPDIR to a directory on a disk");
}

} // namespace

spill_file::~spill_file() {
  if (mapped_ != nullptr) ::munmap(mapped_, size_);
  if (descriptor_ >= 0) ::close(descriptor_);
}

result<void> spill_file::append(std::string_view bytes) {
  if (descriptor_ < 0) {
    auto name = spill_directory() + "/pessoa-lake-XXXXXX";
    descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor_ < 0) return spill_failure(errno);
    ::unlink(name.c_str());
  }
  if (const int failure = program::write_all(descriptor_, bytes); failure != 0) return spill_failure(failure);
  size_ += bytes.size();
  return {};
}

result<void> spill_file::read(size_t position, std::span<char> into) const {
  errno = connect::read_fully(descriptor_, static_cast<int64_t>(position), into);
  return errno == 0 ? result<void>{} : spill_failure(errno);
}

void spill_file::discard(size_t position, size_t size) const {
  static_cast<void>(::fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                static_cast<off_t>(position), static_cast<off_t>(size)));
}

result<std::string_view> spill_file::map() {
  void* at = ::mmap(nullptr, size_, PROT_READ, MAP_SHARED, descriptor_, 0);
  if (at == MAP_FAILED) return spill_failure(errno);
  mapped_ = at;
  return std::string_view{static_cast<const char*>(at), size_};
}

} // namespace pessoa::lake
