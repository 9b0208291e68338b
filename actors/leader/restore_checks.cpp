#include "actors/leader/restore_checks.hpp"

#include "actors/routing.hpp"
#include "protocol/partition/restored_batch.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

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
  if (!read && read.error().code == ec::offset_out_of_range) return {};
  PESSOA_CHECK(read);
  PESSOA_TRY(const auto stored, parse_batch_header(read->data));
  if (protocol::repeats_stored_batch(sent, stored, compacted)) return {};
  return {ec::invalid_record, joined("offset ", sent.base_offset, " of ", to_string(log.key()), " has ",
                                     stored.control() ? "a transaction marker" : "another batch",
                                     " instead of the restored batch")};
}

} // namespace pessoa::actors
