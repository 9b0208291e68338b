// A bucket on a server of S3's protocol, which must have conditional writes and ListObjectsV2.
#pragma once

#include "persistence/bucket/blocking_store.hpp"
#include "schema/bucket_address.hpp"
#include "schema/http/credentials_source.hpp"

namespace pessoa::persistence {

// Sends nothing. Requires: the address has an endpoint and a region.
std::shared_ptr<blocking_store> make_s3_store(bucket_address address,
                                              std::unique_ptr<credentials_source> credentials);

} // namespace pessoa::persistence
