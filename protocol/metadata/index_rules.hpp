// The rules for a topic's settings index.keys and index.due. Pure.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

using topic_settings_text = std::map<std::string, std::string>;

// Checks the settings that a new topic is to have, and sets the one that the cluster maintains. `has_records`: a restore or a
// mirror fills it. Error: invalid_config.
result<void> prepare_index_settings(std::string_view name, topic_settings_text& config, bool has_records,
                                    const metadata_image& image);

// The same for a change. A request that has index.keys.unchecked with its present value says that the check has passed.
// A longer lifetime of keys notes the one that ends at `wall`. Error also: invalid_partitions.
result<void> prepare_index_settings(const topic_state& topic, topic_settings_text& config,
                                    const alter_topic_request& request, const metadata_image& image,
                                    timestamp wall);

} // namespace pessoa::protocol
