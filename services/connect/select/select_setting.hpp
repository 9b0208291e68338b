// The settings `select` and `time_zone`. They need Pessoa's SQL, so only the program has them. docs/reference/connectors.md
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/definition.hpp"

namespace pessoa::connect {

// The effects of `select` on the records of any topic. All false without the setting, or with a mistake in it.
struct select_effects {
  bool changes_values = false, changes_keys = false;
  bool drops_keys = false; // of all topics
};
select_effects read_select_effects(settings& given);

// Sets `make_selection` and `changes_keys`, if the setting is given. Requires: `into` has its type and topics.
void read_select(settings& given, definition& into);

} // namespace pessoa::connect
