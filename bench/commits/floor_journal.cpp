#include "bench/commits/floor_journal.hpp"

#include "bench/commits/checked.hpp"

#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace pessoa::bench {

namespace {

// The file is written once in full, so that later writes need no new blocks.
int create_journal_file(const std::string& directory, byte_view content) {
  auto path = directory + "/floor-XXXXXX";
  const auto failure = "cannot create a journal in " + directory;
  const int file = checked(mkostemp(path.data(), O_DSYNC), failure.c_str());
  unlink(path.c_str());
  while (!content.empty())
    content = content.subspan(
        static_cast<size_t>(checked(write(file, content.data(), content.size()), failure.c_str())));
  checked(fsync(file), failure.c_str());
  posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  if (fcntl(file, F_SETFL, O_DIRECT) != 0) std::perror("floor: writing through the page cache: O_DIRECT");
  return file;
}

} // namespace

floor_journal::floor_journal(const std::string& directory, const floor_ring& ring)
    : ring_(ring), file_(create_journal_file(directory, ring.range(0, floor_ring::ring_bytes))),
      completions_(checked(eventfd(0, EFD_NONBLOCK), "eventfd")) {
  if (syscall(SYS_io_setup, 1, &aio_) != 0) std::perror("floor: using blocking writes: io_setup");
}

void floor_journal::start_write(int64_t end) {
  constexpr auto block = floor_ring::block_bytes;
  const auto begin = synced_ / block * block, offset = begin % floor_ring::ring_bytes;
  const auto blocks = ring_.range(begin, (end + block - 1) / block * block);
  writing_ = std::min(end, begin + std::ssize(blocks));
  write_bytes_ = blocks.size();
  if (aio_ == 0)
    return complete(checked(pwrite(file_, blocks.data(), blocks.size(), offset), "writing the journal"));

  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_PWRITE;
  request.aio_fildes = static_cast<uint32_t>(file_);
  request.aio_buf = reinterpret_cast<uintptr_t>(blocks.data());
  request.aio_nbytes = blocks.size();
  request.aio_offset = offset;
  request.aio_flags = IOCB_FLAG_RESFD;
  request.aio_resfd = static_cast<uint32_t>(completions_);
  std::array requests{&request};
  checked(syscall(SYS_io_submit, aio_, requests.size(), requests.data()), "io_submit");
}

void floor_journal::finish_write() {
  io_event done{};
  if (checked(syscall(SYS_io_getevents, aio_, 0L, 1L, &done, nullptr), "io_getevents") == 1)
    complete(done.res);
}

void floor_journal::complete(int64_t result) {
  if (result != static_cast<int64_t>(write_bytes_))
    throw std::system_error(result < 0 ? static_cast<int>(-result) : EIO, std::generic_category(),
                            "writing the journal");
  synced_ = writing_;
}

} // namespace pessoa::bench
