// The schema store in memory, as far as its topic has been read. Any thread may use it.
#pragma once

#include "services/registry/store/rules.hpp"

#include "pessoa/record.hpp"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <shared_mutex>

namespace pessoa::registry {

class store_copy {
public:
  struct position {
    uint64_t generation = 0; // rises whenever the copy begins anew
    std::string topic_id;    // empty: there is no topic
    int64_t next_offset = 0;
  };

  [[nodiscard]] position where() const;
  // Empties the copy, unless another reader has done so since `seen`.
  void begin_anew(const position& seen, const std::string& topic_id);
  // Folds the records that are new. Returns false if the copy is no longer that of `seen`, or if the last record that it
  // has differs from the topic's, which has then lost records. Error: unsupported_version.
  result<bool> take(const position& seen, const client::records& records);

  // Returns false, without a call, if the copy has begun anew since that generation.
  bool look(uint64_t generation, const std::function<void(const store_view&)>& at) const;

  // Writers of one process take turns, because all but one would have to decide again. The turn lasts as long as the result;
  // null: it was not free within `patience`.
  std::shared_ptr<void> take_turn(std::chrono::nanoseconds patience);

private:
  mutable std::shared_mutex mutex_;
  position position_;
  size_t last_record_hash_ = 0;
  store_state state_;
  std::unique_ptr<schema_cache> cache_ = std::make_unique<schema_cache>();

  std::mutex turn_mutex_;
  std::condition_variable turn_ended_;
  bool is_turn_taken_ = false;
};

} // namespace pessoa::registry
