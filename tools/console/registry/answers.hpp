// Schemas as Confluent's API shows them.
#pragma once

#include "services/registry/store/store.hpp"
#include "tools/console/registry/arguments.hpp"

namespace pessoa::console::rest {

// {"subject","version","id","deleted","guid","schemaType","references","schema"}. The type is left out for Avro, and the
// references if there are none.
outcome<program::json> version_json(const registry::store_view& store, const registry::subject_version& which,
                                    text_form form);

inline outcome<std::string> printed(const outcome<program::json>& answer) {
  if (!answer) return answer.error();
  return program::print(*answer);
}

template <class T>
std::string printed_list(std::span<const T> items) {
  auto list = program::json::array();
  for (const auto& item : items)
    list.push_back(item);
  return program::print(list);
}

} // namespace pessoa::console::rest
