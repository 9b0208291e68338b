#include "services/connect/connectors/postgres/change_stream.hpp"

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

constexpr auto status_interval = 10s, silence_max = 60s;

} // namespace

change_stream::change_stream(pg_connection replication, change_decoder decoder, shape_update update_shapes)
    : server_(std::move(replication)), decoder_(std::move(decoder)), update_shapes_(std::move(update_shapes)),
      confirmed_(position().changes == 0 ? position().lsn : 0) {}

result<void> change_stream::read(source_batch& batch, size_t bytes, std::chrono::milliseconds wait,
                                 pgoutput::lsn awaited) {
  const auto quiet_since = std::max(heard_at_, status_sent_at_);
  if (clock::now() >= status_sent_at_ + status_interval
      || (!has_reached(awaited) && clock::now() >= quiet_since + wait))
    PESSOA_CHECK(send_status(true));
  batch.origin = "the transaction that commits at byte";
  const bool had_resumed = decoder_.has_resumed();
  bool has_heard = false;
  for (const auto until = clock::now() + wait; batch.bytes < bytes;) {
    PESSOA_TRY(const auto data, server_.receive(until));
    if (!data) break;
    has_heard = true;
    PESSOA_TRY(auto message, pgoutput::parse(*data));
    if (const auto commit = decoder_.open_commit();
        commit && std::holds_alternative<pgoutput::relation>(message))
      PESSOA_CHECK(update_shapes_(*commit));
    PESSOA_CHECK(decoder_.take(message, batch));
    if (const auto* alive = std::get_if<pgoutput::keepalive>(&message);
        alive != nullptr && alive->wants_reply)
      PESSOA_CHECK(send_status(false));
  }
  if (has_heard) heard_at_ = clock::now();
  if (clock::now() > heard_at_ + silence_max) return unavailable("PostgreSQL has been silent for a minute");
  return decoder_.has_resumed() && !had_resumed ? send_status(false) : result<void>{};
}

void change_stream::confirm(pgoutput::lsn stored) {
  confirmed_ = stored;
  static_cast<void>(send_status(false));
}

result<void> change_stream::send_status(bool wants_reply) {
  status_sent_at_ = clock::now();
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const auto confirmed = decoder_.has_resumed() ? confirmed_ : 0;
  return server_.send(pgoutput::status_update(confirmed, confirmed, now.count(), wants_reply));
}

} // namespace pessoa::connect
