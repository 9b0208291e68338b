// A compiled expression, and the compiler that checks types and inserts conversions.
//
// Compiling throws refusal; evaluating throws data_error. An expression has no state, so any thread may evaluate it.
#pragma once

#include "services/sql/evaluator/typed_operations.hpp"
#include "services/sql/parser/syntax.hpp"
#include "services/sql/values/value.hpp"
#include "services/types/description.hpp"

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <set>

namespace pessoa::sql {

// The values of each source. A null pointer gives NULL in all columns, as a left join without a match does.
using row = std::array<const value*, sources_max>;

struct member_use;
using member_uses = std::vector<std::shared_ptr<member_use>>;

// The compiler's findings about one member of a source, or about a value that stands in for members.
struct member_use {
  bool is_converted = false; // to a type other than text
  bool is_read_as_text = false;
  bool is_matched = false;                      // it is a key, or is tested for equality with a member
  std::set<std::string, std::less<>> constants; // the strings with which it is tested for equality
  std::set<std::string, std::less<>> codes; // of those, the numbers in another spelling than JSON's, as '007'
  bool is_read_as_json = false;             // it stands before -> or ->>
  bool is_ordered = false;                  // it is sorted or compared by size, without a cast
  bool is_sorted = false;                   // the same, but not only with plain text
  std::set<std::string, std::less<>> bounds; // the plain text with which it is compared by size
  // Of those, the ones in x >= b or x < b, and the ones in x <= b or x > b.
  std::set<std::string, std::less<>> range_starts, range_ends;
  bool is_never_empty =
      false; // its empty text is NULL, by the statement; or by its other values, see linked_parts
  // It is a part, and the expression that gives it also gives values that no reader sees. So it cannot wait with its decisions.
  bool meets_unread_values = false;
  // A described type decides a result, and also by its order. Such a use leaves none of the findings above.
  bool uses_type = false, uses_order = false;
  std::shared_ptr<member_use>
      parent; // see member_links.hpp; null in the root, which speaks for all that are linked
  const member_use* choice =
      nullptr;              // the same for the members of which any may have a name, as a union's branches
  bool is_in_using = false; // one member of its choice must exist, although each is a guess
  // -- of JSON that the statement builds ---
  member_uses copied;                                   // it has the parts of these
  std::vector<std::pair<path_step, member_uses>> parts; // or it has these members as its parts
  // -- of a root ---
  std::set<std::string> stand_ins; // the constants that are numbers, as in coalesce(price, '0.00')
  std::optional<bool> has_numbers; // decided once, before it matters
};

struct expression {
  type of = type::null;
  std::function<value(const row&)> evaluate;
  bool is_constant = false;
  size_t position = 0;
  std::string label = {};   // of a column, for messages
  member_uses members = {}; // those whose value it may pass on unconverted
  // Of a date plus an interval, for which PostgreSQL has a time without a zone: that time, as if it were UTC.
  std::function<value(const row&)> wall_clock = {};
  // Of a member that passes on the values of described columns unchanged: their type. Else null.
  std::shared_ptr<const types::data_type> described = {};
  // Of a numeric that is computed from described integers, or of a bigint that has fewer; see integer_division.hpp.
  int32_t integer_bits = 0;

  void note_conversion(type to) const {
    for (const auto& each : members)
      if (is_typed(to)) (to == type::text ? each->is_read_as_text : each->is_converted) = true;
  }
  void note_matching() const {
    for (const auto& each : members)
      each->is_matched = true;
  }
  void note_ordering() const {
    for (const auto& each : members)
      each->is_ordered = each->is_sorted = true;
  }

  [[nodiscard]] bool holds(const row& in) const {
    const auto result = evaluate(in);
    return !is_null(result) && std::get<bool>(result);
  }
};
using expressions = std::vector<expression>;

expression make_constant(type of, value constant);
expression make_column(type of, size_t source, size_t slot, std::string label = {}, member_uses members = {},
                       std::shared_ptr<const types::data_type> described = {});
// Stops at the first condition that is false or NULL, so that one can guard the next.
bool all_hold(const expressions& conditions, const row& in);

// 2026-01-05T11:00:00+01:00
std::string format_in_zone(int64_t micros, const types::time_zone& zone);

// Converts as convert() does, and names the column in its errors.
struct converter {
  converter(const expression& from, type wanted, types::time_zone in);

  type to;
  types::time_zone zone;
  std::string label;
  bool reads_specials; // see convert_with_specials()
  value operator()(const value& from) const;
};

class expression_compiler {
public:
  // Gets each node first, and must take all columns, stars, headers and aggregates.
  using resolver = std::function<std::optional<expression>(const syntax&)>;

  // `now_micros`: none in a continuous query.
  expression_compiler(types::time_zone zone, std::optional<int64_t> now_micros, resolver resolve)
      : zone_(std::move(zone)), now_micros_(now_micros), resolve_(std::move(resolve)) {}

  [[nodiscard]] expression compile(const syntax& node) const;
  [[nodiscard]] expression compile_as(const syntax& node, type wanted) const {
    return coerce(compile(node), wanted);
  }
  // The conversions that need no cast. Nothing converts to an untyped type.
  [[nodiscard]] expression coerce(expression from, type to) const;
  // For an operand that becomes text: a time is spelt in the zone, and any other stays as it is.
  [[nodiscard]] expression spell_time(expression from) const;

  // Those that it has compiled so far.
  [[nodiscard]] typed_operations& operations() const { return *operations_; }

  [[nodiscard]] const types::time_zone& zone() const { return zone_; }
  [[nodiscard]] const std::optional<int64_t>& now_micros() const { return now_micros_; }

private:
  [[nodiscard]] expressions compile_arguments(const syntax& node) const;
  void count_constant(const expression& constant) const;

  types::time_zone zone_;
  std::optional<int64_t> now_micros_;
  resolver resolve_;
  std::shared_ptr<size_t> constant_bytes_ = std::make_shared<size_t>(); // of the texts that it has computed
  std::shared_ptr<typed_operations> operations_ = std::make_shared<typed_operations>();
  bool is_unreachable_ = false; // it compiles a branch that constants rule out
};

// The type in which two operands are compared; type::member if their values decide, and type::literal if a member
// is ordered against a constant that is plain text.
type comparison_type(const expression& a, const expression& b, bool orders, size_t position);

} // namespace pessoa::sql
