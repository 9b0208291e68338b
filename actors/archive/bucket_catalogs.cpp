#include "actors/archive/bucket_catalogs.hpp"

#include "protocol/archive/bucket_listing.hpp"

#include <algorithm>

namespace pessoa::actors {

catalog_keeper::catalog_keeper(const bucket_context& context, const archive_id& archive, bool founded)
    : context_(&context), callbacks_(context), archive_(archive),
      rehearses_(context.routes->bucket.rehearsal),
      watch_(metadata_index{context.registered()->life.value()}, context.env->upkeep_interval, founded) {}

void catalog_keeper::advance() {
  follow_routes();
  if (!waiting_.empty() ? !attempts_.is_running() : attempts_.may_begin(context_->now()) && is_due()) {
    attempts_.begin(*context_);
    answering_ = std::exchange(waiting_, {});
    list();
  }
}

void catalog_keeper::list_now(responder_ptr<std::vector<protocol::log_position>> reply) {
  waiting_.push_back(std::move(reply));
}

const protocol::catalog_duties* catalog_keeper::duties() const {
  return duties_ && duties_->has_written() ? duties_.get() : nullptr;
}

metadata_index catalog_keeper::saved_index() const {
  return duties_ && duties_->has_current_topics() ? followed_ : metadata_index{-1};
}

bool catalog_keeper::may_delete() const { return watch_.has_permit() && !context_->routes->bucket.inherited; }

bool catalog_keeper::is_agreed() const {
  return context_->routes->bucket.bucket == context_->store().name() || context_->other_buckets().empty();
}

void catalog_keeper::follow_routes() {
  const auto& routes = *context_->routes;
  const bool elected = std::exchange(controller_, routes.controller) != routes.controller;
  if (elected)
    duties_ =
        context_->is_controller() && !rehearses_ ? std::make_shared<protocol::catalog_duties>() : nullptr;
  if (std::exchange(followed_, routes.index) == routes.index && !elected) return;
  changed_at_ = context_->now();
  watch_.judge(*routes.history, routes.index);
  if (!duties_) return;
  metadata_index newest_registration{-1};
  for (const auto& [id, node] : routes.nodes)
    newest_registration = std::max(newest_registration, metadata_index{node.life.value()});
  duties_->follow(context_->make_catalog(archive_), newest_registration);
}

bool catalog_keeper::is_due() const {
  if (!listed_at_) return true;
  const auto now = context_->now();
  auto pause = context_->env->upkeep_interval;
  if (duties_ && duties_->is_outdated() && !watch_.lacks_catalogs() && is_agreed())
    pause = std::min(pause, 2 * bucket_attempts::pause_min);
  // A catalog or a claim follows directly on a record.
  if (!watch_.may_upload() || is_restoring() || !watch_.suspected(now).empty())
    pause = std::min(pause, std::clamp((now - changed_at_) / 3, bucket_attempts::pause_min,
                                       bucket_attempts::pause_max(*context_)));
  return attempts_.has_failed() || now >= *listed_at_ + pause;
}

void catalog_keeper::list() {
  lists_while_restoring_ = context_->routes->bucket.restoring;
  protocol::list_all(
      context_->store(), protocol::catalog_folder(archive_),
      callbacks_.of<std::vector<listed_object>>([this](const auto& listing) { on_listed(listing); }));
}

void catalog_keeper::on_listed(const result<std::vector<listed_object>>& listing) {
  if (!listing) {
    for (const auto& reply : std::exchange(answering_, {}))
      reply->answer(listing.error());
    return end(listing.error());
  }
  const auto positions = protocol::catalog_positions(archive_, *listing);
  follow_routes();
  if (!watch_.take(positions, context_->now())) return list();
  listed_at_ = context_->now();
  listed_while_restoring_ = lists_while_restoring_;
  watch_.judge(*context_->routes->history, context_->routes->index);
  for (const auto& reply : std::exchange(answering_, {}))
    reply->answer(positions);
  do_duty();
}

// Only directly after a listing: a catalog in a bucket that was emptied meanwhile would hide that.
void catalog_keeper::do_duty() {
  using duty = protocol::catalog_duties::duty;
  if (!duties_ || !is_agreed()) return end({});
  switch (duties_->next(watch_.catalogs(), context_->routes->bucket.bucket != context_->store().name())) {
  case duty::commit:
    return commit();
  case duty::write:
    return write();
  case duty::none:
    break;
  }
  remove(protocol::superseded_catalogs(watch_.catalogs()));
}

// A failure is no problem of the bucket: the cluster has no controller then, or another one.
void catalog_keeper::commit() {
  auto done = [this, duties = duties_,
               listed = watch_.catalogs()](const result<controller_outcome>& outcome) {
    if (outcome) duties->committed(listed, outcome->index);
    end({});
  };
  context_->ask_controller(choose_bucket_request{archive_, context_->store().name(), archive_},
                           callbacks_.of<controller_outcome>(std::move(done)));
}

void catalog_keeper::write() {
  auto content = duties_->current();
  content.written = context_->env->time->wall();
  context_->write_catalog(content,
                          callbacks_.of<void>([this, duties = duties_, content](const result<void>& written) {
                            if (!written) return end(written);
                            duties->written(content);
                            remove(protocol::superseded_catalogs(watch_.catalogs(), content.position.index));
                          }));
}

void catalog_keeper::remove(const std::vector<protocol::log_position>& catalogs) {
  std::vector<std::string> keys;
  keys.reserve(catalogs.size());
  for (const auto& position : catalogs)
    keys.push_back(protocol::catalog_key(archive_, position));
  protocol::remove_keys(context_->store(), std::move(keys),
                        callbacks_.of<void>([this](const result<void>& removed) { end(removed); }));
}

void catalog_keeper::end(const result<void>& outcome) { attempts_.end(*context_, outcome); }

} // namespace pessoa::actors
