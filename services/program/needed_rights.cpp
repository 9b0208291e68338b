#include "services/program/needed_rights.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::program {

result<needed_rights> needed_rights::parse(std::string_view text) {
  needed_rights out;
  for (const auto& line : split_at(text, '\n')) {
    if (line.empty()) continue;
    const auto words = split_at(line, ' ');
    const auto operation = operation_named(words.front());
    const auto kind = words.size() == 3 ? resource_named(words[1]) : std::nullopt;
    if (!operation || !kind)
      return error{ec::invalid_argument, pessoa::quoted(line) + " is no right such as 'read topic orders'"};
    out.rights_.insert({*kind, words[2], *operation});
  }
  return out;
}

void needed_rights::add_input(const std::string& topic) {
  rights_.insert({resource_kind::topic, topic, access_operation::read});
}

void needed_rights::add_output(const std::string& topic) {
  for (const auto operation : {access_operation::read, access_operation::write, access_operation::create})
    rights_.insert({resource_kind::topic, topic, operation});
}

void needed_rights::add_own(resource_kind kind, const std::string& pattern) {
  rights_.insert({kind, pattern, access_operation::all});
}

std::string needed_rights::text() const {
  std::string out;
  for (const auto& each : rights_)
    out += joined(name_of(each.operation), ' ', name_of(each.kind), ' ', each.pattern, '\n');
  return out;
}

} // namespace pessoa::program
