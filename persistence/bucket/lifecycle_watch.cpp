#include "persistence/bucket/lifecycle_watch.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// A new rule deletes nothing within a day.
constexpr duration pause_while_evicting = std::chrono::minutes{5}, rules_trusted_for = std::chrono::hours{1};
constexpr duration pause_while_stopped = std::chrono::seconds{1};

} // namespace

void lifecycle_watch::on_written(std::string folder) {
  const std::lock_guard guard{mutex_};
  folder_ = std::move(folder);
}

bool lifecycle_watch::take_turn_to_read(instant now) {
  const std::lock_guard guard{mutex_};
  if (folder_.empty() || (read_at_ && now < *read_at_)) return false;
  if (read_at_) read_at_ = now + pause_while_stopped;
  return true;
}

void lifecycle_watch::on_read(std::vector<s3_expiry_rule> rules, instant now) {
  const std::lock_guard guard{mutex_};
  rules_ = std::move(rules);
  doubt_.reset();
  trusted_until_ = now + rules_trusted_for;
  read_at_ = now + (find_rule() == nullptr ? pause_while_evicting : pause_while_stopped);
}

void lifecycle_watch::on_failed(const error& why, instant now) {
  const std::lock_guard guard{mutex_};
  if (!is_vouched_for_ && (why.code != ec::disconnected || now >= trusted_until_)) doubt_ = why.message;
  read_at_ = now + (find_rule() == nullptr && !doubt_ ? pause_while_evicting : pause_while_stopped);
}

std::optional<std::string> lifecycle_watch::doubt() const {
  const std::lock_guard guard{mutex_};
  return doubt_;
}

std::optional<std::string> lifecycle_watch::announced() const {
  const std::lock_guard guard{mutex_};
  const auto* rule = find_rule();
  if (rule == nullptr) return std::nullopt;
  return joined("the rule ", pessoa::quoted(rule->id), " for the prefix ", pessoa::quoted(rule->prefix));
}

const s3_expiry_rule* lifecycle_watch::find_rule() const {
  const auto found = std::ranges::find_if(rules_, [this](const s3_expiry_rule& rule) {
    return folder_.starts_with(rule.prefix) || rule.prefix.starts_with(folder_);
  });
  return found == rules_.end() ? nullptr : &*found;
}

} // namespace pessoa::persistence
