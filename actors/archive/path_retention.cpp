#include "actors/archive/path_retention.hpp"

namespace pessoa::actors {

path_retention::path_retention(const archive_context& context, object_reader& objects,
                               const object_chain& chain)
    : context_(context), objects_(objects), chain_(chain), pause_(context.bucket().settings().interval) {}

protocol::retention_limits path_retention::limits() const {
  const auto settings = context_.env->logs.with(context_.log.config);
  return {settings.retention_ms, settings.retention_bytes};
}

void path_retention::raise_to(const protocol::object_header& object) {
  if (object.end <= std::max(context_.log.bounds.log_start, raised_to_)) return;
  raised_to_ = object.end;
  context_.ask_leader({archive_request::raise_log_start{object.end}});
}

void path_retention::advance() {
  if (searching_ || !pause_.is_over(context_.now())) return;
  const auto head = chain_.head();
  const auto start = std::max(context_.log.bounds.log_start, raised_to_);
  const auto in_force = limits();
  if (start >= head->end || !in_force.any()) return;

  const auto goes = [start, in_force, stable = context_.log.last_stable,
                     total = head->total_bytes + chain_.backlog().bytes,
                     wall = context_.env->time->wall()](const protocol::path_point& point) {
    return point.end <= start || (point.end <= stable && protocol::has_expired(point, in_force, total, wall));
  };
  if (goes(protocol::point_of(*head))) return raise_to(*head);
  if (oldest_kept_ && !goes(*oldest_kept_)) return;

  searching_ = true;
  objects_.search(
      protocol::object_path{*head}, [goes](const auto& object) { return !goes(protocol::point_of(object)); },
      [this, head, in_force](const result<path_boundary>& found) {
        searching_ = false;
        if (!found) return pause_.begin(context_.now());
        pause_.reset();
        if (limits() != in_force) return;
        oldest_kept_ = protocol::point_of(found->reached != nullptr ? *found->reached : *head);
        if (found->below != nullptr) raise_to(*found->below);
      });
}

} // namespace pessoa::actors
