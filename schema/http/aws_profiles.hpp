// AWS's variables, and its files `credentials` and `config`.
//
// Errors are invalid_argument. None repeats a value, or the path of a file: a secret may have been given in its place.
#pragma once

#include "schema/http/s3_signature.hpp"

namespace pessoa {

// Without blanks at its ends; empty if it is not set.
std::string aws_variable(const char* name);
// A small file, without blanks at its end. Error also: not_found.
result<std::string> read_aws_file(const std::string& path);
// Refuses what cannot be sent in a header.
result<s3_credentials> checked_credentials(s3_credentials given);

struct aws_profile {
  std::map<std::string, std::string> values; // as written; the names in lower case

  // Without quotes around it; empty if there is none.
  [[nodiscard]] std::string value(const std::string& name) const;
  [[nodiscard]] bool has_keys() const;
  [[nodiscard]] result<s3_credentials> keys() const;
};
using aws_profiles = std::map<std::string, aws_profile>;

// Lines before any profile are those of `default`. Names may be in capitals and follow `export`, so a file of variables fits too.
// A line that is indented further than the one before continues its value.
result<aws_profiles> parse_aws_profiles(std::string_view text);
// The profile `default`, or the only one.
result<aws_profile> default_aws_profile(const aws_profiles& profiles);

// By their names, without the word "profile". They are those of `file`. If that is empty, they are those of AWS_CONFIG_FILE and
// AWS_SHARED_CREDENTIALS_FILE, or of their defaults in ~/.aws, which need not exist. As in AWS's tools, a section of `config` needs
// that word, and its process counts before its keys.
result<aws_profiles> read_named_aws_profiles(const std::string& file);
// True if the variable is set, and its file does not exist, also with "~/" expanded.
bool names_missing_aws_file(const char* variable);

} // namespace pessoa
