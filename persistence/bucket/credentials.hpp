// The login for S3: from a file, or else from the AWS_* variables. It is sought nowhere else, and no error repeats any of it.
#pragma once

#include "schema/http/s3_messages.hpp"

#include <mutex>

namespace pessoa::persistence {

// AWS's shared credentials file: the profile `default`, or the only one. Lines before any profile are those of `default`, and
// names may be in capitals, so a file of variables fits too. Error: invalid_argument.
result<s3_credentials> parse_credentials_file(std::string_view text);

// Thread-safe.
class credentials_source {
public:
  // An empty `file` chooses the variables. Error: invalid_argument.
  static result<std::unique_ptr<credentials_source>> open(std::string file);
  credentials_source(std::string file, s3_credentials first)
      : file_(std::move(file)), last_(std::move(first)) {}

  struct reading {
    s3_credentials credentials;
    std::string problem; // if not empty, the file is unusable now, and these are the last that it had
  };
  // Reads the file again.
  reading current();
  // For remedies.
  [[nodiscard]] std::string origin() const;

private:
  const std::string file_;
  std::mutex mutex_;
  s3_credentials last_;
};

// AWS_REGION, or else us-east-1. Error: invalid_argument.
result<std::string> default_s3_region();

} // namespace pessoa::persistence
