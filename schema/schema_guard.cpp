#include "schema/schema_guard.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa {

namespace {

// Takes a number that is not negative from the front of `rest`.
template <class Number>
bool take_number(std::string_view& rest, Number& number) {
  const auto [end, problem] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  rest.remove_prefix(static_cast<size_t>(end - rest.data()));
  return problem == std::errc{} && number >= 0;
}

bool take_separator(std::string_view& rest, char separator) {
  if (!rest.starts_with(separator)) return false;
  rest.remove_prefix(1);
  return true;
}

} // namespace

result<schema_guard> schema_guard::parse(std::string_view setting, std::string_view text) {
  const auto malformed = [&] {
    return error{ec::invalid_config,
                 joined(setting, '=', pessoa::quoted(text),
                        " is not REVISION:ID,ID,...; `pessoa schema require TOPIC` sets it")};
  };
  schema_guard guard;
  auto rest = text;
  if (!take_number(rest, guard.revision) || !take_separator(rest, ':')) return malformed();
  while (!rest.empty()) {
    if (guard.ids.size() == ids_max)
      return error{ec::invalid_config, joined(setting, " takes at most ", ids_max,
                                              " ids: delete old versions of the topic's subject")};
    if (!guard.ids.empty() && !take_separator(rest, ',')) return malformed();
    if (!take_number(rest, guard.ids.emplace_back())) return malformed();
  }
  std::ranges::sort(guard.ids);
  guard.ids.erase(std::unique(guard.ids.begin(), guard.ids.end()), guard.ids.end());
  return guard;
}

std::string schema_guard::text() const {
  auto out = std::to_string(revision) + ':';
  for (const auto id : ids)
    out.append(out.back() == ':' ? "" : ",").append(std::to_string(id));
  return out;
}

} // namespace pessoa
