#include "services/sql/planner/view_description.hpp"

#include "services/sql/planner/names.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

class view_describer {
public:
  view_describer(const logical_plan& tree, const result_items& results, const plan& of)
      : results_(results), plan_(of) {
    for_each_operator(tree, [this](const logical_plan& node) {
      has_outer_join_ = has_outer_join_ || node.join == join_kind::left || node.join == join_kind::full;
      if (node.of != logical_plan::kind::aggregate) return;
      for (const auto& each : node.columns)
        group_keys_[each.id()] = &each.value;
      for (const auto& each : node.results)
        if (each.value.name == "count") counts_.insert(each.id());
    });
  }

  types::record_description run(const expressions& compiled, const std::optional<syntax>& key) {
    for (size_t i = 0; i < results_.size(); ++i)
      if (results_[i].is_star)
        add_star(i);
      else
        add({results_[i].name, type_of(compiled[i]), may_be_null(results_[i].value)});
    if (key) out_.key = describe_key(*key);
    return std::move(out_);
  }

private:
  static types::data_type type_of(const expression& compiled) {
    if (compiled.of != type::member) return computed_type(compiled.of);
    return compiled.described ? *compiled.described : types::data_type{};
  }

  // The names of two stars can meet.
  void add(types::described_column column) {
    const auto known = std::ranges::find(out_.columns, column.name, &types::described_column::name);
    if (known == out_.columns.end()) return out_.columns.push_back(std::move(column));
    *known = {column.name, known->type == column.type ? column.type : types::data_type{}};
  }

  void add_star(size_t index) {
    const auto* description = results_[index].description;
    out_.is_open = out_.is_open || description == nullptr || description->is_open;
    if (description == nullptr) return;
    for (const auto& each : description->columns)
      add({plan_.name_in_star(plan_.columns[index], each.name), each.type, is_nullable(each)});
  }

  [[nodiscard]] bool is_nullable(const types::described_column& column) const {
    return has_outer_join_ || column.is_nullable || column.default_json;
  }

  // The column itself, or what the keys of groups pass on.
  [[nodiscard]] const syntax& origin_of(const syntax& column) const {
    const auto key = column.column_id ? group_keys_.find(*column.column_id) : group_keys_.end();
    return key != group_keys_.end() ? origin_of(*key->second) : column;
  }

  // Null unless it is a whole column of a described topic.
  [[nodiscard]] const types::described_column* described_in(const syntax& column) const {
    const auto& node = origin_of(column);
    if (!node.reads_record()) return nullptr;
    const auto& fields = plan_.sources[node.source].fields;
    const auto found = std::ranges::find(fields, to_text(node), &field::name);
    return found != fields.end() && found->from == field::origin::member && found->path.size() == 1
               ? found->described
               : nullptr;
  }

  [[nodiscard]] bool may_be_null(const syntax& column) const {
    if (column.column_id && counts_.contains(*column.column_id)) return has_outer_join_;
    const auto* described = described_in(column);
    return described == nullptr || is_nullable(*described);
  }

  // Empty if no result has it.
  [[nodiscard]] std::string result_with(size_t source, const types::described_column& column) const {
    for (size_t i = 0; i < results_.size(); ++i) {
      const auto& value = origin_of(results_[i].value);
      if (value.source != source) continue;
      if (results_[i].is_star && value.of == syntax::kind::star)
        return plan_.name_in_star(plan_.columns[i], column.name);
      if (described_in(value) == &column) return results_[i].name;
    }
    return {};
  }

  [[nodiscard]] std::optional<std::vector<types::key_member>> describe_key(const syntax& key) const {
    std::vector<types::key_member> out;
    if (key.is_operation(planned_operation::object)) {
      for (size_t i = 0; i < key.arguments.size(); ++i) {
        const auto result = std::ranges::find_if(results_, [&](const result_item& each) {
          return !each.is_star && each.value.column_id == key.arguments[i].column_id;
        });
        out.push_back({key.path[i].name, result != results_.end() ? result->name : ""});
      }
      return out;
    }
    const auto* table = key.reads_record() ? plan_.sources[key.source].description.get() : nullptr;
    if (table == nullptr || !table->key) return std::nullopt;
    for (const auto& [name, column, later_ms] : *table->key) {
      const auto* described = column.empty() ? nullptr : table->find(column);
      const auto result = described != nullptr ? result_with(key.source, *described) : "";
      out.push_back({name, result, result.empty() ? 0 : later_ms});
    }
    return out;
  }

  const result_items& results_;
  const plan& plan_;
  bool has_outer_join_ = false;
  std::map<size_t, const syntax*> group_keys_; // by column
  std::set<size_t> counts_;
  types::record_description out_;
};

} // namespace

types::record_description describe_view(const logical_plan& tree, const result_items& results,
                                        const expressions& compiled, const std::optional<syntax>& key,
                                        const plan& of) {
  return view_describer{tree, results, of}.run(compiled, key);
}

} // namespace pessoa::sql
