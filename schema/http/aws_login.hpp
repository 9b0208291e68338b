// Where credentials for S3 come from, by the settings, AWS's variables and its files. Nothing here sends, or runs a program.
//
// The metadata address of an instance is no source.
#pragma once

#include "schema/http/aws_profiles.hpp"
#include "schema/http/credential_issuers.hpp"

#include <functional>

namespace pessoa {

struct aws_login {
  // "variables", "profile", "web-identity", "container", or "aws": the source that AWS's tools would take. Empty: `profile` or
  // `file` if one is given, else as "aws".
  std::string provider = {};
  std::string profile = {};
  std::string file = {}; // with profiles, in place of AWS's usual two

  // Of the bucket. `endpoint` is Amazon's URL if none was given.
  std::string region = {}, endpoint = {}, ca_file = {};
};

struct credential_plan {
  std::string origin;              // for messages: "the AWS_* variables"
  std::set<std::string> variables; // those of AWS's variables that choose credentials, and that it follows
  aws_profile profile = {};        // the one that it follows, if any
  // One of the two: the keys that it has read, or the way to ask for some.
  std::optional<s3_credentials> keys = {};
  std::function<result<issued_credentials>(const std::atomic<bool>& cancelled)> issue = {};
  std::string issuer = {}; // of `issue`, for messages: "the role arn:aws:iam::1:role/a", "credential_process"
  bool is_choice_of_aws = false; // no setting chose the source
};

// Reads the files again. Error: invalid_argument, without any secret.
result<credential_plan> plan_credentials(const aws_login& login);

// How users give each setting, to follow "set ".
struct aws_setting_names {
  std::string_view provider, profile, region, endpoint, ca_file;
};
// A warning for each of AWS's variables, and each line of the profile, that is set and would mean something else to AWS's own tools.
std::vector<std::string> ignored_aws_settings(const aws_login& login, const credential_plan& plan,
                                              const aws_setting_names& names);

} // namespace pessoa
