#include "services/sql/planner/result_description.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/row_scope.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

bool is_exact_number(types::data_kind kind) {
  return kind == types::data_kind::integer || kind == types::data_kind::decimal;
}

// The type that has the values of both.
types::data_type common_data_type(const types::data_type& a, const types::data_type& b) {
  if (a == b) return a;
  if (a.kind != b.kind)
    return {is_exact_number(a.kind) && is_exact_number(b.kind) ? types::data_kind::decimal
                                                               : types::data_kind::json};
  if (a.labels != b.labels) return {types::data_kind::text};
  if (a.parts != b.parts || a.has_zone != b.has_zone || a.is_hex != b.is_hex || a.name != b.name) return {};
  return {.kind = a.kind, .bits = std::max(a.bits, b.bits), .has_zone = a.has_zone};
}

// The type that also has a string of the statement, as in coalesce(land, 'unknown').
types::data_type with_constant(const types::data_type& of, const std::string& text) {
  if (std::ranges::count(of.labels, text) > 0) return of;
  if (of.kind == types::data_kind::text || of.kind == types::data_kind::enumeration)
    return {types::data_kind::text};
  if (is_exact_number(of.kind) && types::split_number(text)) return {types::data_kind::decimal};
  const auto time = types::parse_calendar_time(text);
  const bool has_clock = text.find(':') != std::string::npos;
  if (time && of.kind == types::data_kind::date && !has_clock) return of;
  if (time && of.kind == types::data_kind::timestamp && has_clock && time->has_zone == of.has_zone)
    return {.kind = of.kind, .has_zone = of.has_zone};
  return {};
}

bool is_call_of(const syntax& node, std::initializer_list<std::string_view> names) {
  return node.of == syntax::kind::call && std::ranges::count(names, node.name) > 0;
}

bool has_definition(const syntax& node) {
  return node.of == syntax::kind::computed && !node.arguments.empty();
}

// The operands of which the node passes one on.
void add_choices(const syntax& node, std::vector<const syntax*>& out) {
  if (has_definition(node)) return add_choices(node.arguments.front(), out);
  if (is_call_of(node, {"min", "max", "nullif"})) return add_choices(node.arguments.front(), out);
  if (!is_call_of(node, {"coalesce", "greatest", "least"}) && !node.is_operation("using")
      && !node.is_operation("case") && !node.is_operation("case of"))
    return out.push_back(&node);
  for (size_t i = 0; i < node.arguments.size(); ++i)
    if (!chooses_case(node, i)) add_choices(node.arguments[i], out);
}

// The statement can make empty text NULL.
bool may_lose_value(const field& read, types::data_kind kind) {
  return read.empty_is == empty_text::null
         && (kind == types::data_kind::text || kind == types::data_kind::json
             || kind == types::data_kind::other || kind == types::data_kind::bytes
             || kind == types::data_kind::enumeration);
}

field member_named(const std::string& name, field::origin in = field::origin::member) {
  return {in, {path_step{name}}, name};
}

class result_describer {
public:
  result_describer(const traced_results& traced, const plan& of) : traced_(traced), plan_(of) {}

  types::record_description run() {
    for (const auto& [column, result] : std::views::zip(plan_.columns, traced_.results))
      if (column.is_star)
        add_star(column, result);
      else
        add({column.name, type_of(result.value, *result.compiled), may_be_null(result.value)});
    if (traced_.key_source) out_.key = key_of_rows(*traced_.key_source);
    if (traced_.key_parts)
      out_.key = *traced_.key_parts
                 | std::views::transform(std::bind_front(&result_describer::member_of, this))
                 | std::ranges::to<std::vector>();
    return std::move(out_);
  }

private:
  // -- columns ---

  // The names of two stars can meet.
  void add(types::described_column column) {
    const auto known = std::ranges::find(out_.columns, column.name, &types::described_column::name);
    if (known == out_.columns.end()) return out_.columns.push_back(std::move(column));
    *known = {column.name, common_data_type(known->type, column.type)};
  }

  void add_star(const output_column& star, const traced_results::result& of) {
    out_.is_open = out_.is_open || of.star == nullptr || of.star->is_open;
    if (of.star == nullptr) return;
    const auto* source =
        of.value.reads_record() && !is_optional(of.value) ? &plan_.sources[of.value.source] : nullptr;
    for (const auto& each : of.star->columns) {
      const auto slot = source != nullptr ? source->slot_of(member_named(each.name)) : std::nullopt;
      add({plan_.name_in_star(star, each.name), each.type,
           each.is_nullable || each.default_json || source == nullptr
               || (slot && may_lose_value(source->fields[*slot], each.type.kind))});
    }
  }

  [[nodiscard]] bool is_optional(const syntax& node) const {
    return traced_.optional_sources.contains(node.source);
  }

  // Null unless the node is a column or a header.
  [[nodiscard]] const field* field_in(const syntax& node) const {
    if (!node.reads_record()) return nullptr;
    const auto& fields = plan_.sources[node.source].fields;
    const auto found = std::ranges::find(fields, to_text(node), &field::name);
    return found != fields.end() ? &*found : nullptr;
  }

  // A member of a record's key is described by the column that has its value.
  [[nodiscard]] const types::described_column* described_in(const syntax& node) const {
    const auto* read = field_in(node);
    if (read == nullptr) return nullptr;
    const auto& described = plan_.sources[node.source].description;
    if (read->from == field::origin::key_member && described && described->key)
      for (const auto& each : *described->key)
        if (const member_path path{path_step{each.name}}; read->path == path && !each.column.empty())
          return described->find(each.column);
    return read->described;
  }

  [[nodiscard]] std::optional<types::data_type> type_of_operand(const syntax& node) const {
    if (const auto* described = described_in(node)) return described->type;
    const auto* read = field_in(node);
    if (read != nullptr && !read->is_member()) return types::data_type{types::data_kind::text};
    return std::nullopt;
  }

  [[nodiscard]] types::data_type type_of(const syntax& node, const expression& compiled) const {
    if (compiled.of != type::member) return computed_type(compiled.of);
    std::vector<const syntax*> choices;
    add_choices(node, choices);
    // Its constants may have been given another spelling.
    if (choices.size() > 1 && compiled.described && family_of(*compiled.described) == type_family::calendar)
      return {.kind = compiled.described->kind, .has_zone = compiled.described->has_zone};
    std::optional<types::data_type> out;
    for (const auto* each : choices) {
      if (each->of == syntax::kind::string || each->of == syntax::kind::null) continue;
      const auto own = type_of_operand(*each);
      if (!own) return compiled.described && choices.size() == 1 ? *compiled.described : types::data_type{};
      out = common_data_type(out.value_or(*own), *own);
    }
    for (const auto* each : choices)
      if (out && each->of == syntax::kind::string) out = with_constant(*out, each->name);
    return out.value_or(types::data_type{});
  }

  // Older records lack a column with a default, and not every rule applies that.
  [[nodiscard]] bool may_be_null(const syntax& node) const {
    using enum syntax::kind;
    if (has_definition(node)) return may_be_null(node.arguments.front());
    if (node.of == boolean || node.of == number || node.of == string || node.of == window_bound
        || is_call_of(node, {"count"}))
      return false;
    if (is_call_of(node, {"coalesce"}) || node.is_operation("using"))
      return std::ranges::all_of(node.arguments, [this](const syntax& each) { return may_be_null(each); });
    const auto* described = described_in(node);
    if (described == nullptr) return true;
    const auto& read = *field_in(node);
    return described->is_nullable || described->default_json || read.path.size() > 1 || is_optional(node)
           || may_lose_value(read, described->type.kind);
  }

  // -- the key ---

  // Without the casts that change no value.
  [[nodiscard]] const syntax& uncast(const syntax& node) const {
    if (node.of != syntax::kind::cast || node.arguments.size() > 1) return node;
    const auto& operand = uncast(node.arguments.front());
    const auto* described = described_in(operand);
    if (described == nullptr) return node;
    const auto kind = described->type.kind;
    const bool keeps_value =
        node.name == "numeric" ? is_exact_number(kind)
        : node.name == "text" || node.name == "varchar"
            ? kind == types::data_kind::text && !described->type.is_padded
            : node.name.starts_with("int") && node.name != "interval" && kind == types::data_kind::integer;
    return keeps_value ? operand : node;
  }

  // Empty if none is.
  template <class Test>
  [[nodiscard]] std::string first_result(Test is_wanted) const {
    for (size_t i = 0; i < plan_.columns.size(); ++i)
      if (!plan_.columns[i].is_star && is_wanted(traced_.results[i].value)) return plan_.columns[i].name;
    return {};
  }

  [[nodiscard]] std::string result_of_key(const syntax& key) const {
    const auto is_key = [&key](const syntax& node) { return are_same(node, key); };
    auto out = first_result(is_key);
    if (!out.empty()) return out;
    return first_result([&](const syntax& node) {
      return is_key(uncast(node)) || is_merged_into(node, key) || is_merged_into(key, node);
    });
  }

  [[nodiscard]] types::key_member member_of(const traced_results::key_part& part) const {
    const auto own = result_of_key(part.value);
    if (!own.empty() || part.window == nullptr) return {part.name, own};
    // A day on which the clocks change has another length.
    const bool has_one_size = !part.window->has_local_days || plan_.zone.offset_range_micros() == 0;
    const auto end = has_one_size ? result_of_key(part.window_end) : "";
    return {part.name, end, end.empty() ? 0 : part.window->size_ms};
  }

  // The result that passes this field of the source on, also as a part of a star. USING takes its first source's value.
  [[nodiscard]] std::string result_of_field(size_t source, const field& wanted) const {
    auto out = first_result([&](const syntax& result) {
      const auto& node = result.is_operation("using") ? result.arguments.front() : uncast(result);
      const auto* read = field_in(node);
      return read != nullptr && node.source == source && read->from == wanted.from
             && read->path == wanted.path;
    });
    if (wanted.from != field::origin::member) return out;
    for (size_t i = 0; i < plan_.columns.size() && out.empty(); ++i)
      if (const auto& value = traced_.results[i].value;
          value.of == syntax::kind::star && value.source == source)
        out = plan_.name_in_star(plan_.columns[i], wanted.path.front().name);
    return out;
  }

  // The result of a column that an inner join equates with this one of the source.
  [[nodiscard]] std::string result_of_equal(size_t source, const types::described_column& column) const {
    for (const auto& each : traced_.conditions)
      for (size_t side = 0; side < 2 && each.is_operation("="); ++side) {
        const auto &own = each.arguments[side], &other = each.arguments[1 - side];
        const auto* described = described_in(other);
        if (own.source != source || described_in(own) != &column || described == nullptr
            || described->type.kind != column.type.kind || field_in(other)->path.size() > 1)
          continue;
        if (auto out = result_of_field(other.source, *field_in(other)); !out.empty()) return out;
      }
    return {};
  }

  [[nodiscard]] std::optional<std::vector<types::key_member>> key_of_rows(size_t source) const {
    const auto& table = plan_.sources[source].description;
    if (!table || !table->key) return std::nullopt;
    std::vector<types::key_member> out;
    for (const auto& [name, column, later_ms] : *table->key) {
      const auto* described = column.empty() ? nullptr : table->find(column);
      auto result = described != nullptr ? result_of_field(source, member_named(column)) : std::string{};
      if (described != nullptr && result.empty()) result = result_of_equal(source, *described);
      out.push_back(result.empty()
                        ? types::key_member{name, result_of_field(
                                                      source, member_named(name, field::origin::key_member))}
                        : types::key_member{name, result, later_ms});
    }
    return out;
  }

  const traced_results& traced_;
  const plan& plan_;
  types::record_description out_;
};

} // namespace

types::record_description describe_results(const traced_results& traced, const plan& of) {
  return result_describer{traced, of}.run();
}

types::record_description describe_results(const statement& resolved, const plan& of) {
  traced_results traced;
  for (const auto& [item, column] : std::views::zip(resolved.select, of.columns))
    traced.results.push_back({item.value, &column.value,
                              column.is_star ? of.sources[item.value.source].description.get() : nullptr});
  for (size_t source = 0; source < resolved.sources.size(); ++source)
    if (of.sources[source].is_left_join)
      traced.optional_sources.insert(source);
    else
      traced.conditions.append_range(conjuncts_of(resolved.sources[source].condition));
  if (of.writes_table() && !of.grouping) traced.key_source = 0;
  if (of.writes_table() && of.grouping) {
    auto& parts = traced.key_parts.emplace();
    for (const auto& each : resolved.group_by) // only a tree has windows that write a table
      parts.push_back({of.grouping->key_names[parts.size()], each});
  }
  return describe_results(traced, of);
}

} // namespace pessoa::sql
