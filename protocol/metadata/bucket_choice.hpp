// The controller's decision about the cluster's archive. docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

// One record, also if it changes nothing. Errors: unsupported_version, invalid_argument (the cluster has another archive than the
// request expects).
result<metadata_records> choose_bucket(const choose_bucket_request& request, const metadata_image& image);

// For a node that registers before the controller's own node has. If it comes from another place, the whole cluster may be a copy,
// whose original is only stopped or cut off.
metadata_records inherit_if_moved(const node_registered& coming, const metadata_image& image);

} // namespace pessoa::protocol
