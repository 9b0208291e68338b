#include "services/sql/planner/joins.hpp"

#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/join_conditions.hpp"
#include "services/sql/planner/names.hpp"

#include <algorithm>
#include <bit>

namespace pessoa::sql {

namespace {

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
    for (size_t i = 1; i < sources.size(); ++i) {
      const auto position = statement_.sources[i].position;
      if (sources[i].is_table) continue;
      if (sources.size() > 2)
        throw refusal{
            position, "a join of two streams cannot have further topics",
            "read a topic that is not compacted as a table with latest(topic); or write the join of the "
            "streams to a topic, and join that"};
      if (sources[i].topic == sources[0].topic)
        throw refusal{position, "a continuous query cannot join a stream with itself",
                      "write the records of one side to another topic with INSERT INTO, and join that"};
    }
    return streams > 1;
  }

  void plan_time_bound(std::vector<syntax>& conditions) {
    out_.stream_join = find_time_bound(conditions, sources_of, compiler_);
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
      refuse_cross_product(statement_.sources[index].position, statement_.sources[index].follows_comma);
  }

  void add_key(source_plan& source, const syntax& key, const syntax& probe) {
    auto keys = compile_keys(key, probe, compiler_);
    source.keys.push_back(std::move(keys.first));
    source.probe_keys.push_back(std::move(keys.second));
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
