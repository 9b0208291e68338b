#include "services/connect/connectors/postgres/table_description.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::connect {

using nlohmann::json;

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_description::column, name, type, fallback)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_description, schema, name, columns, key, former_columns, origin,
                                   superseded_before)

std::string table_description::encode() const {
  return json(*this).dump(-1, ' ', false, json::error_handler_t::replace);
}

std::optional<table_description> table_description::decode(const std::string& text) {
  try {
    return json::parse(text).get<table_description>();
  } catch (const json::exception&) {
    return std::nullopt;
  }
}

} // namespace pessoa::connect
