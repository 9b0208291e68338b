#include "services/common/schemas/record_schemas.hpp"

namespace pessoa::cli {

std::optional<std::string> schema_flags::find_contradiction() const {
  if (!encode.message.empty() && !encode.values) return "--message needs --encode";
  if (encode.has_literal_times && !encode.any()) return "--literal-times needs --encode or --encode-keys";
  if ((registry.url || !registry.ca_file.empty()) && !decode.any() && !encode.any())
    return "--registry has no effect unless records are decoded or encoded";
  return std::nullopt;
}

client::result<record_schemas> open_record_schemas(const schema_flags& flags, const client::cluster& cluster,
                                                   console& term, const std::string& target) {
  if (!flags.decode.any() && !flags.encode.any()) return record_schemas{};
  PESSOA_TRY(auto source, open_schemas(flags.registry, cluster, term));
  PESSOA_TRY(auto encoders, make_encoders(flags.encode, *source, target));
  PESSOA_CHECK(
      prepare_writing(encoders, *source, target, [&term](const std::string& text) { term.warn(text); }));
  const bool target_exists = flags.encode.any() && !target.empty() && cluster.topic(target).ok();
  return record_schemas{{std::move(source), flags.decode}, std::move(encoders), target_exists};
}

} // namespace pessoa::cli
