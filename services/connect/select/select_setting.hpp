// The settings `select` and `time_zone`. docs/reference/connectors.md
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/definition.hpp"
#include "services/types/description.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace pessoa::connect {

// The effects of `select` on the records of any topic. All false without the setting, or with a mistake in it.
struct select_effects {
  bool changes_values = false, changes_keys = false;
  bool drops_keys = false;                        // of all topics
  std::map<std::string, bool> read_as_table = {}; // by topic, if its statement has latest() or changes()
  // The expressions that compute keys, by topic; that of a statement without FROM under the empty name.
  std::map<std::string, std::string> key_texts = {};

  // Whether a destination has the latest row of each key, and not all records.
  [[nodiscard]] bool is_table(const client::topic_info& topic) const;
};
select_effects read_select_effects(settings& given);

struct selection_description {
  // None if they are no objects, or if the statement does not fit the input.
  std::optional<types::record_description> results = {};
  std::set<std::string> computed = {}; // the names of those that are more than a column of the input
};
using selection_describer =
    std::function<selection_description(const std::string& topic, const types::record_description& input)>;
// Requires: the setting is given.
selection_describer read_selection_describer(settings& given);

// Sets `make_selection`, `latest_topics` and `changes_keys`, if the setting is given. Requires: `into` has its type and topics.
void read_select(settings& given, definition& into);

} // namespace pessoa::connect
