// The topics of a source that takes snapshots. Each is a copy of a table, so the order of a key's records must hold for good.
#pragma once

#include "pessoa/connect/connector.hpp"

#include <set>

namespace pessoa::connect {

// The value of a request under refill_prefix for a topic that is older than the source's positions, as after a reset.
inline constexpr std::string_view earlier_rows_request = "earlier rows";

// For source_batch::unsplittable.
error needs_one_partition(const std::string& topic, const std::string& why, bool exists);

// In words: the names of a key's members and whether they are text, or its schema id. Two keys of one form are equal only if
// their bytes are, so the tombstone of one does not delete the other's row in a sink.
std::string form_of_key(std::string_view key);
// The position under which a topic's form is stored until a record has been compared with it.
std::string key_form_position(const std::string& topic);
std::string remedy_for_other_keys(const std::string& connector, const std::string& topic);

class table_topics {
public:
  explicit table_topics(const positions& committed);

  // Before the topic's first record of a session. Adds what must be committed with that, and returns a warning.
  std::optional<std::string> note_topic(const client::topic_info& topic, bool was_created_again,
                                        position_changes& changes);
  // Likewise; `id` is 0 for keys without a schema. Error: blocked, if the topic was written with another id.
  result<void> note_key_schema(const std::string& topic, int32_t id, bool was_written,
                               position_changes& changes);
  // The topic has keys of this form, and the source may now write others. Empty: it has none.
  void expect_key_form(const std::string& topic, const std::string& form, position_changes& changes);
  // Before each record. Error: blocked, if its key has another form than is expected.
  result<void> check_key_form(const std::string& connector, const source_record& written,
                              position_changes& changes);
  // A key stays in its partition when the topic gains partitions. Where it cannot gain any, the producer chooses.
  void choose_partition(source_record& written) const;
  // Requires: note_topic().
  [[nodiscard]] int32_t partitions_used(const std::string& topic) const { return partitions_.at(topic); }

private:
  std::map<std::string, int32_t> partitions_; // by topic, when it was first written
  std::map<std::string, int32_t> key_ids_;    // likewise
  positions key_forms_;                       // as stored
  std::set<std::string> fixed_;               // tables whose partitions are all used, and stay as many
};

} // namespace pessoa::connect
