#include "schema/records/queue_defaults.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

namespace pessoa {

std::string default_letter_topic(const std::string& queue) {
  auto plain = queue + ".dead";
  return check_topic_name(plain) ? plain : spare_letter_topic(queue);
}

std::string spare_letter_topic(const std::string& queue) {
  constexpr size_t stem_bytes_max = 200;
  auto stem = queue.substr(0, stem_bytes_max);
  for (auto& letter : stem)
    if (!check_topic_name(std::string{letter, '_'})) letter = '_';
  return joined(stem, "-", crc32c(as_bytes(queue)), ".dead");
}

bool is_own_letter_topic(const std::string& queue, const std::string& topic) {
  return topic == default_letter_topic(queue) || topic == spare_letter_topic(queue);
}

std::map<std::string, std::string> letter_topic_config() {
  return {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
}

share_settings with_queue_defaults(const std::string& queue, share_settings given) {
  std::erase_if(given, [](const auto& setting) {
    return setting.second.empty() && setting.first != dead_letter_topic_setting;
  });
  given.insert({{"share.delivery.count.limit", "10"},
                {"share.partition.max.record.locks", std::to_string(open_records_max)},
                {"share.retry.backoff.ms", "1000"},
                {dead_letter_topic_setting, default_letter_topic(queue)},
                {dead_letter_copy_setting, "true"}});
  return with_safe_queue_settings(std::move(given), {});
}

share_settings with_safe_queue_settings(share_settings stored, const std::string& letter_topic) {
  if (!stored.contains(dead_letter_copy_setting)) stored.try_emplace(dead_letter_topic_setting, letter_topic);
  stored.insert({{"share.auto.offset.reset", "earliest"},
                 {"share.isolation.level", "read_committed"},
                 {dead_letter_copy_setting, "false"}});
  return stored;
}

share_settings settings_to_restore(share_settings stored, const std::string& queue) {
  auto out = with_safe_queue_settings(std::move(stored), spare_letter_topic(queue));
  out.insert({{"share.delivery.count.limit", "5"},
              {"share.partition.max.record.locks", "2000"},
              {"share.retry.backoff.ms", "0"},
              {dead_letter_topic_setting, ""}});
  return out;
}

} // namespace pessoa
