#include "actors/leader/restore_checks.hpp"

#include "actors/routing.hpp"
#include "protocol/partition/restored_batch.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

namespace {

result<void> compare_with_stored(const partition_key& key, const batch_header& sent, byte_view batches,
                                 bool compacted) {
  PESSOA_TRY(const auto stored, parse_batch_header(batches));
  if (protocol::repeats_stored_batch(sent, stored, compacted)) return {};
  return {ec::invalid_record, joined("offset ", sent.base_offset, " of ", to_string(key), " has ",
                                     stored.control() ? "a transaction marker" : "another batch",
                                     " instead of the restored batch")};
}

result<void> compare_with_fetched(const partition_key& key, const batch_header& sent,
                                  const result<fetched>& read, bool compacted) {
  if (!read && read.error().code == ec::offset_out_of_range) return {}; // deleted meanwhile
  PESSOA_CHECK(read);
  if (read->batches.empty())
    return {ec::leader_not_available,
            joined("offset ", sent.base_offset, " of ", to_string(key),
                   " is in the bucket, which has not answered, so the restored batch cannot be compared")};
  return compare_with_stored(key, sent, read->batches, compacted);
}

} // namespace

bool is_being_restored(const environment& env, const topic_id& topic) {
  if (env.routes == nullptr) return false;
  const auto routes = env.routes->load();
  const auto* route = routes->find(topic);
  return route != nullptr && route->restore.running;
}

result<void> check_repeated_batch(const persistence::partition_log& log, const batch_header& sent,
                                  bool compacted) {
  const auto read = log.read(sent.base_offset, log.log_end(), 1);
  // Retention, or the restore itself, has moved the log start past it.
  if (!read && sent.base_offset < log.log_start()) return {};
  PESSOA_CHECK(read);
  return compare_with_stored(log.key(), sent, read->data, compacted);
}

ptr<fetch_command> fetch_to_compare(const partition_key& key, const ptr<produce_command>& repeated,
                                    const protocol::produced& if_same, bool compacted) {
  auto fetch = std::make_shared<fetch_command>();
  fetch->from = repeated->facts.header.base_offset;
  fetch->bytes_max = 1;
  fetch->deadline = repeated->deadline;
  fetch->reply = make_responder<fetched>([key, repeated, if_same, compacted](const result<fetched>& read) {
    const auto same = compare_with_fetched(key, repeated->facts.header, read, compacted);
    if (!same) return repeated->reply->answer(same.error());
    repeated->reply->answer(if_same);
  });
  return fetch;
}

} // namespace pessoa::actors
