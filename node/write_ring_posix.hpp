// An io_uring for one synced write at a time. Not thread-safe.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"

#include <kj/io.h>

#include <cstdint>
#include <linux/io_uring.h>
#include <memory>
#include <span>

namespace pessoa::node {

// Whether a call of the ring that has failed with this error number may succeed at the next try.
bool is_temporary_ring_error(int number);

class write_ring {
public:
  // Errors: unsupported_version, with the system's words.
  static result<std::unique_ptr<write_ring>> open();
  ~write_ring();
  write_ring(const write_ring&) = delete;
  write_ring& operator=(const write_ring&) = delete;

  // Becomes readable when a write has ended.
  [[nodiscard]] int descriptor() const { return ring_.get(); }
  // Returns 0, or an error number if nothing was begun. Requires: the result of the write before was taken.
  int submit(int file, uint64_t position, byte_view data);
  [[nodiscard]] bool has_result() const;
  // Waits for the write. Returns the bytes written, or a negative error number.
  int32_t take_result();

private:
  write_ring(kj::AutoCloseFd ring, const io_uring_params& layout);
  [[nodiscard]] uint32_t& counter(uint32_t place) const;

  kj::AutoCloseFd ring_;
  io_uring_params layout_;
  std::span<uint8_t> queues_, entries_; // shared with the kernel; empty if they could not be mapped
};

} // namespace pessoa::node
