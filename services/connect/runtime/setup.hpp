// Before a worker joins its group: the connector's topics, and the comparison of its settings with those of running workers.
#pragma once

#include "services/connect/runtime/context.hpp"

namespace pessoa::connect {

// The settings and statuses in the state topic, without positions.
routine<stored_state> read_state(context& shared);

// Creates the state and dead-letter topics, and records the settings. Error, beside the cluster's: invalid_config.
routine<stored_state> register_connector(context& shared);
// Error: invalid_config, if the connector's type or number of tasks has changed, or the topic would lose positions.
result<void> check_state_topic(const client::topic_info& topic, const stored_state& stored,
                               const definition& of);
// Error: invalid_config, if another worker has recorded other settings.
result<void> check_same_settings(const stored_state& stored, const definition& of);

// For a source that takes snapshots, which delete the keys that its table lacks. Error: invalid_config, if another
// connector of its type has written the topic. Likewise if the user may not read the positions of one of `writers`.
routine<void> check_sole_source(context& shared, std::string topic, std::string topic_id,
                                const std::set<std::string>& writers);

struct captured_rows {
  std::set<std::string> writers; // the connectors that they name
  std::string key_form;          // as form_of_key() gives it; empty: there is no row
};
routine<void> survey_rows(context& shared, const client::known_topic& topic, captured_rows& into);

error missing_input(const std::string& topic);
// The topics of a sink, with its patterns expanded.
routine<std::vector<std::string>> find_input_names(context& shared);
// Finds the topics of a sink; with -e, also the high watermark of each partition. Error, beside the cluster's: unknown_topic.
routine<std::map<client::topic_partition, int64_t>> find_input_ends(context& shared);

} // namespace pessoa::connect
