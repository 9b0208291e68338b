// A table's files in S3.
#pragma once

#include "services/connect/connectors/s3/s3_bucket.hpp"
#include "services/lake/file_store.hpp"

#include <memory>
#include <string>

namespace pessoa::lake {

// `location` is "s3://BUCKET/PREFIX", in the client's bucket. `encryption` has the headers for uploads.
// Unless `is_conditional`, create() overwrites, which does no harm where all names are unique.
std::shared_ptr<file_store> make_bucket_store(std::shared_ptr<connect::s3_bucket> client,
                                              const std::string& location, s3_headers encryption,
                                              bool is_conditional);

} // namespace pessoa::lake
