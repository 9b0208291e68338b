// The controller's decision about the description of a topic's columns. docs/reference/columns.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

// No record if the topic has this description already. Errors: unsupported_version, unknown_topic_id, denied (an internal topic),
// invalid_argument (a limit; or with the reason described_by_another).
result<metadata_records> publish_columns(const publish_columns_request& request, const metadata_image& image);

} // namespace pessoa::protocol
