#include "services/sql/planner/result_keys.hpp"

#include "services/sql/planner/group_binder.hpp"
#include "services/sql/planner/names.hpp"

#include <algorithm>
#include <span>

namespace pessoa::sql {

namespace {

struct key_part {
  std::string name;
  syntax value;
  bool is_whole = false; // on its own it is the key, and needs no object around it
};

struct row_key {
  std::vector<key_part> parts = {};
  size_t usual_count = 0;

  void add(key_part part) {
    parts.insert(parts.begin() + static_cast<ptrdiff_t>(usual_count++), std::move(part));
  }
};

syntax spell_key(std::span<const key_part> parts) {
  if (parts.size() == 1 && parts.front().is_whole) return parts.front().value;
  syntax out{syntax::kind::operation, planned_operation::object};
  std::vector<std::string> names;
  for (const auto& each : parts) {
    out.path.push_back({names.emplace_back(unique_name(each.name, names))});
    out.arguments.push_back(each.value);
  }
  return out;
}

class key_finder {
public:
  key_finder(column_registry& registry, const plan& of) : registry_(registry), plan_(of) {}

  row_key key_of(logical_plan& node) {
    using enum logical_plan::kind;
    if (node.of == scan) return key_of_record(node.source);
    if (node.of == union_all) return key_of_branches(node);
    if (node.of == join) return key_of_join(node);
    auto out = node.of == aggregate || node.inputs.empty() ? row_key{} : key_of(node.inputs.front());
    if (node.of == unnest) out.add({"position", node.results.front().column});
    for (const auto& each : node.of == aggregate ? std::span{node.columns} : std::span<column_definition>{})
      if (!each.is_dependent) out.add({each.column.name, each.column});
    if (!node.window.empty()) out.add({node.window.front().column.name, node.window.front().column});
    return out;
  }

private:
  row_key key_of_record(size_t source) {
    const auto& read = plan_.sources[source];
    row_key out;
    for (const auto* name : read.is_table ? std::vector{"_key"} : std::vector{"_partition", "_offset"}) {
      syntax column{.of = syntax::kind::column, .path = {{name}}, .source = source, .is_guess = true};
      registry_.number(column);
      out.add({read.is_table ? read.topic : read.topic + "." + name, column, read.is_table});
    }
    return out;
  }

  row_key key_of_branches(logical_plan& node) {
    std::vector<syntax> keys;
    for (auto& each : node.inputs) {
      auto parts = key_of(each).parts;
      parts.insert(parts.begin(), {"branch", {syntax::kind::number, std::to_string(keys.size() + 1)}});
      keys.push_back(spell_key(parts));
    }
    const auto& added = node.columns.emplace_back(
        registry_.define(operation_of(planned_operation::branches, std::move(keys)), "union"));
    return {{{added.column.name, added.column, true}}, 1};
  }

  row_key key_of_join(logical_plan& node) {
    auto out = key_of(node.inputs.front());
    const bool is_subquery = node.join != join_kind::inner && !node.needs_key_at;
    if (is_subquery) return out;
    const auto right = key_of(node.inputs.back());
    const bool keeps_key =
        node.join != join_kind::full && !out.parts.empty() && should_have_one_match(node, right);
    for (size_t i = 0; i < right.parts.size(); ++i)
      !keeps_key&& i < right.usual_count ? out.add(right.parts[i]) : out.parts.push_back(right.parts[i]);
    if (node.join != join_kind::full) return out;
    // The key of a side that is missing is spelt like that of a group of NULLs.
    auto& marks = wrap(node.inputs.back(), logical_plan::kind::map).columns;
    out.parts.push_back(
        {"right", marks.emplace_back(registry_.define({syntax::kind::boolean, "true"}, "right")).column});
    return out;
  }

  [[nodiscard]] bool should_have_one_match(const logical_plan& join, const row_key& right) const {
    const auto left_columns = producers_of(join.inputs.front()),
               right_columns = producers_of(join.inputs.back());
    std::vector<const syntax*> equated;
    for (const auto& each : join.conditions)
      if (const auto operand = find_key_operand(each, right_columns, left_columns))
        equated.push_back(&each.arguments[*operand]);
    return std::ranges::all_of(std::span{right.parts}.first(right.usual_count), [&](const key_part& part) {
      if (!part.is_whole || !part.value.reads_record())
        return std::ranges::any_of(equated,
                                   [&part](const syntax* each) { return are_same(*each, part.value); });
      const auto& description = plan_.sources[part.value.source].description;
      return !description || !description->key ? !equated.empty()
                                               : have_key_of(equated, part.value.source, plan_);
    });
  }

  column_registry& registry_;
  const plan& plan_;
};

} // namespace

result_key derive_key(logical_plan& tree, column_registry& registry, const plan& of,
                      bool copies_stored_keys) {
  const auto [parts, usual_count] = key_finder{registry, of}.key_of(tree);
  auto usual = spell_key(std::span{parts}.first(usual_count));
  if (copies_stored_keys && usual.reads_record()) {
    usual.path = {{stored_key_name}};
    registry.number(usual);
  }
  return {std::move(usual), usual_count < parts.size() ? std::optional{spell_key(parts)} : std::nullopt};
}

} // namespace pessoa::sql
