// A replication connection that streams a slot's changes, and confirms those that are stored.
#pragma once

#include "services/connect/connectors/postgres/change_decoder.hpp"

namespace pessoa::connect {

class change_stream {
public:
  // Called with a transaction's commit before its description of a table is compared with the table's shape.
  using shape_update = std::function<result<void>(pgoutput::lsn commit)>;
  change_stream(pg_connection replication, change_decoder decoder, shape_update update_shapes);

  // Until the batch has so many bytes, or the time is over. It asks the server how far it is until `awaited` is reached.
  result<void> read(source_batch& batch, size_t bytes, std::chrono::milliseconds wait, pgoutput::lsn awaited);
  // If sending fails, so does the next read.
  void confirm(pgoutput::lsn stored);

  [[nodiscard]] const log_position& position() const { return decoder_.position(); }
  [[nodiscard]] bool has_reached(pgoutput::lsn lsn) const {
    return decoder_.has_resumed() && position().lsn >= lsn;
  }

private:
  using clock = pg_connection::clock;
  result<void> send_status(bool wants_reply);

  pg_connection server_;
  change_decoder decoder_;
  shape_update update_shapes_;
  pgoutput::lsn confirmed_;
  clock::time_point status_sent_at_, heard_at_ = clock::now();
};

} // namespace pessoa::connect
