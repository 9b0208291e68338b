#include "actors/archive/bucket_commands.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::actors {

void bucket_commands::handle(const bucket_command& command) {
  using action = bucket_command::action;
  if (command.what == action::survey) return survey(command.reply);
  if (command.what == action::await_survey) return await_survey(command.reply);
  if (!parts_->archive) {
    const auto problem = context().env->bucket->status()->problem;
    return command.reply->answer(
        error{ec::invalid_argument, joined("the cluster has no archive yet: ",
                                           problem.empty() ? "try again in a moment" : problem)});
  }
  if (parts_->archive->catalogs.rehearses())
    return command.reply->answer(
        error{ec::invalid_argument,
              "this cluster rehearses a restore, and changes nothing in the bucket: to take the archive "
              "over, start a new cluster and run 'pessoa restore' without --rehearse"});
  if (running_) {
    if (running_->what != command.what || running_->id != command.id
        || running_->is_for_restore != command.is_for_restore)
      return command.reply->answer(
          error{ec::overloaded, "a claim or a purge is running on this node: try again later"});
    return running_->replies.push_back(command.reply);
  }
  running_ = running_command{
      command.what, command.id, parts_->archive->catalogs.archive(), {command.reply}, command.is_for_restore};
  if (command.what == action::claim)
    claim();
  else
    purge();
}

void bucket_commands::advance() {
  if (!wait_) return;
  if (context().routes->index >= wait_->index) {
    const auto next = std::exchange(wait_, std::nullopt)->next;
    if (goes_on({})) next();
  } else if (context().now() >= wait_->deadline) {
    wait_.reset();
    end(error{ec::timed_out, "this node is behind the cluster's metadata: try again"});
  }
}

std::function<void(result<void>)> bucket_commands::then(step next) {
  return callbacks_.of<void>([this, next = std::move(next)](const result<void>& outcome) {
    if (goes_on(outcome)) next();
  });
}

bool bucket_commands::goes_on(const result<void>& outcome) {
  const bool same_archive = parts_->archive && parts_->archive->catalogs.archive() == running_->archive;
  if (outcome && same_archive) return true;
  end(outcome ? archive_changed() : outcome.error());
  return false;
}

void bucket_commands::when_applied(metadata_index index, step next) {
  wait_ = index_wait{index, context().now() + std::chrono::seconds{10}, std::move(next)};
}

// Afterwards this node knows all that was committed before, even if it had been cut off.
void bucket_commands::ask_controller(controller_request request, step next) {
  context().ask_controller(
      std::move(request),
      then<controller_outcome>([this, next = std::move(next)](const controller_outcome& outcome) {
        when_applied(outcome.index, next);
      }));
}

void bucket_commands::await_survey(const responder_ptr<bucket_outcome>& reply) {
  if (!parts_->archive || !newest_survey_ || newest_survey_->archive != parts_->archive->catalogs.archive())
    return survey(reply);
  if (newest_survey_->outcome) return reply->answer(*newest_survey_->outcome);
  newest_survey_->replies.push_back(reply);
}

void bucket_commands::survey(responder_ptr<bucket_outcome> first_reply) {
  if (!parts_->archive) return first_reply->answer(bucket_outcome{});
  newest_survey_ =
      std::make_shared<survey_run>(survey_run{parts_->archive->catalogs.archive(), {std::move(first_reply)}});
  const auto reply = make_responder<bucket_outcome>(
      [run = newest_survey_](const result<bucket_outcome>& outcome) {
        run->outcome = outcome;
        for (const auto& each : std::exchange(run->replies, {}))
          each->answer(outcome);
      },
      archive_changed());
  auto on_listed = [this, reply](const result<positions>& listed) {
    if (!listed || !parts_->archive) return reply->answer(listed ? archive_changed() : listed.error());
    auto on_surveyed = [reply, archive = parts_->archive->catalogs.archive()](const result<bool>& surveyed) {
      reply->answer(surveyed ? result<bucket_outcome>{bucket_outcome{archive}} : surveyed.error());
    };
    parts_->archive->folders.survey_now(
        make_responder<bool>(callbacks_.of<bool>(on_surveyed), archive_changed()));
  };
  parts_->archive->catalogs.list_now(
      make_responder<positions>(callbacks_.of<positions>(on_listed), archive_changed()));
}

void bucket_commands::end(const result<void>& outcome) {
  auto ended = *std::exchange(running_, std::nullopt);
  ended.outcome.archive = ended.archive;
  for (const auto& reply : ended.replies)
    reply->answer(outcome ? result<bucket_outcome>{ended.outcome} : outcome.error());
}

// -- purge ---

void bucket_commands::purge() {
  if (context().routes->bucket.inherited)
    return end(
        error{ec::invalid_argument, joined("nothing was removed: ", inherited_archive, "; ", claim_remedy)});
  auto on_listed = [this](const positions& /*listed*/) {
    const auto& watch = parts_->archive->catalogs.watch();
    if (!watch.has_permit()) {
      const auto problem = context().env->bucket->status()->problem;
      const auto wait = std::max(watch.listings_to_permit(), 1) * context().env->upkeep_interval;
      return end(error{
          ec::invalid_argument,
          problem.empty()
              ? joined("this node is not sure yet that no copy of the cluster uses the bucket: try again in ",
                       std::chrono::ceil<std::chrono::seconds>(wait).count(), " s")
              : "nothing was removed: " + problem});
    }
    const topic_id id{running_->id};
    if (const auto* topic = context().routes->find(id))
      return end(error{ec::invalid_argument,
                       joined("folder ", id, " has the records of topic ", pessoa::quoted(topic->name),
                              ": 'pessoa topic delete' removes them")});
    protocol::remove_folder(context().store(), protocol::topic_folder(running_->archive, id),
                            then<uint64_t>([this](uint64_t removed) {
                              if (removed > 0) return end_purge(removed);
                              purge_archive();
                            }));
  };
  if (running_->id == running_->archive.raw())
    return end(error{ec::invalid_argument,
                     joined(running_->archive, " is this cluster's archive: delete its topics instead")});
  ask_controller(describe_controller_request{}, [this, on_listed] {
    parts_->archive->catalogs.list_now(
        make_responder<positions>(then<positions>(on_listed), archive_changed()));
  });
}

// The catalogs sort first, so no restore begins with the rest of a purge that was interrupted.
void bucket_commands::purge_archive() {
  const archive_id id{running_->id};
  for (const auto& [topic, route] : context().routes->topics)
    if (route->restore.awaits_archive() && route->restore.archived.archive == id)
      return end(error{ec::invalid_argument,
                       joined("topic ", pessoa::quoted(route->name), " is being restored from archive ", id,
                              ": finish the restore, or delete its topics")});
  protocol::remove_folder(
      context().store(), protocol::archive_folder(id), then<uint64_t>([this, id](uint64_t removed) {
        if (removed > 0) return end_purge(removed);
        end(error{ec::not_found,
                  joined("the bucket has no folder ", id, ": 'pessoa bucket' lists the stray ones")});
      }));
}

void bucket_commands::end_purge(uint64_t removed) {
  running_->outcome.removed = removed;
  context().env->log->info("bucket",
                           joined("folder ", topic_id{running_->id}, " is purged: ", removed, " objects"));
  // A survey that fails undoes nothing.
  parts_->archive->folders.survey_now(make_responder<bool>(
      callbacks_.of<bool>([this](const result<bool>& /*surveyed*/) { end({}); }), archive_changed()));
}

} // namespace pessoa::actors
