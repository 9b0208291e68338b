#include "actors/archive/evictor.hpp"

namespace pessoa::actors {

namespace {

constexpr size_t objects_per_eviction_max = 16;
constexpr duration checks_per_eviction_for = std::chrono::seconds{1};

} // namespace

evictor::evictor(const archive_context& context, object_reader& objects, const object_chain& chain)
    : context_(context), objects_(objects), chain_(chain), pause_(context.bucket().settings().interval) {}

offset evictor::checked_end() const {
  return std::max(context_.log.bounds.local_start, checked_ != nullptr ? checked_->end : offset{0});
}

std::optional<instant> evictor::next_deadline() const {
  const auto outdated_at = checked_at_ + check_trusted_for;
  return awaits_leader() && outdated_at > context_.now() ? outdated_at : pause_.end(context_.now());
}

bool evictor::is_due(const protocol::object_header& object) const {
  const auto& log = context_.log;
  return object.end <= log.last_stable
         && (log.bounds.local_start < log.room_end
             || protocol::has_expired(protocol::point_of(object),
                                      {log.config.local_retention_ms, log.config.local_retention_bytes},
                                      chain_.head()->total_bytes + chain_.backlog().bytes,
                                      context_.env->time->wall()));
}

void evictor::raise() {
  unraised_ = 0;
  if (checked_->end <= context_.log.bounds.local_start) return;
  raised_to_ = checked_->end;
  context_.ask_leader({archive_request::raise_local_start{checked_->end, checked_->max_time, checked_at_}});
}

void evictor::drop_outdated_checks() {
  const protocol::object_path path{*chain_.head()};
  if (next_ != nullptr && !path.contains(next_->number)) next_ = nullptr;
  const bool is_old = (unraised_ > 0 || awaits_leader()) && context_.now() - checked_at_ >= check_trusted_for;
  if (checked_ == nullptr || (!is_old && path.contains(checked_->number))) return;
  checked_ = next_ = nullptr;
  unraised_ = 0;
  raised_to_ = offset{0};
}

void evictor::advance() {
  if (running_) return;
  drop_outdated_checks();
  if (awaits_leader()) return;
  const auto& log = context_.log;
  const auto from = checked_end();
  const bool has_enough = unraised_ >= objects_per_eviction_max
                          || (unraised_ > 0 && context_.now() - asked_at_ >= checks_per_eviction_for);
  const bool may_go_on = !has_enough && from < chain_.head()->end && pause_.is_over(context_.now())
                         && (log.bounds.local_start < log.room_end || log.config.local_retention_ms >= 0
                             || log.config.local_retention_bytes >= 0);
  if (may_go_on && (next_ == nullptr || next_->end <= from)) return find_next();
  if (may_go_on && is_due(*next_)) return check_next();
  if (unraised_ > 0) raise();
}

void evictor::find_next() {
  running_ = true;
  next_ = nullptr;
  objects_.find(chain_.head(), checked_end(), checked_, [this](const result<header_ptr>& object) {
    if (object) next_ = *object;
    finish(object ? result<void>{} : object.error());
  });
}

void evictor::check_next() {
  running_ = true;
  if (unraised_ == 0) asked_at_ = context_.now();
  objects_.check(next_, [this](const result<void>& outcome) {
    // After a failure the object is sought again: another one may have its number by now.
    const auto object = std::exchange(next_, nullptr);
    if (outcome) {
      checked_ = object;
      if (unraised_++ == 0) checked_at_ = context_.now();
    }
    finish(outcome);
  });
}

void evictor::finish(const result<void>& outcome) {
  running_ = false;
  outcome ? pause_.reset() : pause_.begin(context_.now());
  context_.actor([] {}); // the next step follows that message
}

} // namespace pessoa::actors
