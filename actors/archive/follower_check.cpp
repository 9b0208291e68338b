#include "actors/archive/follower_check.hpp"

#include "actors/archive/damage_keeper.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

namespace {

// A long backlog is evicted in steps, so that no check is old by then.
constexpr duration checks_per_step_for = std::chrono::seconds{1};

} // namespace

follower_check::follower_check(environment& env, const partition_key& key, actor_executor actor)
    : env_(env), key_(key), actor_(std::move(actor)), pause_(env.bucket->settings().interval) {}

follower_check::~follower_check() { forget_failures(); }

void follower_check::open(const archive_id& archive) {
  reader_ = std::make_shared<reader>(archive_context{&env_, key_, archive, nullptr, nullptr, {}});
  reader_->context.actor = [actor = actor_, alive = std::weak_ptr{reader_}](std::function<void()> handle) {
    actor([alive, handle = std::move(handle)] {
      if (!alive.expired()) handle();
    });
  };
  next_ = offset{0};
  last_ = nullptr;
}

void follower_check::advance(const std::optional<protocol::bucket_check>& wanted) {
  if (running_) return;
  if (!wanted) {
    next_ = offset{0};
    return forget_failures();
  }
  const auto now = env_.time->now();
  if (!pause_.is_over(now)) return;
  if (!env_.bucket->may_evict()) return pause_.begin(now); // the node's own status says why
  if (const auto archive = env_.bucket->access().archive;
      reader_ == nullptr || reader_->context.archive != archive)
    open(archive);
  running_ = wanted;
  reader_->context.log.bounds.log_start = wanted->from;
  if (next_ <= wanted->from || next_ >= wanted->to) next_ = wanted->from;
  restarts_ = next_ > wanted->from && now - checked_at_ >= check_trusted_for;
  read_damage_note(reader_->context, [this](const result<protocol::damage_note>& note) {
    if (!note) return fail(note.error());
    for (const auto& damaged : *note)
      reader_->objects.remember(damaged);
    reader_->objects.read_newest([this](const result<header_ptr>& newest) { on_listed(newest); });
  });
}

void follower_check::on_listed(const result<header_ptr>& newest) {
  if (!newest) return fail(newest.error());
  if (const auto end = *newest != nullptr ? (*newest)->end : offset{0}; end < running_->to)
    return fail(
        error{ec::not_found, joined("the objects with offsets ", std::max(end, running_->from), " to ",
                                    running_->to - 1, " are missing from ", env_.bucket->store().name())});
  check_next(*newest);
}

void follower_check::check_next(const header_ptr& newest) {
  next_ = std::max(next_, newest->start); // the records below it are deleted
  if (next_ >= running_->to && restarts_) {
    restarts_ = false;
    next_ = std::max(running_->from, newest->start);
  }
  if (next_ >= running_->to) return pass();
  reader_->objects.find(newest, next_, last_, [this, newest](const result<header_ptr>& found) {
    if (!found) return fail(found.error());
    reader_->objects.check(*found, [this, newest, object = *found](const result<void>& checked) {
      if (!checked) return fail(checked.error());
      last_ = object;
      checked_at_ = env_.time->now();
      if (std::exchange(restarts_, false)) {
        next_ = running_->from;
        return check_next(newest);
      }
      if (object->begin() <= std::max(running_->from, newest->start)) first_checked_at_ = checked_at_;
      next_ = object->end;
      if (running_->why == protocol::bucket_check::cause::eviction && next_ < running_->to
          && checked_at_ - first_checked_at_ >= checks_per_step_for) {
        running_->to = next_;
        running_->max_time = object->max_time;
      }
      check_next(newest);
    });
  });
}

void follower_check::pass() {
  const auto check = *std::exchange(running_, std::nullopt);
  next_ = offset{0};
  forget_failures();
  if (reader_->context.may_evict()) passed_ = check;
}

void follower_check::fail(const error& why) {
  const auto check = *std::exchange(running_, std::nullopt);
  pause_.begin(env_.time->now());
  // A single failure that may pass is no problem yet.
  if (++failures_ > 1 || is_damage(why))
    env_.bucket->report_kept(key_, kept_records{check.from, check.to, why, is_damage(why),
                                                check.why == protocol::bucket_check::cause::outrun});
}

void follower_check::forget_failures() {
  pause_.reset();
  if (std::exchange(failures_, 0) > 0) env_.bucket->report_kept(key_, std::nullopt);
}

} // namespace pessoa::actors
