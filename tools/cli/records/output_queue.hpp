// The printed records of a group member, from printing until the reader of stdout has taken them.
//
// A record is processed when its last byte has left the pipe. With any other kind of output that cannot be known, and it
// is processed when it is written. No call blocks beyond its timeout, so the member can take part in rebalances.
//
// Readers such as `head` take whatever the pipe holds and discard what they do not need. So the pipe is given one record
// at first, and later a small fraction of the records that the reader has taken.
#pragma once

#include "pessoa/consumer.hpp"

#include <chrono>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::cli {

class output_queue {
public:
  using offsets = client::consumer::backlog::offsets;

  explicit output_queue(int descriptor);

  void push(const client::received& record, std::string_view text);
  // Text that belongs to no record, and is never dropped.
  void push_header(std::string_view text);
  // Both return false after a timeout, and when the output is closed.
  bool write(std::chrono::milliseconds timeout);
  bool wait_until_read(std::chrono::milliseconds timeout);

  // The first unprocessed record of each partition that has one.
  offsets unprocessed();
  // Drops the records of these partitions, and returns the first unprocessed ones. Records cannot be taken back from the
  // pipe, so a reader that is making progress gets a few seconds for them.
  offsets release(const std::vector<client::topic_partition>& partitions);

  // Whether no byte was read yet, and the pipe's reader is the process that started this one, or an ancestor of it.
  [[nodiscard]] bool is_ignored_by_caller() const;
  // From now on a record is processed when it is written.
  void stop_tracking_reads() { kind_ = kind::other; }

  [[nodiscard]] bool closed() const { return error_ != 0; }
  [[nodiscard]] int error() const { return error_; }         // errno; EPIPE: the reader has gone
  [[nodiscard]] int64_t records() const { return records_; } // pushed, and not dropped before being written

private:
  using clock = std::chrono::steady_clock;
  enum class kind : uint8_t { file, pipe, other };
  // Positions count the bytes of the whole output.
  struct entry {
    const client::topic_partition* at; // null: released, or a header
    int64_t offset;
    uint64_t begin, end;
  };

  [[nodiscard]] uint64_t end() const { return buffer_begin_ + buffer_.size(); }
  [[nodiscard]] uint64_t write_limit() const;
  bool advance(uint64_t write_to, uint64_t read_to, clock::time_point deadline);
  void write_some(uint64_t limit, clock::time_point deadline);
  void update_read();
  offsets drop_unwritten(const std::set<client::topic_partition>& partitions);

  int descriptor_;
  kind kind_ = kind::other;
  bool shared_ = false; // another process writes to the pipe too
  int error_ = 0;
  std::set<client::topic_partition> partitions_; // that entries point to
  std::deque<entry> entries_;                    // not yet read
  std::string buffer_;
  uint64_t buffer_begin_ = 0, written_ = 0, read_ = 0;
  int64_t records_ = 0;
  size_t records_read_ = 0;
};

} // namespace pessoa::cli
