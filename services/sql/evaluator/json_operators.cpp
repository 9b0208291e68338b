// The operators -> and ->>, with the results of PostgreSQL's type json. JSON's null is NULL, as it is in a field.
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// A field that is a JSON number chooses an element, and any other a member.
path_step step_by(const value& key) {
  if (!std::holds_alternative<int64_t>(key) && !std::holds_alternative<json_number>(key))
    return {to_text(key)};
  const auto index = std::get<int64_t>(convert(key, type::bigint, {}));
  return {{}, static_cast<int32_t>(std::clamp<int64_t>(index, -INT32_MAX, INT32_MAX))};
}

} // namespace

expression compile_arrow(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  auto &holder = arguments[0], &key = arguments[1];
  if (is_typed(holder.of) && holder.of != type::text)
    throw refusal{node.position, node.name + " takes JSON, and this is " + name_of(holder.of),
                  "write customer->>'name' or items->0; a cast needs parentheses, as in (x->>'n')::numeric"};
  if (is_typed(key.of)) key = compiler.coerce(key, is_number(key.of) ? type::bigint : type::text);
  for (const auto& each : holder.members)
    each->is_read_as_json = true;
  // Text must be JSON. A field's string may be, as in a cell of CSV. The result of -> is a JSON string, which has no parts.
  const bool is_text = holder.of != type::member,
             may_be_text = !node.arguments[0].is_operation("->")
                           && !node.arguments[0].is_operation(member_operation) && !is_json(holder);
  const auto subject = holder.label.empty() ? "the left side of " + node.name : holder.label;
  const bool gives_text = node.name == "->>";
  const auto described = !gives_text && is_json(holder) ? json_type() : nullptr;
  auto out =
      make_strict(gives_text ? type::text : type::member, std::move(arguments), [=](auto& given) -> value {
        const auto* json = text_in(given[0]);
        if (json == nullptr || json->empty()) return {};
        if (!is_text && !std::holds_alternative<json_tree>(given[0])
            && !(may_be_text && begins_json_tree(*json)))
          return {};
        auto part = part_of(*json, step_by(given[1]), subject.c_str());
        return gives_text && !is_null(part) ? value{to_text(part)} : part;
      });
  out.described = described;
  return out;
}

} // namespace pessoa::sql
