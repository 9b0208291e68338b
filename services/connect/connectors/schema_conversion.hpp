// The settings decode, encode, encode_keys, message and registry. They need the schema formats, so only the program has them.
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/record_conversion.hpp"

namespace pessoa::registry {
class schema_source;
} // namespace pessoa::registry

namespace pessoa::connect {

struct record_parts {
  bool keys = false, values = false;
  // Nobody has asked for it, so bytes that only look as if they had a schema id stay as they are.
  bool is_optional = false;
};
record_parts read_decoded_parts(settings& given);
record_parts read_encoded_parts(settings& given);

// Opens the registry that the connector names, or else the cluster's. Each call reads the password again.
using registry_opener =
    std::function<result<std::shared_ptr<pessoa::registry::schema_source>>(const client::cluster& cluster)>;
registry_opener read_registry_opener(settings& given);

// Empty if the connector converts nothing.
conversion_maker read_conversion(settings& given, bool is_source);

} // namespace pessoa::connect
