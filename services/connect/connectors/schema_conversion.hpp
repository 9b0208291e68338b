// The settings decode, encode, encode_keys, message and registry. They need the schema formats, so only the program has them.
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/record_conversion.hpp"

namespace pessoa::connect {

struct record_parts {
  bool keys = false, values = false;
};
record_parts read_decoded_parts(settings& given);
record_parts read_encoded_parts(settings& given);

// Empty if the connector converts nothing.
conversion_maker read_conversion(settings& given, bool is_source);

} // namespace pessoa::connect
