// The memory for downloaded blocks and headers of one node. Thread-safe.
//
// A download first reserves its bytes. A block then stays until a consumer has read it to its end, or for `safe_time`.
// After that it goes when its memory is needed, the least recently used first.
#pragma once

#include "protocol/archive/object_format.hpp"
#include "schema/seams/clock.hpp"

#include <functional>
#include <memory>

namespace pessoa::actors {

struct cached_block {
  protocol::object_number number = 0;
  offset begin{0}, end{0};
  protocol::object_block content;
};

class block_cache {
public:
  using owner = uint64_t;                    // one history of one partition
  using reservation = std::shared_ptr<void>; // its bytes are free again when its last copy has gone
  using header_ptr = std::shared_ptr<const protocol::object_header>;
  static constexpr duration safe_time = std::chrono::seconds{10};

  block_cache(uint64_t memory_bytes, const clock& time);

  [[nodiscard]] uint64_t bytes_in_use() const;
  [[nodiscard]] owner new_owner();
  void forget(owner whose);
  // Drops the downloads that wait.
  void close();

  [[nodiscard]] header_ptr find_header(owner whose, protocol::object_number number);
  void add_header(owner whose, header_ptr header);

  // `granted` runs once, on any thread, perhaps before this returns. Call expire() now and then until it has.
  void reserve(uint64_t size, std::function<void(reservation)> granted);
  // For reading ahead: null unless half of the memory stays available and no download waits.
  [[nodiscard]] reservation reserve_spare(uint64_t size);
  void expire();

  // The blocks take the place of their reservation.
  void add(owner whose, std::vector<cached_block> blocks, reservation reserved);
  // The block that has this offset; null if it is not here.
  [[nodiscard]] std::shared_ptr<const cached_block> find(owner whose, offset at);
  [[nodiscard]] bool has(owner whose, offset at) const;
  // A consumer has reached the end of the block.
  void mark_read(owner whose, offset end);

private:
  class state;

  std::shared_ptr<state> state_;
};

} // namespace pessoa::actors
