#include "services/registry/store/store_copy.hpp"

#include "client/runtime.hpp"

#include <utility>

namespace pessoa::registry {

store_copy::position store_copy::where() const {
  const std::shared_lock lock{mutex_};
  return position_;
}

void store_copy::begin_anew(const position& seen, const std::string& topic_id) {
  const std::lock_guard lock{mutex_};
  if (seen.generation != position_.generation) return;
  position_ = {seen.generation + 1, topic_id};
  state_ = {};
  cache_ = std::make_unique<schema_cache>();
}

result<bool> store_copy::take(const position& seen, const client::records& records) {
  const std::lock_guard lock{mutex_};
  if (seen.generation != position_.generation) return false;
  for (const auto& record : records) {
    const auto value = record.value.value_or("");
    const auto hash = std::hash<std::string_view>{}(value);
    if (record.offset == position_.next_offset - 1 && hash != last_record_hash_) return false;
    if (record.offset < position_.next_offset) continue;
    PESSOA_TRY(auto next, decode_change(value));
    if (next) {
      next->offset = record.offset;
      state_.apply(*next);
    }
    position_.next_offset = record.offset + 1;
    last_record_hash_ = hash;
  }
  return true;
}

bool store_copy::look(uint64_t generation, const std::function<void(const store_view&)>& at) const {
  const std::shared_lock lock{mutex_};
  if (generation != position_.generation) return false;
  at({state_, *cache_});
  return true;
}

std::shared_ptr<void> store_copy::take_turn(std::chrono::nanoseconds patience) {
  std::unique_lock lock{turn_mutex_};
  if (is_turn_taken_ && patience.count() > 0)
    client::current_runtime().wait(
        lock, turn_ended_, [this] { return !is_turn_taken_; }, patience);
  if (std::exchange(is_turn_taken_, true)) return nullptr;
  return {this, [this](void* /*self*/) {
            const std::lock_guard ending{turn_mutex_};
            is_turn_taken_ = false;
            turn_ended_.notify_all();
          }};
}

} // namespace pessoa::registry
