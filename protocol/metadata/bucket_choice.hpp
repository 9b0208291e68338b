// The controller's decision about the cluster's archive. docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

// One record, also if it changes nothing. Errors: unsupported_version, invalid_argument (the cluster has another archive than the
// request expects).
result<metadata_records> choose_bucket(const choose_bucket_request& request, const metadata_image& image);

} // namespace pessoa::protocol
