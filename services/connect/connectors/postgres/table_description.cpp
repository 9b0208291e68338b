#include "services/connect/connectors/postgres/table_description.hpp"

#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::connect {

using nlohmann::json;

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_description::column, name, type, fallback)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_description, schema, name, columns, key, former_columns, origin,
                                   superseded_before)

std::string table_description::encode() const {
  return json_io::print(json(*this), {.replaces_invalid_utf8 = true});
}

std::optional<table_description> table_description::decode(const std::string& text) {
  try {
    return json_io::parse<json>(text).get<table_description>();
  } catch (const json::exception&) {
    return std::nullopt;
  }
}

} // namespace pessoa::connect
