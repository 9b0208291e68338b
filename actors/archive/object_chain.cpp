#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

object_chain::object_chain(const archive_context& context, object_reader& objects)
    : context_(context), objects_(objects), pause_(context.bucket().settings().interval / 120) {}

void object_chain::advance() {
  if (!is_current() && !listing_ && pause_.is_over(context_.now())) list();
  announce();
  if (!measuring_ && context_.log.serves && (head_ != nullptr || context_.log.config.uploads())) measure();
}

void object_chain::list() {
  listing_ = true;
  is_current_ = false;
  lists_confirmed_ = context_.access().is_confirmed();
  compared_start_ = context_.log.bounds.log_start;
  objects_.read_newest([this](const result<header_ptr>& newest) {
    if (!newest && newest.error().code == ec::corrupt_data && readable() == nullptr)
      return objects_.read_newest_intact([this, why = newest.error()](const result<header_ptr>& intact) {
        // Otherwise readers of intact objects would be told of damage.
        if (!intact) return fail(intact.error());
        try_as_readable(intact, [this, why] { fail(why); });
      });
    if (!newest) return fail(newest.error());
    if (*newest == nullptr) return try_as_readable(newest, [this] { found(nullptr, nullptr); });
    try_as_head(*newest, *newest);
  });
}

void object_chain::try_as_head(const header_ptr& newest, const header_ptr& candidate) {
  context_.ask_leader({archive_request::compare{
      candidate, context_.then<bool>([this, newest, candidate](const result<bool>& fits) {
        if (!fits) return fail(fits.error());
        if (*fits) return found(newest, candidate);
        try_number(newest, protocol::candidate_before(*candidate, context_.log.bounds));
      })}});
}

void object_chain::try_number(const header_ptr& newest, protocol::object_number number) {
  if (number < newest->first) return try_as_readable(newest, [this, newest] { found(newest, nullptr); });
  objects_.read_header(number, [this, newest, number](const result<header_ptr>& header) {
    if (header) return try_as_head(newest, *header);
    if (is_damage(header.error())) return try_number(newest, number - 1);
    fail(header.error());
  });
}

void object_chain::try_as_readable(const result<header_ptr>& candidate, std::function<void()> done) {
  if (!candidate || *candidate == nullptr) {
    readable_ = nullptr;
    return done();
  }
  auto compared =
      context_.then<bool>([this, object = *candidate, done = std::move(done)](const result<bool>& fits) {
        readable_ = fits && *fits && object->end > context_.log.bounds.log_start ? object : nullptr;
        done();
      });
  context_.ask_leader({archive_request::compare{*candidate, std::move(compared), true}});
}

void object_chain::found(header_ptr newest, header_ptr head) {
  newest_ = std::move(newest);
  head_ = std::move(head);
  is_known_ = is_current_ = true;
  was_confirmed_ = lists_confirmed_;
  listing_ = false;
  failure_.reset();
  pause_.reset();
  if (head_ != nullptr) readable_ = nullptr;
  is_announced_ = false;
}

// That another bucket than the cluster's is empty proves nothing.
void object_chain::announce() {
  if (is_announced_ || (newest_ == nullptr && !was_confirmed_)) return;
  is_announced_ = true;
  context_.ask_leader({archive_request::head_found{tip().uploaded_end()}});
}

void object_chain::fail(const error& why) {
  listing_ = false;
  failure_ = why;
  pause_.begin(context_.now());
}

void object_chain::measure() {
  const auto from = waiting_from();
  const auto stable = context_.log.last_stable;
  if (from == measured_from_ && stable == measured_stable_) return;
  const auto note = [this, from, stable](const result<log_backlog>& backlog) {
    measuring_ = false;
    const auto first_append = from == measured_from_ ? backlog_.first_append : no_timestamp;
    backlog_ = backlog ? *backlog : log_backlog{};
    backlog_.first_append = std::max(backlog_.first_append, first_append);
    measured_from_ = from;
    measured_stable_ = stable;
  };
  if (from >= stable) return note(log_backlog{});
  measuring_ = true;
  context_.ask_leader(
      {archive_request::measure{from, context_.then<log_backlog>(note), from != measured_from_}});
}

} // namespace pessoa::actors
