// The memory for downloaded blocks and headers of one node. Thread-safe.
//
// A download first reserves its bytes. A block then stays until a consumer has read it to its end, or for `safe_time`.
// After that it goes when its memory is needed, the least recently used first.
//
// Until then its bytes count as held by the reader that has asked for it. A reader holds at most three times what stays free, so
// a slow one waits for its own blocks, and the others do not. A reader that holds nothing goes first, and may take a block that
// has been left alone for `stale_time`.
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
  using reader = uint64_t;                   // a connection or a queue; 0: the node itself
  using claim = uint64_t;                    // of a download that has asked for memory; 0: none
  using reservation = std::shared_ptr<void>; // its bytes are free again when its last copy has gone
  using header_ptr = std::shared_ptr<const protocol::object_header>;
  static constexpr duration safe_time = std::chrono::seconds{10}, stale_time = std::chrono::seconds{1};

  block_cache(uint64_t memory_bytes, const clock& time);

  [[nodiscard]] uint64_t bytes_in_use() const;
  [[nodiscard]] owner new_owner();
  [[nodiscard]] reader new_reader();
  void forget(owner whose);
  // Drops the downloads that wait.
  void close();

  [[nodiscard]] header_ptr find_header(owner whose, protocol::object_number number);
  void add_header(owner whose, header_ptr header);

  // `granted` runs once, on any thread, perhaps before this returns. Call expire() now and then until it has.
  claim reserve(reader who, uint64_t size, std::function<void(reservation)> granted);
  // Another reader wants that download, which then takes the first turn of either. No effect once it is granted.
  void join(claim download, reader who);
  // For reading ahead: null if the reader would hold more than stays free, or if a download waits that is within its share.
  [[nodiscard]] reservation reserve_spare(reader who, uint64_t size);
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
