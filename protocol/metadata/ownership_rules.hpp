// The controller's decisions about a topic's owner and isolation. docs/internals/protocols/owners.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

// No record if nothing changes. Errors: unknown_topic_id, denied (an internal topic), invalid_argument, topic_owned,
// not_found (the claim to confirm has ended), unsupported_version.
result<metadata_records> change_ownership(const change_ownership_request& request,
                                          const metadata_image& image);

} // namespace pessoa::protocol
