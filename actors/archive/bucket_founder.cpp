#include "actors/archive/bucket_founder.hpp"

#include "protocol/archive/bucket_listing.hpp"

namespace pessoa::actors {

void archive_founder::advance() {
  const auto& routes = *context_->routes;
  if (!running_ && !drawn_.is_nil() && routes.archive != replaces_) remove_unchosen();
  if (!routes.archive.is_nil() || routes.index < committed_ || !attempts_.may_begin(context_->now())) return;
  const bool may_begin =
      context_->registered() != nullptr && context_->is_controller() && context_->other_buckets().empty();
  if (may_begin && !probe_->has_passed()) {
    draw();
    probe_->advance(drawn_);
  } else if (may_begin) {
    attempts_.begin(*context_);
    begin([this](const result<metadata_index>& outcome) { attempts_.end(*context_, success_of(outcome)); });
  } else if (!has_listed_ || attempts_.problem()) {
    try_listing();
  }
}

// So that a wrong address or key is named at the start.
void archive_founder::try_listing() {
  attempts_.begin(*context_);
  context_->store().list("", "", 1,
                         callbacks_.of<object_listing>([this](const result<object_listing>& listed) {
                           has_listed_ = listed.ok();
                           attempts_.end(*context_, success_of(listed));
                         }));
}

void archive_founder::begin(std::function<void(result<metadata_index>)> done) {
  PESSOA_ASSERT(!running_);
  running_ = true;
  done_ = std::move(done);
  draw();
  context_->write_catalog(context_->make_catalog(drawn_),
                          callbacks_.of<void>([this](const result<void>& written) {
                            written ? commit() : end(written.error());
                          }));
}

void archive_founder::draw() {
  replaces_ = context_->routes->archive;
  if (drawn_.is_nil()) drawn_ = archive_id{draw_uuid(*context_->env->random)};
}

void archive_founder::commit() {
  context_->ask_controller(
      choose_bucket_request{drawn_, context_->store().name(), replaces_},
      callbacks_.of<controller_outcome>([this](const result<controller_outcome>& outcome) {
        if (!outcome)
          return end(error{outcome.error().code,
                           "the new archive is not committed: " + outcome.error().message
                               + "; see 'pessoa cluster health'",
                           outcome.error().reason});
        committed_ = outcome->index;
        end(outcome->index);
      }));
}

void archive_founder::end(result<metadata_index> outcome) {
  running_ = false;
  std::exchange(done_, nullptr)(std::move(outcome));
}

// The cluster has another archive than the request expected, so that can no longer be committed. If this fails, the folder is stray.
void archive_founder::remove_unchosen() {
  const auto drawn = std::exchange(drawn_, {});
  const auto& chosen = context_->routes->bucket;
  if (drawn != chosen.archive && drawn != chosen.former)
    protocol::remove_folder(context_->store(), protocol::archive_folder(drawn),
                            [](const result<uint64_t>& /*removed*/) {});
}

} // namespace pessoa::actors
