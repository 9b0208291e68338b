// Reads a range of a topic for one request. Its cursor holds all state, so any console can continue the scan.
#pragma once

#include "client/scan.hpp"
#include "pessoa/consumer.hpp"
#include "services/formats/offset_expression.hpp"
#include "services/reports/open_transactions.hpp"
#include "tools/console/api/topic_cursor.hpp"

namespace pessoa::console {

struct scan_request {
  std::string topic;
  formats::reading_range range;
  std::vector<int64_t> partitions;        // empty: all
  std::optional<std::string> cursor;      // replaces range and partitions
  bool follow = false;                    // go on beyond the present end
  client::cancel_check is_cancelled = {}; // ends the count for +N and -N
  client::on_deleted deleted = client::on_deleted::fail;
  bool is_export = false; // no cursor holds it to its limit
};

class record_scan {
public:
  // Errors: unknown_topic, unknown_partition, offset_out_of_range; of a cursor, invalid_argument and unknown_topic_id.
  static client::result<record_scan> open(const client::cluster& cluster, const scan_request& wanted);

  // The next record, valid until the next call. Null if none came within a short wait.
  client::result<const client::received*> next();
  [[nodiscard]] bool has_buffered() const { return index_ < batch_.size(); }
  [[nodiscard]] bool is_done() const { return !has_buffered() && reader_.is_done(); }
  // Offsets up to the end. Requires: the scan does not follow.
  [[nodiscard]] int64_t remaining() const;
  // The offsets of the caller's range that open transactions kept from the scan when it began.
  [[nodiscard]] const std::vector<reports::blocked_partition>& blocked() const { return blocked_; }
  // Why records do not come.
  [[nodiscard]] std::vector<std::string> troubles() const { return reader_.source().troubles(); }
  // The offsets that were deleted before the scan read them, since the last call.
  std::vector<client::omission> take_deleted() { return reader_.take_omissions(); }
  // Behind the last record that next() has returned.
  [[nodiscard]] const topic_cursor& cursor() const { return cursor_; }

private:
  record_scan(client::scan reader, const client::topic_info& topic)
      : reader_(std::move(reader)), topic_(topic.name), cursor_{topic.id} {}
  client::result<void> locate_range(const client::cluster& cluster, const client::topic_info& topic,
                                    const scan_request& wanted);
  client::result<void> start(const client::cluster& cluster, const scan_request& wanted);
  [[nodiscard]] std::vector<client::topic_partition> partitions() const;

  client::scan reader_;
  std::string topic_;
  topic_cursor cursor_;
  std::vector<reports::blocked_partition> blocked_;
  client::records batch_;
  size_t index_ = 0;
};

} // namespace pessoa::console
