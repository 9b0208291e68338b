// The store of a bucket's address.
#pragma once

#include "schema/seams/object_store.hpp"

#include <memory>

namespace pessoa::persistence {

// Does not reach for the bucket: one that is unavailable fails its requests. An empty `credentials_file` chooses the AWS_*
// variables. Error: invalid_argument.
result<std::unique_ptr<object_store>> open_object_store(std::string_view address,
                                                        std::string credentials_file);

} // namespace pessoa::persistence
