// The syntax of Java's properties files, and of the JAAS entry in sasl.jaas.config. Errors never show a value.
#pragma once

#include "schema/base/result.hpp"

#include <map>
#include <string>
#include <string_view>

namespace pessoa::mirror {

using java_properties = std::map<std::string, std::string, std::less<>>;

// The text is UTF-8, or else ISO 8859-1; the result is UTF-8. The last of equal names counts. Values of the names for which
// `is_literal` holds have no escapes and no further lines. Errors: invalid_config, with the line's number.
result<java_properties> parse_java_properties(std::string_view text,
                                              bool (*is_literal)(std::string_view name));

struct jaas_entry {
  std::string module;
  java_properties options;
};

// MODULE FLAG NAME=VALUE... ;    Errors: invalid_config.
result<jaas_entry> parse_jaas_entry(std::string_view text);

} // namespace pessoa::mirror
