#include "services/registry/refusal.hpp"

#include "schema/internal_topics.hpp"

namespace pessoa::registry {

namespace {

ec code_for(const refusal& why) {
  switch (why.code) {
  case refusal_code::incompatible:
  case refusal_code::invalid_schema:
  case refusal_code::schema_too_large:
  case refusal_code::unsupported_rules:
  case refusal_code::not_permitted:
  case refusal_code::reference_exists:
  case refusal_code::id_mismatch:
  case refusal_code::subject_not_soft_deleted:
  case refusal_code::version_not_soft_deleted:
    return ec::invalid_record;
  case refusal_code::denied:
    return ec::denied;
  case refusal_code::timed_out:
    return ec::unknown_result;
  case refusal_code::store_failed:
    return ec::timed_out;
  default:
    return why.http_status() == 404 ? ec::not_found : ec::invalid_argument;
  }
}

} // namespace

client::error refusal::to_error() const {
  client::error out = cause ? *cause : client::error{code_for(*this), {}};
  out.message = message;
  if (!cause)
    out.hint = http_status() >= 500 ? "'pessoa cluster health' shows what the cluster lacks"
                                    : "'pessoa schema list' shows the subjects and their settings";
  return out;
}

refusal store_failure(const client::error& cause) {
  if (cause.code != ec::denied && cause.code != ec::topic_denied)
    return {refusal_code::store_failed, "the schema store cannot be used: " + cause.message, cause};
  return {refusal_code::denied,
          cause.message + "; schemas need the right to read topic " + std::string{schemas_topic}
              + ", and their changes also to write and create it",
          cause};
}

} // namespace pessoa::registry
