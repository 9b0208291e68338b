#include "protocol/partition/append_checks.hpp"

#include <sstream>

namespace pessoa::protocol {

namespace {

// a - b, held at the ends of the range: both may be anything a client can write.
int64_t difference(timestamp a, timestamp b) {
  int64_t out = 0;
  if (__builtin_sub_overflow(a.value(), b.value(), &out)) return a < b ? INT64_MIN : INT64_MAX;
  return out;
}

// A stream is dear, and this is asked for each batch: it is made for an error only.
error wrong_time(timestamp time, int64_t limit, const char* side, timestamp wall, const char* setting) {
  std::ostringstream out;
  out << "a record's timestamp " << time << " is more than " << limit << " ms " << side << " the node's time "
      << wall << " (" << setting << ")";
  return {ec::invalid_timestamp, out.str()};
}

result<void> check_time(timestamp time, const topic_config& config, timestamp wall) {
  if (time == no_timestamp) return {};
  if (difference(wall, time) > config.message_timestamp_before_max_ms)
    return wrong_time(time, config.message_timestamp_before_max_ms, "before", wall,
                      "message.timestamp.before.max.ms");
  if (difference(time, wall) > config.message_timestamp_after_max_ms)
    return wrong_time(time, config.message_timestamp_after_max_ms, "after", wall,
                      "message.timestamp.after.max.ms");
  return {};
}

} // namespace

result<void> check_append(const batch_facts& facts, const topic_config& config, timestamp wall) {
  auto& header = facts.header;
  PESSOA_ASSERT(!header.control() && header.record_count > 0,
                header.record_count); // validate_batch's to refuse
  auto size = static_cast<int64_t>(header.size());
  if (size > config.max_message_bytes) {
    return {ec::message_too_large, "a batch of " + std::to_string(size)
                                       + " bytes is above the topic's max.message.bytes of "
                                       + std::to_string(config.max_message_bytes)};
  }
  if (header.transactional() && !header.idempotent()) {
    return {ec::invalid_record, "the batch is transactional, and has no producer id"};
  }
  if (config.compacts() && facts.null_key) {
    return {ec::invalid_record, "a record has no key, and the topic keeps the newest record of each key "
                                "(cleanup.policy): give it one"};
  }
  // With LogAppendTime the records' own times are not kept, so they are not judged (Kafka does the same).
  if (config.message_timestamp_type == timestamp_type::log_append_time) return {};
  // Only a node writes that bit. Kafka clears it; but then records appear whose times nobody has judged.
  if (header.log_append_time()) {
    return {ec::invalid_record, "the batch is marked with LogAppendTime, and the topic has CreateTime"};
  }
  PESSOA_CHECK(check_time(facts.min_timestamp, config, wall));
  return check_time(facts.max_timestamp, config, wall);
}

result<void> check_dead_letter_target(const topic_config& config) {
  if (!config.compacts()) return {};
  return {ec::invalid_config, "it is compacted, which would remove dead letters"};
}

stamping stamping_for(const batch_facts& facts, const topic_config& config) {
  if (config.message_timestamp_type == timestamp_type::log_append_time) return {true, std::nullopt};
  bool wrong = facts.header.max_timestamp != facts.max_timestamp;
  return {false, wrong ? std::optional{facts.max_timestamp} : std::nullopt};
}

acks effective_acks(acks asked, const topic_config& config) {
  return asked == acks::leader && !config.leader_acks ? acks::all : asked;
}

} // namespace pessoa::protocol
