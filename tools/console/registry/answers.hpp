// Schemas as Confluent's API shows them.
#pragma once

#include "registry/store/store.hpp"
#include "tools/console/registry/arguments.hpp"

namespace pessoa::cli::web::rest {

// {"schemaType","references","schema"}. The first is left out for Avro, the second if there are none.
outcome<json> schema_json(const registry::known_schema& schema, text_form form);
// The same after {"subject","version","id"}.
outcome<json> version_json(const registry::store_view& store, const registry::subject_version& which,
                           text_form form);

inline outcome<std::string> printed(const outcome<json>& answer) {
  if (!answer) return answer.error();
  return print(*answer);
}

template <class T>
std::string printed_list(std::span<const T> items) {
  auto list = json::array();
  for (const auto& item : items)
    list.push_back(item);
  return print(list);
}

} // namespace pessoa::cli::web::rest
