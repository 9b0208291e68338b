// An object store whose calls block, and the threads that make an object_store of it.
#pragma once

#include "schema/seams/object_store.hpp"

#include <chrono>
#include <memory>

namespace pessoa::persistence {

// The calls of object_store, with the same results. Thread-safe.
class blocking_store {
public:
  virtual ~blocking_store() = default;

  [[nodiscard]] virtual std::string name() const = 0;
  // For a request that carries so many bytes.
  [[nodiscard]] virtual std::chrono::milliseconds time_allowed(uint64_t size) const {
    return transfer_time_max(size);
  }
  // No more results are needed: calls that run should end soon.
  virtual void cancel() {}
  [[nodiscard]] virtual std::optional<std::string> announced_expiry() const { return std::nullopt; }
  [[nodiscard]] virtual uint64_t repeated_requests() const { return 0; }

  virtual result<bool> create(const std::string& key, byte_view content) = 0;
  virtual result<void> overwrite(const std::string& key, byte_view content) = 0;
  virtual result<bytes> read(const std::string& key, uint64_t position, uint64_t size) = 0;
  virtual result<object_listing> list(const std::string& prefix, const std::string& after,
                                      size_t keys_max) = 0;
  virtual result<void> remove(const std::string& key) = 0;

protected:
  // 20 s, and one more for each 128 KiB, up to ten minutes.
  static std::chrono::seconds transfer_time_max(uint64_t size) {
    return std::chrono::seconds{std::min<uint64_t>(20 + (size >> 17U), 600)};
  }
};

// Runs 16 calls at a time, and answers timed_out for one that takes too long. Its destructor waits two seconds at most, and
// leaves behind a thread that hangs in the kernel. It must not be destroyed within an answer.
std::unique_ptr<object_store> make_threaded_store(std::shared_ptr<blocking_store> store);

} // namespace pessoa::persistence
