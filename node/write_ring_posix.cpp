#include "node/write_ring_posix.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <string>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <system_error>
#include <unistd.h>

namespace pessoa::node {

namespace {

error ring_refused(const std::string& call) {
  return {ec::unsupported_version, call + ": " + std::generic_category().message(errno)};
}

std::span<uint8_t> map_ring(int ring, size_t bytes, off_t part) {
  void* mapped = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, ring, part);
  return mapped == MAP_FAILED ? std::span<uint8_t>{} : std::span{static_cast<uint8_t*>(mapped), bytes};
}

} // namespace

bool is_temporary_ring_error(int number) {
  return number == EINTR || number == EAGAIN || number == ENOMEM || number == EBUSY || number == ECANCELED;
}

result<std::unique_ptr<write_ring>> write_ring::open() {
  io_uring_params layout{};
  const auto ring = static_cast<int>(::syscall(SYS_io_uring_setup, 1U, &layout));
  if (ring < 0) return ring_refused("io_uring_setup");
  kj::AutoCloseFd owned{ring};
  // IORING_FEAT_NATIVE_WORKERS, which older headers lack. Those kernels also have IORING_OP_WRITE and one mapping for both queues.
  constexpr uint32_t since_linux_5_12 = 1U << 9;
  if ((layout.features & since_linux_5_12) == 0) return error{ec::unsupported_version, "it needs Linux 5.12"};
  std::unique_ptr<write_ring> made{new write_ring{kj::mv(owned), layout}};
  if (made->queues_.empty() || made->entries_.empty()) return ring_refused("mmap");
  return made;
}

write_ring::write_ring(kj::AutoCloseFd ring, const io_uring_params& layout)
    : ring_(kj::mv(ring)), layout_(layout),
      queues_(map_ring(ring_.get(),
                       std::max(layout.sq_off.array + layout.sq_entries * sizeof(uint32_t),
                                layout.cq_off.cqes + layout.cq_entries * sizeof(io_uring_cqe)),
                       IORING_OFF_SQ_RING)),
      entries_(map_ring(ring_.get(), sizeof(io_uring_sqe), IORING_OFF_SQES)) {}

write_ring::~write_ring() {
  for (const auto mapped : {queues_, entries_})
    if (!mapped.empty()) ::munmap(mapped.data(), mapped.size());
}

uint32_t& write_ring::counter(uint32_t place) const { return *reinterpret_cast<uint32_t*>(&queues_[place]); }

// The queue has one place, which names the only entry from the start.
int write_ring::submit(int file, uint64_t position, byte_view data) {
  io_uring_sqe request{};
  request.opcode = IORING_OP_WRITE;
  request.rw_flags = RWF_DSYNC;
  request.fd = file;
  request.addr = reinterpret_cast<uintptr_t>(data.data());
  request.len = static_cast<uint32_t>(data.size());
  request.off = position;
  std::memcpy(entries_.data(), &request, sizeof request);
  const std::atomic_ref tail{counter(layout_.sq_off.tail)};
  ++tail;
  const auto taken = ::syscall(SYS_io_uring_enter, ring_.get(), 1U, 0U, 0U, nullptr, size_t{0});
  if (taken == 1) return 0;
  --tail;
  return taken < 0 ? errno : EAGAIN;
}

bool write_ring::has_result() const {
  return std::atomic_ref{counter(layout_.cq_off.tail)}.load() != counter(layout_.cq_off.head);
}

int32_t write_ring::take_result() {
  while (!has_result()) {
    const auto waited =
        ::syscall(SYS_io_uring_enter, ring_.get(), 0U, 1U, IORING_ENTER_GETEVENTS, nullptr, size_t{0});
    PESSOA_ASSERT(waited >= 0 || is_temporary_ring_error(errno), errno);
  }
  const std::atomic_ref head{counter(layout_.cq_off.head)};
  const auto* completions = reinterpret_cast<const io_uring_cqe*>(&queues_[layout_.cq_off.cqes]);
  const auto outcome = completions[head % layout_.cq_entries].res;
  ++head;
  return outcome;
}

} // namespace pessoa::node
