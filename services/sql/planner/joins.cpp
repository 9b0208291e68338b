#include "services/sql/planner/joins.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/names.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <bit>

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
      if (sources_of(operand.arguments[i]) == 0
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
  explicit bound_finder(const expression_compiler& compiler) : compiler_(compiler) {}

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
    const bool first_is_earlier = sources_of(earlier) == 1;
    if (sources_of(first_is_earlier ? later : earlier) != 2 || (!first_is_earlier && sources_of(later) != 1))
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
  std::map<std::string, candidate> candidates_;
};

class join_planner {
public:
  join_planner(const statement& resolved, const row_scope& rows, plan& out)
      : statement_(resolved), compiler_(rows.compiler()), out_(out) {}

  void run() {
    const bool joins_streams = check_kinds();
    for (size_t i = 1; i < out_.sources.size(); ++i) {
      auto conditions = conjuncts_of(statement_.sources[i].condition);
      if (joins_streams) plan_time_bound(conditions);
      plan_join(i, conditions);
    }
    if (joins_streams) {
      auto& definition = out_.stream_join->definition;
      definition = define_inputs(out_) + "; " + definition + "; columns";
      for (const auto& source : out_.sources)
        for (const auto& each : source.fields)
          definition += " " + each.name;
    }
    for (const auto& condition : conjuncts_of(statement_.where))
      place_of(condition).push_back(compiler_.compile_as(condition, type::boolean));
  }

private:
  // True for a join of two streams.
  [[nodiscard]] bool check_kinds() const {
    const auto& sources = out_.sources;
    const auto streams = std::ranges::count(sources, false, &source_plan::is_table);
    const bool is_continuous = !compiler_.now_micros();
    for (size_t i = 1; i < sources.size(); ++i) {
      const auto position = statement_.sources[i].position;
      if (sources[i].is_table) continue;
      if (streams > 1 && sources.size() > 2)
        throw refusal{
            position, "a join of two streams cannot have further topics",
            "read a topic that is not compacted as a table with latest(topic); or write the join of the "
            "streams to a topic, and join that"};
      if (is_continuous && streams == 1)
        throw refusal{position, "a continuous join of a stream with tables begins with the stream",
                      "write FROM orders o JOIN customers c ON c.id = o.customer"};
      if (is_continuous && sources[i].topic == sources[0].topic)
        throw refusal{position, "a continuous query cannot join a stream with itself",
                      "write the records of one side to another topic with INSERT INTO, and join that"};
    }
    return streams > 1;
  }

  void plan_time_bound(std::vector<syntax>& conditions) {
    bound_finder finder{compiler_};
    for (auto& each : conditions) {
      std::ignore = compiler_.compile(each);
      finder.look_at(each);
    }
    out_.stream_join = finder.take_bound();
    if (out_.stream_join && out_.stream_join->lower > out_.stream_join->upper)
      throw refusal{statement_.sources[1].condition->position, "no two times can satisfy these bounds",
                    "write the earlier bound first"};
    if (out_.stream_join) return;
    const auto first = to_sql(member_path{{*statement_.sources[0].alias}}),
               second = to_sql(member_path{{*statement_.sources[1].alias}});
    throw refusal{statement_.sources[1].position,
                  "neither topic is a table, and a join of two streams must bound one's time by the other's",
                  (statement_.sources[1].follows_comma         ? "add to WHERE: AND "
                   : statement_.sources[1].using_names.empty() ? "add to ON: AND "
                                                               : "write ON for USING, and add: AND ")
                      + second + "._time BETWEEN " + first + "._time AND " + first
                      + "._time + interval '1 hour'; or join the newest value of each key: JOIN latest(\""
                      + out_.sources[1].topic + "\")"};
  }

  void plan_join(size_t index, const std::vector<syntax>& conditions) {
    auto& source = out_.sources[index];
    const uint32_t own = 1U << index;
    for (const auto& each : conditions) {
      if (sources_of(each) >= 2 * own)
        throw refusal{each.position, "this condition reads a topic that is joined later",
                      "move it to that topic's ON"};
      (sources_of(each) == own ? source.filter : source.condition)
          .push_back(compiler_.compile_as(each, type::boolean));
      for (size_t side = 0; side < 2 && each.is_operation("="); ++side) {
        const auto &key = each.arguments[side], &probe = each.arguments[1 - side];
        if (sources_of(key) == own && sources_of(probe) != 0 && sources_of(probe) < own)
          add_key(source, key, probe);
      }
    }
    if (source.keys.empty())
      throw refusal{statement_.sources[index].position, "a join needs an equality between its two sides",
                    statement_.sources[index].follows_comma
                        ? "write WHERE c.id = o.customer, and further conditions behind AND"
                        : "write ON c.id = o.customer, and further conditions behind AND"};
  }

  void add_key(source_plan& source, const syntax& key, const syntax& probe) {
    auto own = compiler_.compile(key), other = compiler_.compile(probe);
    const auto compared_as = comparison_type(own, other, false, key.position);
    if (const auto by_type = typed_comparison::find(own, other, false, out_.zone);
        by_type && compared_as == type::member)
      by_type->make_keys(own, other);
    source.keys.push_back(compiler_.coerce(std::move(own), compared_as));
    source.probe_keys.push_back(compiler_.coerce(std::move(other), compared_as));
    source.guesses_probe = source.guesses_probe || probe.is_operation("using");
    source.key_text += " " + to_text(probe) + " = " + to_text(key);
  }

  // A condition on one source is tested before rows are kept or joined, unless a left join could bring NULLs for it.
  [[nodiscard]] expressions& place_of(const syntax& condition) const {
    const auto sources = sources_of(condition);
    if (!std::has_single_bit(sources)) return out_.where;
    auto& source = out_.sources[static_cast<size_t>(std::countr_zero(sources))];
    return source.is_left_join ? out_.where : source.filter;
  }

  const statement& statement_;
  const expression_compiler& compiler_;
  plan& out_;
};

} // namespace

void plan_joins(const statement& resolved, const row_scope& rows, plan& out) {
  join_planner{resolved, rows, out}.run();
}

std::string define_inputs(const plan& of) {
  std::string out = "from";
  for (const auto& each : of.sources)
    out += std::string{each.keys.empty()   ? ""
                       : each.is_left_join ? " left join"
                                           : " join"}
           + (each.is_table ? " table " : " stream ") + each.topic + (each.keys.empty() ? "" : " on")
           + each.key_text;
  const bool is_utc = of.zone.name().empty() || of.zone.name() == "UTC";
  return is_utc ? out : out + " in zone " + of.zone.name();
}

} // namespace pessoa::sql
