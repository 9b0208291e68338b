#include "services/schemas/record_schemas.hpp"

namespace pessoa::schemas {

std::optional<std::string> schema_flags::find_contradiction() const {
  if (!encode.message.empty() && !encode.values) return "--message needs --encode";
  if (encode.has_literal_times && !encode.any()) return "--literal-times needs --encode or --encode-keys";
  if ((registry.url || !registry.ca_file.empty()) && !decode.any() && !encode.any())
    return "--registry has no effect unless records are decoded or encoded";
  return std::nullopt;
}

client::result<record_schemas> open_record_schemas(const schema_flags& flags, const client::cluster& cluster,
                                                   program::console& term, const std::string& target) {
  PESSOA_TRY(auto decoding, open_decoding(flags, cluster, term));
  return open_encoding(std::move(decoding), flags, target);
}

client::result<decoding_setup> open_decoding(const schema_flags& flags, const client::cluster& cluster,
                                             program::console& term) {
  if (!flags.decode.any() && !flags.encode.any()) return decoding_setup{};
  PESSOA_TRY(auto source, open_schemas(flags.registry, cluster, term));
  return decoding_setup{std::move(source), flags.decode};
}

client::result<record_schemas> open_encoding(decoding_setup decoding, const schema_flags& flags,
                                             const std::string& target) {
  const auto source = decoding.source;
  if (!source) return record_schemas{};
  PESSOA_TRY(auto encoders, make_encoders(flags.encode, *source, target));
  PESSOA_CHECK(prepare_writing(encoders, *source, target));
  return record_schemas{std::move(decoding), std::move(encoders)};
}

} // namespace pessoa::schemas
