#include "persistence/bucket/expiry_watch.hpp"

#include "schema/base/utf8.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr size_t expiring_folders_max = 10'000, announcement_bytes_max = 300;

} // namespace

void expiry_watch::on_written(const std::string& key, const std::string& header) {
  const std::lock_guard guard{mutex_};
  auto folder = key.substr(0, key.rfind('/') + 1);
  if (take_announcement(key, header)) {
    if (folders_.size() == expiring_folders_max) folders_.erase(folders_.begin());
    folders_.insert(std::move(folder));
  } else if (tells_readers_) {
    clear_if_witness(key);
  } else if (folders_.contains(folder)) {
    clear_if_witness(witness_);
  }
}

void expiry_watch::on_read(const std::string& key, const std::string& header) {
  const std::lock_guard guard{mutex_};
  if (take_announcement(key, header))
    tells_readers_ = true;
  else if (tells_readers_)
    clear_if_witness(key);
}

void expiry_watch::on_gone(const std::string& key) {
  const std::lock_guard guard{mutex_};
  if (key == witness_) witness_.clear();
}

std::optional<std::string> expiry_watch::announced() const {
  const std::lock_guard guard{mutex_};
  return announced_;
}

std::string expiry_watch::take_key_to_check(instant now, const std::string& other) {
  const std::lock_guard guard{mutex_};
  const auto& key = witness_.empty() ? other : witness_;
  if (!announced_ || key.empty() || now < check_at_) return {};
  check_at_ = now + std::chrono::seconds{1};
  return key;
}

bool expiry_watch::take_announcement(const std::string& key, const std::string& header) {
  // Amazon's directory buckets send that word with every answer.
  if (header.empty() || header == "NotImplemented") return false;
  announced_ = abbreviated(header, announcement_bytes_max);
  std::ranges::replace_if(
      *announced_, [](unsigned char c) { return c < ' ' || c >= 0x7f; }, '?');
  witness_ = key;
  return true;
}

void expiry_watch::clear_if_witness(const std::string& key) {
  if (!witness_.empty() && key != witness_) return;
  announced_.reset();
  witness_.clear();
  folders_.clear();
}

} // namespace pessoa::persistence
