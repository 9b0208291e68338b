// The floor's journal: one synced write at a time, of whole blocks, straight from the ring.
//
// It uses O_DIRECT|O_DSYNC and Linux AIO. Where the system refuses O_DIRECT it writes through the page cache, and where it
// refuses AIO the write blocks. Either is reported on stderr. Its resources last until the process ends.
#pragma once

#include "bench/commits/floor_ring.hpp"

#include <linux/aio_abi.h>
#include <string>

namespace pessoa::bench {

class floor_journal {
public:
  floor_journal(const std::string& directory, const floor_ring& ring);

  // An eventfd that is never read, so it must be watched edge-triggered. Call finish_write() on each event.
  [[nodiscard]] int completions() const { return completions_; }
  [[nodiscard]] int64_t synced() const { return synced_; }
  [[nodiscard]] bool is_idle() const { return writing_ == synced_; }

  // Writes up to `end`, or to where the ring wraps. Requires: is_idle().
  void start_write(int64_t end);
  void finish_write();

private:
  void complete(int64_t result);

  const floor_ring& ring_;
  int file_, completions_;
  aio_context_t aio_ = 0; // 0: writes block
  int64_t synced_ = 0, writing_ = 0;
  size_t write_bytes_ = 0;
};

} // namespace pessoa::bench
