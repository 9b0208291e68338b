// Names of topics in which * stands for any text. Only staged sinks have them.
#pragma once

#include "pessoa/connect/connector.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::connect {

inline bool is_topic_pattern(std::string_view name) { return name.find('*') != std::string_view::npos; }

// A pattern leaves out hidden topics, and those of connectors.
[[nodiscard]] bool matches_topic(std::string_view pattern, std::string_view topic);

// Replaces each pattern with its matches among `existing`, and names no topic twice. A pattern without a match stays.
[[nodiscard]] std::vector<std::string> expand_patterns(const std::vector<std::string>& names,
                                                       const std::vector<std::string>& existing);
// The same with the cluster's topics. It blocks.
result<std::vector<std::string>> expand_patterns(const std::vector<std::string>& names,
                                                 const client::cluster& cluster);

} // namespace pessoa::connect
