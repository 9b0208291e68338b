// The schemas by which one command reads and writes records, as its flags choose them.
#pragma once

#include "services/schemas/record_decoding.hpp"

namespace pessoa::schemas {

struct schema_flags {
  registry_options registry;
  decode_options decode;
  encode_options encode;

  // Why the flags do not go together, if they do not.
  [[nodiscard]] std::optional<std::string> find_contradiction() const;
};

struct record_schemas {
  decoding_setup decoding; // has a source also if only encoding is asked for
  topic_encoders encoders;
};

// Asks nobody unless a flag is given. `target` is the topic that is written. Errors: those of open_schemas() and
// make_encoders().
client::result<record_schemas> open_record_schemas(const schema_flags& flags, const client::cluster& cluster,
                                                   program::console& term, const std::string& target = {});
// Its two steps. Only the second may register a schema.
client::result<decoding_setup> open_decoding(const schema_flags& flags, const client::cluster& cluster,
                                             program::console& term);
client::result<record_schemas> open_encoding(decoding_setup decoding, const schema_flags& flags,
                                             const std::string& target);

} // namespace pessoa::schemas
