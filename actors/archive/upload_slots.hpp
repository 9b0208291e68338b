// The memory for uploads: a few slots, each for one object, which are given out in turn. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

namespace pessoa::actors {

class upload_slots {
public:
  using ticket = std::shared_ptr<void>; // the slot is free again when its last copy has gone
  static constexpr size_t slots_max = 4;

  explicit upload_slots(uint64_t memory_bytes);

  [[nodiscard]] size_t object_bytes() const { return object_bytes_; }
  [[nodiscard]] uint64_t bytes_in_use() const;

  // `granted` runs once, on any thread, perhaps before this returns.
  void take(std::function<void(ticket)> granted);
  // Drops those that wait.
  void close();

private:
  class state;

  size_t object_bytes_;
  std::shared_ptr<state> state_;
};

} // namespace pessoa::actors
