// The settings of a queue, by Kafka's names for share groups. docs/queues.md says what each means.
#pragma once

#include "schema/records/queue_progress.hpp"
#include "schema/seams/clock.hpp"

#include <optional>
#include <span>

namespace pessoa::protocol {

// The initial values hold where stored settings lack one. A new queue stores its defaults (schema/records/queue_defaults.hpp).
struct queue_config {
  bool from_earliest = false;
  std::optional<duration>
      from_age; // by_duration: the first position is the oldest record of at most this age
  bool read_committed = false;
  int16_t delivery_limit = 5;
  duration lock = std::chrono::seconds{30};
  int32_t open_max = 2'000;
  std::string dead_letter_topic; // empty: dead records are only counted
  bool copies_records = false;
  duration backoff{0};
  bool orders_by_key = false;

  // Error: invalid_config.
  static result<queue_config> parse(const share_settings& settings);
  // Before the next delivery of a record that has had this many.
  [[nodiscard]] duration delay_after(int16_t deliveries) const;
};

struct queue_setting {
  enum class type : uint8_t { text, number, flag };
  std::string_view name, default_value; // as in queue_config
  type is = type::text;
  std::string_view about;
};
// Those that have an effect.
std::span<const queue_setting> queue_setting_table();
// Also for Kafka's that have none.
bool is_queue_setting(std::string_view name);
// An empty value stands for the default. Error: invalid_config.
result<void> check_queue_changes(const share_settings& changes);

} // namespace pessoa::protocol
