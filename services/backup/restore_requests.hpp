// Collects batches into the requests of a restore. A log has no holes, so gap batches stand for the offsets between them. Pure.
#pragma once

#include "pessoa/error.hpp"
#include "schema/batch/stored_batches.hpp"

#include <functional>

namespace pessoa::backup {

class restore_requests {
public:
  using sender = std::function<client::result<void>(bytes request, int64_t end)>;

  // The first batch or gap begins at `begin`. Those that end below `skipped_below` are not sent.
  restore_requests(int64_t begin, int64_t skipped_below, sender send)
      : send_(std::move(send)), skipped_below_(skipped_below), end_(begin) {}

  // Requires: the batch does not begin below the end of the last one. The errors of all three are those of the sender.
  client::result<void> add(const stored_batch& batch);
  client::result<void> fill_up_to(int64_t end);
  client::result<void> flush();

private:
  client::result<void> push(byte_view batch, int64_t end);

  sender send_;
  int64_t skipped_below_;
  int64_t end_;
  std::vector<uint8_t> pending_;
  size_t count_ = 0;
};

} // namespace pessoa::backup
