#include "actors/leader/archiver_link.hpp"

#include "actors/archive/archiver.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/leader/failed_read.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

archiver_link::archiver_link(caf::scheduled_actor& parent, const leader_actor& leader, replica_actor replica,
                             environment& env, const protocol::partition_leader& rules,
                             const topic_config& config, const log_loan& log)
    : replica_(std::move(replica)), env_(env), rules_(rules), config_(config), log_(log), told_(view()),
      archiver_(spawn_archiver(parent, &env, leader, rules.key(), told_)) {}

bool may_be_in_bucket(const environment& env, const topic_config& config, const archiver_link* link) {
  if (link != nullptr) return link->may_have_uploaded();
  return !config.is_internal
         && (env.bucket != nullptr || (env.routes != nullptr && !env.routes->load()->archive.is_nil()));
}

// -- news ---

protocol::log_bounds archiver_link::bounds() const {
  return {rules_.epoch(), rules_.log_start(), rules_.local_start(),
          std::min(rules_.removable(), rules_.log_start())};
}

log_changed archiver_link::view() const {
  return {bounds(), rules_.serves(), rules_.last_stable(), rules_.committed_bytes(), room_end_, config_};
}

void archiver_link::update() {
  const auto uploaded = std::max(uploaded_end_.value_or(offset{0}), rules_.local_start());
  const bool awaited = told_.last_stable <= uploaded || told_.last_stable < room_end_;
  const bool much =
      rules_.committed_bytes() - told_.committed_bytes >= env_.bucket->uploads().object_bytes() / 8;
  if (bounds() != told_.bounds || rules_.serves() != told_.serves
      || (rules_.last_stable() != told_.last_stable && (awaited || much)))
    tell();
}

void archiver_link::tell() {
  told_ = view();
  caf::anon_send(archiver_, std::make_shared<log_changed>(told_));
}

// A new segment for each request would pile up while the bucket is down.
bool archiver_link::make_room() {
  if (!config_.evicts() || rules_.log_end() <= rules_.local_start()) return false;
  const bool served = rules_.local_start() >= std::exchange(room_end_, rules_.log_end());
  retry_eviction();
  tell();
  return served;
}

// -- requests ---

bool archiver_link::serve(archive_request& request, const std::vector<protocol::epoch_begin>& lineage) {
  if (auto* read = std::get_if<archive_request::read_block>(&request.what))
    return read_block(std::move(*read)), true;
  if (auto* size = std::get_if<archive_request::measure>(&request.what))
    return measure(std::move(*size)), true;
  if (auto* fit = std::get_if<archive_request::compare>(&request.what))
    return compare(std::move(*fit), lineage);
  if (const auto* head = std::get_if<archive_request::head_found>(&request.what)) {
    uploaded_end_ = head->end;
    // The bucket has lost what an eviction that is still to come relied on.
    if (head->end < eviction_.before) {
      eviction_ = {offset{0}, no_timestamp};
      eviction_due_ = false;
    }
    tell();
  } else if (const auto* kept = std::get_if<archive_request::records_kept>(&request.what)) {
    may_keep_records_ = kept->may_be;
  } else if (const auto* start = std::get_if<archive_request::raise_log_start>(&request.what)) {
    wanted_log_start_ = std::max(wanted_log_start_, start->to);
  } else {
    const auto& local = std::get<archive_request::raise_local_start>(request.what);
    eviction_ = {local.to, local.max_time};
    eviction_checked_at_ = local.checked_at;
    retry_eviction();
  }
  return false;
}

bool archiver_link::has_eviction() const {
  return eviction_due_ && env_.time->now() - eviction_checked_at_ < check_trusted_for
         && env_.bucket->may_evict();
}

archiver_link::eviction archiver_link::take_eviction() {
  eviction_due_ = false;
  return eviction_;
}

void archiver_link::retry_eviction() {
  eviction_due_ =
      config_.evicts() && rules_.local_start() < eviction_.before && eviction_.before <= rules_.last_stable();
}

void archiver_link::read_block(archive_request::read_block request) {
  request.limit = std::min(request.limit, rules_.last_stable());
  offered_end_ = std::max(offered_end_, request.limit);
  env_.reads->post([log = log_, request = std::move(request), env = &env_, replica = replica_]() mutable {
    auto read = log->read_with_aborted(request.from, request.limit, request.bytes_max);
    const auto key = std::exchange(log, nullptr)->key();
    if (!read) return request.done(after_failed_read(read.error(), key, *env, replica));
    request.done(
        log_block{{std::move(read->data), std::move(read->aborted)}, read->append_time, request.limit});
  });
}

void archiver_link::measure(archive_request::measure request) const {
  env_.reads->post([log = log_, request = std::move(request), stable = rules_.last_stable()] {
    request.done([&]() -> result<log_backlog> {
      PESSOA_TRY(const auto all, log->bytes_from(request.from));
      PESSOA_TRY(const auto unstable, log->bytes_from(stable));
      log_backlog out{all, all - std::min(all, unstable)};
      if (!request.with_time) return out;
      PESSOA_TRY(const auto first, log->read(request.from, stable, 1));
      out.first_append = first.append_time;
      return out;
    }());
  });
}

bool archiver_link::compare(archive_request::compare request,
                            const std::vector<protocol::epoch_begin>& lineage) {
  update(); // the archiver must know the bounds that the answer rests on
  auto own = bounds();
  if (request.for_reading) own.local_start = std::min(own.local_start, request.object->end);
  // Only this leader can have uploaded the records of its epoch. Restored disks use epochs again.
  const auto fit = protocol::check_fit(*request.object, own, std::max(rules_.begin(), offered_end_), lineage);
  if (fit != protocol::object_fit::if_same_batch)
    return request.done(fit == protocol::object_fit::yes), false;
  env_.reads->post([log = log_, request = std::move(request), env = &env_, replica = replica_] {
    const auto read = log->read(request.object->end - 1, log->log_end(), 1);
    if (!read) return request.done(after_failed_read(read.error(), log->key(), *env, replica));
    if (read->data.empty())
      return request.done(error{ec::leader_not_available, "the log is still being written"});
    request.done(protocol::has_same_batch(*request.object, read->data));
  });
  return true;
}

} // namespace pessoa::actors
