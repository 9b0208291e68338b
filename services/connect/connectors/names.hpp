// Names that settings give as patterns, such as "shop.{table}".
#pragma once

#include "pessoa/connect/settings.hpp"

namespace pessoa::connect {

// Replaces each {NAME}, once. Characters of a value that a topic's name cannot have become '_'.
std::string fill_name(std::string_view pattern, const std::map<std::string, std::string>& values);

// Replaces each {NAME} with *.
std::string with_wildcard(std::string pattern, const std::string& name);

// The setting `topic`, in which these names may stand in braces.
std::string read_topic_pattern(settings& given, const std::vector<std::string>& placeholders = {});

} // namespace pessoa::connect
