// The tags by which a SQL query tells its worker about the descriptions of topics. They name no operator; each is a prefix.
#pragma once

#include "pessoa/cluster.hpp"

#include <map>
#include <string>

namespace pessoa::streams {

// Before the name of a topic that the query reads. The text is the description_version() for which it was planned.
inline constexpr const char* source_tag = "#source ";
// Before the name of an output. The text is the description to publish.
inline constexpr const char* output_tag = "#output ";
// Before a described column that the query reads. The worker only records it, for the next start.
inline constexpr const char* read_column_tag = "#read ";
// A whole name. The worker only records its text too: the types by which the query computes.
inline constexpr const char* types_tag = "#types";

inline bool is_column_tag(const std::string& name) {
  return name.starts_with(source_tag) || name.starts_with(output_tag) || name.starts_with(read_column_tag)
         || name == types_tag;
}

// By the rest of their names.
inline std::map<std::string, std::string> tags_with_prefix(const std::map<std::string, std::string>& tags,
                                                           std::string_view prefix) {
  std::map<std::string, std::string> out;
  for (const auto& [name, text] : tags)
    if (name.starts_with(prefix)) out[name.substr(prefix.size())] = text;
  return out;
}

inline std::string description_version(const client::topic_info& topic) {
  return topic.id + ' ' + std::to_string(topic.columns_digest);
}

// False for a topic that was created again: its readers must fail.
inline bool has_other_description(const client::topic_info& topic, const std::string& version) {
  return version.starts_with(topic.id + ' ') && version != description_version(topic);
}

} // namespace pessoa::streams
