// The value of --bucket: s3://BUCKET/PREFIX?endpoint=URL&region=R&addressing=host&ca=FILE&encryption=E&kms-key=ID
// &lifecycle=none, or a directory.
#pragma once

#include "schema/base/result.hpp"

#include <string>
#include <string_view>

namespace pessoa {

struct bucket_address {
  std::string directory; // absolute; empty for S3, which has the rest
  std::string bucket;
  std::string prefix;   // without a slash at either end; may be empty
  std::string endpoint; // without a slash at its end; empty: Amazon's
  std::string region;   // empty: not given
  std::string ca_file;
  bool by_host = false;
  std::string encryption, kms_key; // that uploads ask for; both may be empty
  bool has_no_lifecycle = false;   // the operator vouches for it

  // The normal form, without options: "s3://events/prod", or the directory.
  [[nodiscard]] std::string name() const;
};

// A bucket that is a directory has this folder for files that are being written. Without it the bucket is unavailable.
inline constexpr const char* bucket_work_folder = ".tmp";

bool is_s3_address(std::string_view text);
bool is_region_name(std::string_view text);

// A relative directory starts at the working directory. Error: invalid_argument. It never repeats the text, which may have a
// credential in it.
result<bucket_address> parse_bucket_address(std::string_view text);

} // namespace pessoa
