// Numbers the columns of a plan tree. A column keeps its number through all operators, so moving one renames nothing.
//
// The first numbers belong to the sources: each has the place of the source's current record, for messages.
#pragma once

#include "services/sql/parser/syntax.hpp"

#include <map>

namespace pessoa::sql {

inline constexpr size_t scans_max = 64;
// The time of a view's step.
inline constexpr size_t clock_column = scans_max;

// A column that an operator gives.
struct column_definition {
  syntax column; // the reference to it
  syntax value;  // of a union: an operation with an argument for each branch
  // -- of a key that a subquery is correlated by ---
  std::optional<syntax> compared_with =
      {};                // values that equal the same value of this expression form one group
  bool is_exact = false; // only values of one spelling form a group
  // -- of a key that other keys determine ---
  bool is_dependent = false;

  [[nodiscard]] size_t id() const { return *column.column_id; }
};
using column_definitions = std::vector<column_definition>;

class column_registry {
public:
  // A new column, whose name is for messages and for the keys of results.
  syntax add(std::string name, size_t position);
  column_definition define(syntax value, std::string name);
  // Gives a resolved column, star or header of a source its number. Throws refusal.
  void number(syntax& node);

  // A star that a union or DISTINCT passes on gets a further column for each member that the query names, so that the
  // member keeps its type, and its name is checked.
  void note_star(const column_definition& star);
  // Throws refusal.
  syntax member_of(const syntax& star, const syntax& reference);
  // The same for a described column of that name.
  syntax column_of(const syntax& star, const std::string& name);
  [[nodiscard]] column_definitions members_of(size_t star) const;

  [[nodiscard]] size_t size() const { return next_; }

private:
  struct passed_star {
    syntax value;
    std::map<std::string, column_definition> members = {}; // by their paths
  };

  size_t next_ = clock_column + 1;
  std::map<std::pair<size_t, std::string>, size_t> fields_; // by source and field
  std::map<size_t, passed_star> stars_;
};

} // namespace pessoa::sql
