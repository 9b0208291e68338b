// The controller's decision about a request for compaction. docs/internals/protocols/compaction.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

// Errors: invalid_config (it is not compacted), topic_restoring.
result<void> check_can_be_compacted(const std::string& topic, const topic_config& settings,
                                    const restore_mark& restore);

// Errors also: unknown_topic_id, unsupported_version, overloaded (another request has come first).
result<metadata_records> request_compaction(const compaction_requested& wanted, const metadata_image& image);

} // namespace pessoa::protocol
