// Gives a record the defaults of the described members that it lacks. A member that is null stays null.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

class member_defaults {
public:
  // `source` outlives it.
  explicit member_defaults(const source_plan& source);

  // Call both before the members are extracted. The first sets the columns of outermost members.
  void preset(values& columns) const {
    for (const auto& [slot, cell] : presets_)
      columns[slot] = cell;
  }
  // The value with the defaults that whole objects and nested members need. It is valid until the next call.
  // Throws data_error.
  std::string_view complete(std::string_view value);
  [[nodiscard]] bool completes_text() const { return completes_text_; }

private:
  const source_plan& source_;
  std::vector<std::pair<size_t, value>> presets_; // by slot
  bool completes_text_ = false;
  std::string text_;
};

} // namespace pessoa::sql
