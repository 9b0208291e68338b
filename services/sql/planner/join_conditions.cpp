#include "services/sql/planner/join_conditions.hpp"

#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr int64_t distance_micros_max = 36'500 * types::micros_per_day;

// An operand of the form `time`, `time + constant` or `time - constant`.
struct shifted_time {
  const syntax* base;
  int64_t shift = 0;
  bool is_time = false; // its type or its shift shows that it is no number
  int64_t slack = 0;    // by which a change of the clocks can alter the shift
};

shifted_time split_shift(const syntax& operand, const expression_compiler& compiler) {
  shifted_time out{&operand, 0, compiler.compile(operand).of == type::timestamp};
  if (const bool adds = operand.is_operation("+"); out.is_time && (adds || operand.is_operation("-")))
    for (size_t i = adds ? 0 : 1; i < 2; ++i)
      if (!contains(operand.arguments[i], std::mem_fn(&syntax::is_reference))
          && compiler.compile(operand.arguments[i]).of != type::timestamp) {
        const auto span = compiler.compile_as(operand.arguments[i], type::interval).evaluate({});
        const auto by = is_null(span) ? types::interval_value{} : std::get<types::interval_value>(span);
        if (by.length() > distance_micros_max || by.length() < -distance_micros_max)
          throw refusal{operand.position, "the streams of a join are at most 100 years apart",
                        "shorten the interval"};
        out = {&operand.arguments[1 - i], static_cast<int64_t>(adds ? by.length() : -by.length()), true};
        if (!is_null(span) && (by.days != 0 || by.months != 0 || compiler.compile(operand).wall_clock))
          out.slack = compiler.zone().offset_range_micros();
        // The calendar's months differ by no more from as many times 30 days.
        if (by.months != 0) out.slack += (std::abs(by.months / 2) + 4) * types::micros_per_day;
      }
  while (out.base->of == syntax::kind::cast && out.base->name == "timestamptz")
    out.base = &out.base->arguments.front();
  return out;
}

// Finds two conditions that bound the same pair of times from below and from above.
class bound_finder {
public:
  bound_finder(const expression_compiler& compiler, const side_finder& sides_of)
      : compiler_(compiler), sides_of_(sides_of) {}

  void look_at(syntax& condition) {
    auto& operands = condition.arguments;
    if (condition.is_operation("between")) {
      note_order(operands[1], operands[0]);
      note_order(operands[0], operands[2]);
    } else if (condition.is_operation("<") || condition.is_operation("<=")) {
      note_order(operands[0], operands[1]);
    } else if (condition.is_operation(">") || condition.is_operation(">=")) {
      note_order(operands[1], operands[0]);
    }
  }

  // Casts the operands of those conditions, so that members compare as times however they are written.
  std::optional<stream_join_plan> take_bound() {
    for (auto& [definition, each] : candidates_) {
      if (!each.lower || !each.upper || !each.is_time) continue;
      stream_join_plan out{{compiler_.compile_as(each.times[0], type::timestamp),
                            compiler_.compile_as(each.times[1], type::timestamp)},
                           *each.lower,
                           *each.upper,
                           definition};
      for (auto* operand : each.operands)
        *operand = syntax{syntax::kind::cast, "timestamptz", {*operand}, operand->position};
      return out;
    }
    return std::nullopt;
  }

private:
  struct candidate {
    std::array<syntax, 2> times;
    std::optional<int64_t> lower, upper;
    bool is_time = false;
    std::set<syntax*> operands;
  };

  void note_order(syntax& earlier, syntax& later) {
    const bool first_is_earlier = sides_of_(earlier) == 1;
    if (sides_of_(first_is_earlier ? later : earlier) != 2 || (!first_is_earlier && sides_of_(later) != 1))
      return;
    const auto first = split_shift(first_is_earlier ? earlier : later, compiler_),
               second = split_shift(first_is_earlier ? later : earlier, compiler_);
    auto& found = candidates_["times " + to_text(*first.base) + " and " + to_text(*second.base)];
    found.times = {*first.base, *second.base};
    found.is_time = found.is_time || first.is_time || second.is_time;
    found.operands.insert({&earlier, &later});
    const auto bound =
        first.shift - second.shift + (first_is_earlier ? -1 : 1) * (first.slack + second.slack);
    if (first_is_earlier)
      found.lower = std::max(found.lower.value_or(bound), bound);
    else
      found.upper = std::min(found.upper.value_or(bound), bound);
  }

  const expression_compiler& compiler_;
  const side_finder& sides_of_;
  std::map<std::string, candidate> candidates_;
};

} // namespace

std::optional<stream_join_plan> find_time_bound(std::vector<syntax>& conditions, const side_finder& sides_of,
                                                const expression_compiler& compiler) {
  bound_finder finder{compiler, sides_of};
  for (auto& each : conditions) {
    std::ignore = compiler.compile(each);
    finder.look_at(each);
  }
  auto out = finder.take_bound();
  if (out && out->lower > out->upper)
    throw refusal{conditions.back().position, "no two times can satisfy these bounds",
                  "write the earlier bound first"};
  return out;
}

key_pair compile_keys(const syntax& first, const syntax& second, const expression_compiler& compiler) {
  auto own = compiler.compile(first), other = compiler.compile(second);
  const auto compared_as = comparison_type(own, other, false, first.position);
  const auto by_type =
      compared_as == type::member ? typed_comparison::find(own, other, false, compiler.zone()) : std::nullopt;
  if (by_type) by_type->make_keys(own, other);
  if (const auto composites =
          compared_as == type::member ? composite_comparison::find(own, other, compiler) : std::nullopt)
    composites->make_keys(own, other);
  return {compiler.coerce(std::move(own), compared_as), compiler.coerce(std::move(other), compared_as),
          is_typed(compared_as) || by_type};
}

void refuse_cross_product(size_t position, bool follows_comma) {
  throw refusal{position, "a join needs an equality between its two sides",
                follows_comma ? "write WHERE c.id = o.customer, and further conditions behind AND"
                              : "write ON c.id = o.customer, and further conditions behind AND"};
}

} // namespace pessoa::sql
