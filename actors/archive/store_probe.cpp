#include "actors/archive/store_probe.hpp"

#include "protocol/archive/bucket_listing.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

namespace {

// Some stores take only one write a second to a key, and count those that they refuse.
constexpr duration same_key_pause = std::chrono::milliseconds{1100};
constexpr size_t probe_bytes = 1;
constexpr std::string_view overwrites_objects =
    "the server overwrites objects in spite of 'If-None-Match: *', so two leaders could destroy each other's "
    "records; use a server that has conditional writes";

} // namespace

void store_probe::restart(const archive_id& archive) {
  callbacks_ = bucket_callbacks{*context_};
  attempts_ = {};
  archive_ = archive;
  folder_ = protocol::probe_folder(archive, context_->env->self);
  stem_ = joined(folder_, context_->env->process, '-', ++round_, '-');
  lower_ = stem_ + "1";
  higher_ = stem_ + "2";
  step_ = step::create_higher;
}

void store_probe::forget() {
  callbacks_ = bucket_callbacks{*context_};
  attempts_ = {};
  archive_ = {};
  passed_ = false;
  rejection_.reset();
}

std::optional<error> store_probe::problem() const {
  if (passed_) return std::nullopt;
  return rejection_ ? rejection_ : attempts_.problem();
}

void store_probe::advance(const archive_id& archive) {
  const auto now = context_->now();
  if (now < not_before_) return;
  if (!passed_ && (archive != archive_ || step_ == step::done)) restart(archive);
  if (step_ == step::done || !attempts_.may_begin(now)) return;
  attempts_.begin(*context_);
  switch (step_) {
  case step::create_higher: // first, so that an order by time does not pass
    return create(higher_, step::create_lower);
  case step::create_lower:
    return create(lower_, step::create_again);
  case step::create_again:
    return create_again();
  case step::list_first:
    return list(stem_, lower_, step::list_rest);
  case step::list_rest:
    return list(lower_, higher_, step::clean_up);
  case step::clean_up:
  case step::done:
    break;
  }
  clean_up();
}

void store_probe::go_to(step next) {
  attempts_.end(*context_, {});
  step_ = next;
}

void store_probe::reject(std::string why) {
  rejection_ = error{ec::invalid_config, std::move(why)};
  go_to(step::clean_up);
}

// The key may exist, from an attempt whose answer was lost.
void store_probe::create(const std::string& key, step next) {
  context_->store().create(key, bytes::take(std::vector<uint8_t>(probe_bytes)),
                           callbacks_.of<bool>([this, next](const result<bool>& created) {
                             created ? go_to(next) : attempts_.end(*context_, created.error());
                           }));
}

// With another size, so that the listing shows an overwriting that the answer has hidden.
void store_probe::create_again() {
  auto done = [this](const result<bool>& created) {
    if (!created) {
      not_before_ = context_->now() + same_key_pause;
      return attempts_.end(*context_, created.error());
    }
    if (!*created) return go_to(step::list_first);
    reject(std::string{overwrites_objects});
  };
  context_->store().create(higher_, bytes::take(std::vector<uint8_t>(probe_bytes + 1)),
                           callbacks_.of<bool>(std::move(done)));
}

void store_probe::list(const std::string& after, const std::string& expected, step next) {
  auto done = [this, expected, next](const result<object_listing>& page) {
    if (!page) return attempts_.end(*context_, page.error());
    const auto& objects = page->objects;
    if (objects.size() != 1 || objects.front().key != expected || (expected == lower_ && !page->more))
      return reject("the server does not list new objects at once and in the order of their keys, so a "
                    "leader could miss "
                    "a partition's newest one; use a server that has consistent, ordered listings");
    if (objects.front().size > probe_bytes) return reject(std::string{overwrites_objects});
    if (next == step::clean_up) {
      passed_ = true;
      rejection_.reset();
    }
    go_to(next);
  };
  context_->store().list(folder_, after, 1, callbacks_.of<object_listing>(std::move(done)));
}

// Also of this node's earlier processes.
void store_probe::clean_up() {
  auto removed = [this](const result<void>& outcome) {
    if (!outcome && passed_ && outcome.error().code != ec::denied) return attempts_.end(*context_, outcome);
    not_before_ = context_->now()
                  + (passed_ ? duration{0} : std::max(same_key_pause, bucket_attempts::pause_max(*context_)));
    go_to(step::done);
  };
  auto listed = [this, removed](const result<std::vector<listed_object>>& objects) {
    if (!objects) return removed(objects.error());
    std::vector<std::string> keys;
    keys.reserve(objects->size());
    for (const auto& object : *objects)
      keys.push_back(object.key);
    protocol::remove_keys(context_->store(), std::move(keys), callbacks_.of<void>(removed));
  };
  protocol::list_all(context_->store(), folder_,
                     callbacks_.of<std::vector<listed_object>>(std::move(listed)));
}

} // namespace pessoa::actors
