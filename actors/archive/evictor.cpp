#include "actors/archive/evictor.hpp"

namespace pessoa::actors {

namespace {

constexpr size_t objects_per_eviction_max = 16;
constexpr duration listing_trusted_for = std::chrono::seconds{10};
constexpr duration check_wait_when_short = std::chrono::seconds{1};

} // namespace

evictor::evictor(const archive_context& context, object_reader& objects, const object_chain& chain)
    : context_(context), objects_(objects), chain_(chain), pause_(context.bucket().settings().interval) {}

offset evictor::checked_end() const {
  return std::max(
      {context_.log.bounds.local_start, raised_to_, checked_ != nullptr ? checked_->end : offset{0}});
}

bool evictor::is_due(const protocol::object_header& object) const {
  const auto& log = context_.log;
  return object.end <= log.last_stable
         && (std::max(log.bounds.local_start, raised_to_) < log.room_end
             || protocol::has_expired(protocol::point_of(object),
                                      {log.config.local_retention_ms, log.config.local_retention_bytes},
                                      chain_.head()->total_bytes + chain_.backlog().bytes,
                                      context_.env->time->wall()));
}

void evictor::raise_to(const protocol::object_header& object) {
  unraised_ = 0;
  if (object.end <= std::max(context_.log.bounds.local_start, raised_to_)) return;
  raised_to_ = object.end;
  context_.ask_leader({archive_request::raise_local_start{object.end, object.max_time}});
}

void evictor::advance() {
  const auto& head = *chain_.head();
  const auto& log = context_.log;
  const protocol::object_path path{head};
  for (auto* known : {&checked_, &next_})
    if (*known != nullptr && !path.contains((*known)->number)) known->reset();

  const bool is_short = checked_end() < log.room_end;
  const bool is_down = (failure_ && !is_damage(*failure_))
                       || (asked_at_ && context_.now() - *asked_at_ >= check_wait_when_short);
  if (is_short && is_down && is_due(head) && !(failure_ && is_damage(*failure_))) return raise_to(head);
  if (asked_at_) return;

  const bool may_go_on =
      checked_end() < head.end && pause_.is_over(context_.now())
      && (is_short || log.config.local_retention_ms >= 0 || log.config.local_retention_bytes >= 0);
  if (may_go_on && (next_ == nullptr || next_->end <= checked_end())) return find_next();
  const bool goes_on = may_go_on && is_due(*next_);
  if (checked_ != nullptr && (!goes_on || unraised_ >= objects_per_eviction_max)) raise_to(*checked_);
  if (goes_on) check_next();
}

void evictor::find_next() {
  const auto& head = *chain_.head();
  const auto from = checked_end();
  asked_at_ = context_.now();
  next_ = nullptr;
  const protocol::object_path path{head};
  const auto following =
      checked_ != nullptr && checked_->end == from && !failure_ ? path.after(checked_->number) : std::nullopt;
  if (following || head.begin() <= from)
    return objects_.read_header(head.begin() <= from ? head.number : *following,
                                [this, from](const result<header_ptr>& object) {
                                  if (object) ((*object)->end > from ? next_ : checked_) = *object;
                                  finish(object ? result<void>{} : object.error());
                                });
  objects_.search(
      path, [from](const auto& object) { return object.end > from; },
      [this, from](const result<path_boundary>& found) {
        if (!found) return finish(found.error());
        if (found->reached == nullptr || found->reached->begin() > from)
          return finish(found->unreadable.value_or(error{ec::not_found, "the object has been deleted"}));
        next_ = found->reached;
        finish({});
      });
}

void evictor::check_next() {
  asked_at_ = context_.now();
  const auto checked = [this, object = next_](const result<void>& outcome) {
    if (outcome) {
      checked_ = object;
      ++unraised_;
    }
    finish(outcome);
  };
  if (next_ == chain_.newest() && context_.now() - chain_.listed_at() < listing_trusted_for)
    return checked({});
  objects_.check(*next_, checked);
}

void evictor::finish(const result<void>& outcome) {
  asked_at_.reset();
  // An outage must not hide that an object is missing.
  if (outcome || !failure_ || !is_damage(*failure_))
    failure_ = outcome ? std::nullopt : std::optional{outcome.error()};
  if (!outcome) return pause_.begin(context_.now());
  pause_.reset();
  context_.actor([] {}); // the next step follows that message
}

} // namespace pessoa::actors
