#include "services/connect/connectors/names.hpp"

#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::connect {

std::string fill_name(std::string_view pattern, const std::map<std::string, std::string>& values) {
  std::string out;
  while (!pattern.empty()) {
    const auto value = std::ranges::find_if(
        values, [&](const auto& each) { return pattern.starts_with('{' + each.first + '}'); });
    if (value == values.end()) {
      out += pattern.front();
      pattern.remove_prefix(1);
      continue;
    }
    for (const char c : value->second)
      out += std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '.' || c == '-' ? c : '_';
    pattern.remove_prefix(value->first.size() + 2);
  }
  return out;
}

std::string with_wildcard(std::string pattern, const std::string& name) {
  const auto placeholder = '{' + name + '}';
  for (auto at = pattern.find(placeholder); at != std::string::npos; at = pattern.find(placeholder, at))
    pattern.replace(at, placeholder.size(), "*");
  return pattern;
}

std::string read_topic_pattern(settings& given, const std::vector<std::string>& placeholders) {
  auto pattern = given.text("topic");
  std::map<std::string, std::string> samples;
  std::string allowed;
  for (const auto& name : placeholders) {
    samples[name] = name;
    allowed += (allowed.empty() ? "; it may have {" : " and {") + name + '}';
  }
  const auto sample = fill_name(pattern, samples);
  if (const auto valid = check_topic_name(sample); !valid)
    given.refuse("topic", "is wrong: " + valid.error().message + allowed);
  if (sample == "connect." + given.name())
    given.refuse("topic", "is the topic of this connector's positions");
  return pattern;
}

} // namespace pessoa::connect
