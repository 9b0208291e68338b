// The means that the parts of the bucket actor share. All of it is used inside that actor.
#pragma once

#include "actors/archive/bucket_answer.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "protocol/archive/catalog_format.hpp"

#include <optional>

namespace pessoa::actors {

struct bucket_context {
  environment* env = nullptr;
  actor_executor actor;
  std::shared_ptr<const routing_snapshot> routes; // as of the message that is being handled

  [[nodiscard]] instant now() const { return env->time->now(); }
  [[nodiscard]] object_store& store() const { return env->bucket->store(); }
  [[nodiscard]] bool is_controller() const { return routes->controller == env->self; }
  // Null until this process has registered, and the metadata has a position for catalogs.
  [[nodiscard]] const node_route* registered() const;
  // Of checks for requests that were applied late: an hour by default.
  [[nodiscard]] duration check_interval() const { return 6 * env->bucket->settings().interval; }
  // "node 2 has no --bucket", of the running nodes that differ from this one; empty if none does.
  [[nodiscard]] std::string other_buckets() const;
  // Requires: registered().
  [[nodiscard]] protocol::catalog make_catalog(const archive_id& archive) const;
  // Succeeds if the key exists.
  void write_catalog(const protocol::catalog& content, object_store::answer<void> done) const;
  // `done` runs on any thread.
  void ask_controller(controller_request request, responder<controller_outcome>::handler done) const;
};

// Brings answers into the actor, and drops those that come after its own end.
class bucket_callbacks {
public:
  explicit bucket_callbacks(const bucket_context& context) : context_(&context) {}

  template <class T>
  std::function<void(result<T>)> of(std::function<void(result<T>)> handle) const {
    return in_actor<T>(context_->actor,
                       [alive = std::weak_ptr{alive_}, handle = std::move(handle)](result<T> outcome) {
                         if (!alive.expired()) handle(std::move(outcome));
                       });
  }

private:
  const bucket_context* context_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

// One attempt at a time at some duty, with longer pauses while it fails.
class bucket_attempts {
public:
  static constexpr duration pause_min = std::chrono::milliseconds{100};
  // No longer than an upkeep interval: a copy of the cluster counts its listings at that pace.
  static duration pause_max(const bucket_context& context);

  [[nodiscard]] bool is_running() const { return running_; }
  [[nodiscard]] bool may_begin(instant now) const { return !running_ && now >= not_before_; }
  [[nodiscard]] bool has_failed() const { return failures_ > 0; }
  void begin(const bucket_context& context);
  void end(const bucket_context& context, const result<void>& outcome);
  // A single failure that may pass is no problem yet, unless it took as long as a request that times out.
  [[nodiscard]] std::optional<error> problem() const;

private:
  bool running_ = false;
  instant began_{};
  instant not_before_{};
  duration pause_{0};
  size_t failures_ = 0;
  bool was_slow_ = false;
  error failure_;
};

std::string quoted_bucket(std::string_view name);

// Of any result.
template <class T>
result<void> success_of(const result<T>& outcome) {
  if (!outcome) return outcome.error();
  return {};
}

} // namespace pessoa::actors
