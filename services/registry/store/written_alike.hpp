// Compares two schemas without parsing them.
#pragma once

#include "services/registry/store/change.hpp"

#include <algorithm>

namespace pessoa::registry {

// Unlike ==, it ignores the ids of the references, which a request does not know.
inline bool is_written_alike(const schema_text& stored, const schema_text& wanted) {
  const auto is_same = [](const reference& a, const reference& b) {
    return a.name == b.name && a.subject == b.subject && a.version == b.version;
  };
  return stored.format == wanted.format && stored.text == wanted.text
         && std::ranges::equal(stored.references, wanted.references, is_same);
}

} // namespace pessoa::registry
