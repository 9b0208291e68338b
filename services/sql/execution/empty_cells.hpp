// Turns empty text into NULL in the members that hold numbers, times or booleans, before any expression reads the row.
#pragma once

#include "services/sql/planner/plan.hpp"

#include <utility>

namespace pessoa::sql {

// The values of a member in a whole source, apart from NULL and empty text. A later one outweighs an earlier one.
enum class member_content : uint8_t { nothing, numbers_or_times, other };
member_content content_in(const value& cell);
// The member is a field of the source, or an outermost one of its star. Throws query_failure.
using content_finder = std::function<member_content(const field& member)>;

class empty_cells {
public:
  // `source` outlives it. Without `find_content`, only the statement decides.
  empty_cells(const source_plan& source, content_finder find_content);

  void replace(values& columns);
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
  // The other values of the source would decide about it, and the query cannot look at them.
  struct undecided_member {
    size_t slot = 0;
    member_content content = member_content::nothing; // so far
    bool has_empty_text = false;
  };

  void watch_undecided(const values& columns);
  bool means_null(size_t slot);
  void warn_of_text_use(size_t slot);
  void replace_in_star(std::string& object, size_t slot);

  const source_plan& source_;
  content_finder find_content_;
  std::vector<empty_text> rules_; // by slot
  std::vector<undecided_member> undecided_;
  std::set<size_t> warned_slots_;
  std::vector<std::string> warnings_;
};

} // namespace pessoa::sql
