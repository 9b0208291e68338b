// Refuses the values that do not fit the type of their field, and the statements that would compare a field wrongly as text.
#pragma once

#include "services/sql/execution/empty_cells.hpp"

#include <map>

namespace pessoa::sql {

// Why a member's text may not compare as it is meant to.
struct form_doubt {
  // The later ones are surer.
  enum class kind : uint8_t {
    none,
    short_clock,      // text such as 6:22 is ordered
    ordered_interval, // as text
    unread_date,      // a time meets a constant such as '2026/01/05'
    miscompared       // an interval or a time of day and a constant compare otherwise than their texts
  };
  kind of = kind::none;
  const std::string* constant = nullptr;
};

class field_checks {
public:
  // `source` outlives it. `is_sample`: it gets all the records that settle the types, and finish() follows.
  field_checks(const source_plan& source, content_finder find_content, bool is_sample);

  // Throws data_error.
  void check(const values& columns) {
    for (auto& member : members_)
      check(member, columns[member.slot]);
  }
  // Throws query_failure.
  void finish() const;

private:
  struct checked_member {
    size_t slot = 0;
    const types::data_type* type = nullptr;
    std::map<std::string, std::string, std::less<>> numbers =
        {};                 // the constants in quotes, by their normal spelling
    bool has_forms = false; // that are still to be looked at
    // -- of a sample ---
    form_doubt doubt = {}; // the surest so far
    std::string doubted_text = {};
    bool has_other_text = false;  // which is no interval or time of day
    bool has_unread_date = false; // a constant such as '2026/01/05' is one of its values
  };

  void check(checked_member& member, const value& cell);
  void check_number(const checked_member& member, const value& cell) const;
  void note_form(checked_member& member, const std::string& text) const;

  const source_plan& source_;
  content_finder find_content_;
  bool is_sample_;
  std::vector<checked_member> members_;
};

} // namespace pessoa::sql
