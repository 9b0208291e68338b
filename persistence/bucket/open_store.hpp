// The store of a bucket's address.
#pragma once

#include "schema/seams/object_store.hpp"

#include <memory>

namespace pessoa::persistence {

// The node's settings for the credentials of S3, as in schema/http/aws_login.hpp. Each may be empty.
struct bucket_login {
  std::string file = {}, provider = {}, profile = {};
};

// Does not reach for the bucket, nor for an issuer of credentials: one that is unavailable fails the requests. Adds a sentence to
// `warnings` for each of AWS's variables that it ignores. Error: invalid_argument.
result<std::unique_ptr<object_store>> open_object_store(std::string_view address, const bucket_login& login,
                                                        std::vector<std::string>& warnings);

} // namespace pessoa::persistence
