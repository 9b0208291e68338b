#include "tools/common/schemas/record_schemas.hpp"

namespace pessoa::cli {

std::optional<std::string> schema_flags::find_contradiction() const {
  if (!encode.message.empty() && !encode.values) return "--message needs --encode";
  if ((registry.url || !registry.ca_file.empty()) && !decode.any() && !encode.any())
    return "--registry has no effect unless records are decoded or encoded";
  return std::nullopt;
}

client::result<record_schemas> open_record_schemas(const schema_flags& flags, const client::cluster& cluster,
                                                   console& term, const std::string& target) {
  if (!flags.decode.any() && !flags.encode.any()) return record_schemas{};
  PESSOA_TRY(auto source, open_schemas(flags.registry, cluster, term));
  PESSOA_TRY(auto encoders, make_encoders(flags.encode, *source, target));
  if (encoders.values && encoders.values->schema().format() == registry::schema_format::json)
    term.warn("values are not validated against a JSON Schema: only their outermost type is checked");
  return record_schemas{{std::move(source), flags.decode}, std::move(encoders)};
}

} // namespace pessoa::cli
