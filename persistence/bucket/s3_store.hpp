// A bucket on a server of S3's protocol, which must have conditional writes and ListObjectsV2.
#pragma once

#include "persistence/bucket/blocking_store.hpp"
#include "schema/bucket_address.hpp"

namespace pessoa::persistence {

// Sends nothing. An empty `credentials_file` chooses the AWS_* variables. Error: invalid_argument.
result<std::shared_ptr<blocking_store>> make_s3_store(bucket_address address, std::string credentials_file);

} // namespace pessoa::persistence
