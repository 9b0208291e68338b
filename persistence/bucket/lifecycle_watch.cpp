#include "persistence/bucket/lifecycle_watch.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"

#include <algorithm>

namespace pessoa::persistence {

void lifecycle_watch::on_written(std::string folder) {
  const std::lock_guard guard{mutex_};
  folder_ = std::move(folder);
}

bool lifecycle_watch::take_turn_to_read(instant now) {
  const std::lock_guard guard{mutex_};
  if (folder_.empty() || now < read_at_) return false;
  read_at_ = now + std::chrono::seconds{1};
  return true;
}

void lifecycle_watch::on_read(std::vector<s3_expiry_rule> rules, instant now) {
  const std::lock_guard guard{mutex_};
  rules_ = std::move(rules);
  // A rule deletes nothing within a day, but its removal is waited for.
  if (find_rule() == nullptr) read_at_ = now + std::chrono::minutes{5};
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
