// The batches of one partition that a queue has read and still needs. It also knows the offsets between them that have no
// record for workers: gaps, markers and aborted batches.
#pragma once

#include "protocol/queue/queue_memory.hpp"
#include "schema/batch/batch_filter.hpp"

#include <map>

namespace pessoa::protocol {

// The offsets [begin, end), and the batch that has their records.
class cached_range {
public:
  offset begin{0}, end{0};

  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  // Whether every offset has a record, so that the batch need not be expanded to know them.
  [[nodiscard]] bool is_dense() const { return count_ == end - begin; }
  [[nodiscard]] size_t record_count() const { return static_cast<size_t>(count_); }
  [[nodiscard]] const bytes& stored() const { return stored_; }
  // False: it would have to be decompressed, and that memory is used up.
  [[nodiscard]] bool may_index(const memory_account& memory) const {
    return index_ || !is_compressed_ || !memory.is_full();
  }
  // Expands the batch at the first call. Requires: !is_empty(). Errors: those of indexed_batch::open.
  result<const indexed_batch*> index(memory_account& memory);
  // Null: it has no record there.
  result<const indexed_batch::entry*> find(offset at, memory_account& memory);

private:
  friend class batch_cache;

  bytes stored_;
  int32_t count_ = 0;
  bool is_compressed_ = false;
  std::optional<indexed_batch> index_;
  std::shared_ptr<void> stored_charge_, index_charge_;
};

class batch_cache {
public:
  // The result of a read at `from`. Errors: those of parse_batch_header.
  result<void> add(offset from, const bytes& batches, const std::shared_ptr<void>& charge);
  // Null: that offset has to be read.
  cached_range* find(offset at);

  // Drops the ranges for which `is_needed` says no.
  void keep_only(const std::function<bool(const cached_range&)>& is_needed);
  void clear() { ranges_.clear(); }
  [[nodiscard]] bool empty() const { return ranges_.empty(); }

private:
  cached_range& replace(offset begin, offset end);

  std::map<offset, cached_range> ranges_; // by their end; they do not overlap
};

} // namespace pessoa::protocol
