// A statement as the parser hands it on: only the forms of our subset. Positions count bytes of the statement's text.
#pragma once

#include "schema/remedies.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sql {

inline constexpr size_t sources_max = 8;

// Thrown for a statement outside the subset. The parser and the planner turn it into an error.
struct refusal {
  size_t position = 0;
  std::string message, remedy;
  bool suits_duckdb = false;                     // the error also shows how to run the statement there
  std::optional<remedy_code> worded_remedy = {}; // the planner words it as `remedy`
};

// A member of an object, or an element of an array.
struct path_step {
  std::string name;
  std::optional<int32_t> index = {};
  friend bool operator==(const path_step&, const path_step&) = default;
};
using member_path = std::vector<path_step>;

struct syntax {
  enum class kind : uint8_t {
    null,
    boolean,
    number,
    string,
    column,
    star,
    header,
    window_bound,
    operation,
    call,
    cast
  };
  kind of = kind::null;
  // The text of a constant, or the name of a header, bound, operator, function or type.
  std::string name = {};
  // Of "case": conditions and results in turn, and the default. "case of" has its operand before them. Of a cast: the
  // operand, and a numeric's precision and scale.
  std::vector<syntax> arguments = {};
  size_t position = 0;
  member_path path = {};    // of a column; it begins with the qualifier, if any, until that is resolved
  bool is_distinct = false; // count(DISTINCT x)
  bool has_filter = false;  // the last argument is an aggregate's FILTER
  // -- once a column, star or header is resolved ---
  size_t source = 0;
  std::string qualifier = {};         // tells the sources of a join apart, whatever their aliases
  std::string written_qualifier = {}; // its first name, as the statement has it
  bool is_guess = false;        // a column that the planner has added, and that its source need not have
  std::string group_alias = {}; // of a key of GROUP BY: the alias of the select list by which it was named

  [[nodiscard]] bool is_operation(std::string_view wanted) const {
    return of == kind::operation && name == wanted;
  }
  [[nodiscard]] bool reads_record() const {
    return of == kind::column || of == kind::star || of == kind::header;
  }
};

// Whether that argument is the operand or a condition of a CASE, and so none of its results.
bool chooses_case(const syntax& node, size_t argument);

// A normal form: resolved expressions with the same text mean the same.
std::string to_text(const syntax& of);
std::string to_text(const member_path& path);

struct source_syntax {
  enum class reading : uint8_t { by_topic, latest, changes };
  std::string topic;
  std::optional<std::string> alias = {}; // folded to lower case, unless it was quoted
  reading read_as = reading::by_topic;
  bool is_left_join = false;
  std::optional<syntax> condition = {}; // of ON
  size_t position = 0;
  bool follows_comma = false;
  std::vector<std::string> using_names = {};
  std::vector<std::string> hidden_members = {}; // names that GROUP BY takes for aliases
};

struct select_item {
  syntax value;
  std::optional<std::string> alias = {};
  std::optional<std::string> stored_as = {}; // by the column list of an INSERT
};

struct order_item {
  syntax value;
  bool descends = false, nulls_first = false;
};

struct statement {
  std::string text;
  size_t hidden_bytes = 0;           // at the front of the text, which the user has not written
  std::optional<std::string> target; // of an INSERT
  bool is_distinct = false;
  std::vector<select_item> select;
  std::vector<source_syntax> sources;
  std::optional<syntax> where, having, limit, offset;
  std::vector<syntax> group_by;
  std::vector<order_item> order_by;
  std::string duckdb_command = {}; // empty unless it is a SELECT
};

} // namespace pessoa::sql
