// A table's files in S3.
#pragma once

#include "services/connect/connectors/iceberg/file_store.hpp"
#include "services/connect/connectors/s3/s3_bucket.hpp"

#include <memory>
#include <string>

namespace pessoa::connect::iceberg {

// `location` is "s3://BUCKET/PREFIX", in the client's bucket. `encryption` has the headers for uploads.
std::shared_ptr<file_store> make_bucket_store(std::shared_ptr<s3_bucket> client, const std::string& location,
                                              s3_headers encryption);

} // namespace pessoa::connect::iceberg
