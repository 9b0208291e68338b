#include "actors/archive/bucket.hpp"

#include "actors/archive/bucket_commands.hpp"
#include "actors/supervision.hpp"
#include "schema/base/joined.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <algorithm>

namespace pessoa::actors {

bucket_state::bucket_state(pointer self_pointer) : self(self_pointer) {}

bucket_state::~bucket_state() = default;

void bucket_state::start(environment* env) {
  env_ = env;
  parts_ = std::make_unique<bucket_parts>();
  parts_->context = {env, executor_of(bucket_actor{self}), nullptr};
  commands_ = std::make_unique<bucket_commands>(*parts_);
  uploads_wait_since_ = env->time->now();
  tick();
}

void bucket_state::tick() {
  using std::chrono::milliseconds;
  follow_routes();
  advance();
  const bool starts = env_->bucket->status()->what == bucket_status::state::starting;
  const auto pause =
      std::clamp<duration>(env_->upkeep_interval / 2, milliseconds{25}, milliseconds{starts ? 50 : 250});
  self->delayed_send(self, pause, tick_atom::value);
}

void bucket_state::handle(const bucket_command& command) {
  follow_routes();
  commands_->handle(command);
  advance();
}

void bucket_state::handle(const bucket_answer& answer) {
  follow_routes();
  answer.handle();
  advance();
}

void bucket_state::follow_routes() {
  auto& [context, probe, founder, archive] = *parts_;
  context.routes = env_->routes->load();
  const bool registered = context.registered() != nullptr;
  if (!registered) uploads_wait_since_ = context.now();
  const auto wanted = registered ? context.routes->archive : archive_id{};
  const bool is_same = archive ? wanted == archive->catalogs.archive()
                                     && context.routes->bucket.rehearsal == archive->catalogs.rehearses()
                               : wanted.is_nil();
  if (is_same) return;
  archive = wanted.is_nil() ? nullptr
                            : std::make_unique<bucket_archive>(context, wanted, wanted == founder.chosen());
  uploads_wait_since_ = context.now();
}

void bucket_state::advance() {
  commands_->advance();
  parts_->founder.advance();
  if (const auto& archive = parts_->archive) {
    archive->catalogs.advance();
    // A bucket without the archive's catalogs gets nothing, and may be another store when they are back.
    if (const auto& watch = archive->catalogs.watch(); watch.lacks_catalogs())
      parts_->probe.forget();
    else if (!watch.catalogs().empty() && !archive->catalogs.rehearses())
      parts_->probe.advance(archive->catalogs.archive());
    archive->signs.advance(archive->groups);
    archive->folders.advance();
    archive->groups.advance();
  }
  publish();
}

void bucket_state::publish() {
  using state = bucket_status::state;
  auto& bucket = *env_->bucket;
  auto status = status_of(*parts_, uploads_wait_since_);
  if (status.may_upload) uploads_wait_since_ = env_->time->now();
  const auto before = bucket.status();
  if (before && *before == status) return;
  bucket.set_access(
      {status.archive, status.may_upload, status.has_permit, status.only_reads, status.rehearses});

  const bool changed = !before || before->what != status.what;
  if (changed && status.what == state::ready)
    env_->log->info("bucket", joined("bucket ", quoted_bucket(bucket.store().name()),
                                     std::exchange(has_problem_, false) ? " is in order now" : " is in use",
                                     ", with archive ", status.archive));
  if (changed && !status.problem.empty()) {
    env_->log->write(status.what == state::restoring ? log_level::info : log_level::warning, "bucket",
                     status.problem);
    has_problem_ = true;
  }
  if (changed && status.what == state::rehearsing)
    env_->log->info("bucket",
                    joined("this cluster rehearses a restore, and only reads archive ", status.archive));
  if (!status.expiry.empty() && (!before || before->expiry.empty())) env_->log->warn("bucket", status.expiry);
  bucket.set_status(std::make_shared<const bucket_status>(std::move(status)));
}

bucket_actor::behavior_type bucket(bucket_actor::stateful_pointer<bucket_state> self, environment* env) {
  supervise(self, env, "bucket");
  self->state.start(env);
  return {
      [self](const ptr<bucket_command>& m) { self->state.handle(*m); },
      [self](retire_atom) { self->quit(); },
      [self](const ptr<bucket_answer>& m) { self->state.handle(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
