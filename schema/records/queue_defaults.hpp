// The settings with which every queue begins, whichever client creates it. They are stored with the queue.
#pragma once

#include "schema/records/queue_progress.hpp"

namespace pessoa {

// NAME.dead, or the spare name if that is no topic's name.
[[nodiscard]] std::string default_letter_topic(const std::string& queue);
// For a queue that cannot have NAME.dead: its name as far as a topic can have it, and a checksum.
[[nodiscard]] std::string spare_letter_topic(const std::string& queue);
// Whether it has one of those two names.
[[nodiscard]] bool is_own_letter_topic(const std::string& queue, const std::string& topic);
// The settings of a new dead-letter topic, which has one partition.
[[nodiscard]] std::map<std::string, std::string> letter_topic_config();

// Fills the settings that are missing or empty. An empty dead-letter topic stays, and means none.
[[nodiscard]] share_settings with_queue_defaults(const std::string& queue, share_settings given = {});

// A queue that Kafka's clients have created under release 0.6 or before lacks the defaults. This adds those without which it would skip,
// drop or wrongly run jobs; `letter_topic` only if it has no setting for dead letters.
[[nodiscard]] share_settings with_safe_queue_settings(share_settings stored, const std::string& letter_topic);
// The settings to give a new queue, so that it behaves like the one that has stored these.
[[nodiscard]] share_settings settings_to_restore(share_settings stored, const std::string& queue);

} // namespace pessoa
