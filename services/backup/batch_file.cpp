#include "services/backup/batch_file.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "services/program/files.hpp"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

namespace pessoa::backup {

void file_extent::add(const stored_batch& batch) {
  if (!last) first = batch.header.base_offset.value();
  last = batch.header;
  bytes += batch.data.size();
  crc32c = pessoa::crc32c(batch.data, crc32c);
}

result<batch_file> batch_file::open(const std::string& path, mode how) {
  const int flags = how == mode::read ? O_RDONLY : O_RDWR | O_CREAT | O_NOFOLLOW;
  const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
  if (descriptor < 0) return file_error("cannot open", path, errno);
  if (auto* file = ::fdopen(descriptor, how == mode::read ? "r" : "r+")) return batch_file{path, file};
  const int number = errno;
  ::close(descriptor);
  return file_error("cannot open", path, number);
}

error batch_file::damaged(const std::string& why) const {
  return {ec::corrupt_data, joined(path_, " is damaged at byte ", extent_.bytes, ": ", why)};
}

result<std::optional<stored_batch>> batch_file::next() {
  auto read_up_to = [this](size_t from, size_t size) -> result<size_t> {
    buffer_.resize(size);
    const auto got = std::fread(buffer_.data() + from, 1, size - from, file_.get());
    if (std::ferror(file_.get()) != 0) return file_error("cannot read", path_, errno);
    buffer_.resize(from + got);
    return got;
  };
  PESSOA_TRY(const auto got, read_up_to(0, batch_header_size));
  if (got == 0) return std::optional<stored_batch>{};
  if (const auto claimed = parse_batch_header(buffer_); claimed && claimed->size() <= message_bytes_max)
    PESSOA_CHECK(read_up_to(batch_header_size, claimed->size()));
  const auto header = check_stored_batch(buffer_);
  if (!header) return damaged(header.error().message);
  if (extent_.last && header->base_offset != extent_.last->next_offset())
    return damaged(joined("offset ", extent_.last->next_offset(), " is followed by ", header->base_offset));
  const stored_batch batch{*header, buffer_};
  extent_.add(batch);
  return std::optional{batch};
}

result<void> batch_file::truncate(const file_extent& kept) {
  const auto size = static_cast<off_t>(kept.bytes);
  if (::fseeko(file_.get(), size, SEEK_SET) != 0 || ::ftruncate(::fileno(file_.get()), size) != 0)
    return file_error("cannot truncate", path_, errno);
  extent_ = kept;
  return {};
}

result<void> batch_file::append(const stored_batch& batch) {
  if (std::fwrite(batch.data.data(), 1, batch.data.size(), file_.get()) != batch.data.size())
    return file_error("cannot write", path_, errno);
  extent_.add(batch);
  return {};
}

result<void> batch_file::sync() {
  if (std::fflush(file_.get()) != 0 || ::fsync(::fileno(file_.get())) != 0)
    return file_error("cannot write", path_, errno);
  return {};
}

} // namespace pessoa::backup
