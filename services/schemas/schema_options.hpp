// The flags with which commands decode and encode records, and the source of schemas that they choose.
#pragma once

#include "services/program/command.hpp"
#include "services/registry/record_codec.hpp"

namespace pessoa::schemas {

// --registry URL (else PESSOA_REGISTRY), --registry-ca FILE; the login is in PESSOA_REGISTRY_LOGIN as USER:PASSWORD, or in the variable's URL.
struct registry_options {
  std::optional<std::string> url;
  std::string ca_file;
};
void add_registry_options(program::command app, registry_options& options);
// Null without a URL. Error: invalid_argument.
client::result<std::shared_ptr<registry::schema_source>> open_other_registry(const registry_options& options,
                                                                             program::console& term);
// The cluster's own store unless a URL is given. Error: invalid_argument.
client::result<std::shared_ptr<registry::schema_source>>
open_schemas(const registry_options& options, const client::cluster& cluster, program::console& term);

// --decode, --decode=keys, --decode=values
struct decode_options {
  bool keys = false, values = false;
  [[nodiscard]] bool any() const { return keys || values; }
};
void add_decode_option(program::command app, decode_options& options);

// --encode[=SUBJECT], --message NAME, --encode-keys[=SUBJECT]. An empty subject stands for TOPIC-value or TOPIC-key.
struct encode_options {
  std::optional<std::string> values, keys;
  std::string message;            // of values
  bool has_literal_times = false; // --literal-times
  remedy_wording wording = remedy_wording::command;
  [[nodiscard]] bool any() const { return keys || values; }
};
void add_encode_options(program::command app, encode_options& options);

struct topic_encoders {
  std::optional<registry::record_encoder> keys, values;
};
// Errors: invalid_argument (--message without --encode), and those of record_encoder::make().
client::result<topic_encoders> make_encoders(const encode_options& options, registry::schema_source& source,
                                             const std::string& topic);

// Before `topic` is written: calls schema_source::announce_writer() unless it is empty.
client::result<void> prepare_writing(const topic_encoders& by, registry::schema_source& source,
                                     const std::string& topic);

} // namespace pessoa::schemas
