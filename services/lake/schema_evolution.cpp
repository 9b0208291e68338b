#include "services/lake/schema_evolution.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/lake/record_rows.hpp"
#include "services/lake/schema_json.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace pessoa::lake {

namespace {

using json_values = std::vector<const json_value*>;

// An object with more names is a map by ids or the like, and deeper nesting makes readers slow.
constexpr size_t inferred_fields_max = 1000, struct_fields_max = 100, inferred_depth_max = 8;

field json_text(const std::string& name) { return {.name = name, .is_json = true}; }

std::string type_for_people(const field& of) { return of.is_json ? "JSON text" : type_name(of); }

// Spark and Trino refuse two names that differ only in case.
bool is_free_name(const fields& siblings, const std::string& name, bool is_column) {
  const auto lower = lower_case(name);
  return !name.empty() && !(is_column && is_reserved_name(name))
         && std::ranges::none_of(siblings,
                                 [&lower](const field& each) { return lower_case(each.name) == lower; });
}

// Before the sink's own columns.
void add_field(fields& siblings, field added, bool is_column) {
  const auto is_own = [is_column](const field& each) { return is_column && is_reserved_name(each.name); };
  siblings.insert(std::ranges::find_if(siblings, is_own), std::move(added));
}

void add_paths(const fields& all, const std::string& prefix, std::set<std::string>& into) {
  for (const auto& each : all) {
    if (each.id != 0) into.insert(lower_case(prefix + each.name));
    add_paths(each.parts, prefix + each.name + '.', into);
  }
}

// False if it cannot stay: its path is taken, or it lacks parts that it needs.
bool claim_paths(field& of, const std::string& prefix, std::set<std::string>& taken) {
  if (of.id == 0 && !taken.insert(lower_case(prefix + of.name)).second) return false;
  fields kept;
  for (auto& part : of.parts)
    if (claim_paths(part, prefix + of.name + '.', taken)) kept.push_back(std::move(part));
  const bool is_whole = kept.size() == of.parts.size();
  of.parts = std::move(kept);
  return is_whole || (of.kind == type_kind::record && !of.parts.empty());
}

// Readers find fields by dotted paths, and refuse a table in which "a.b" is both a column and a field of "a".
void drop_ambiguous_fields(fields& columns) {
  std::set<std::string> taken;
  add_paths(columns, "", taken);
  fields kept;
  for (auto& each : columns)
    if (claim_paths(each, "", taken)) kept.push_back(std::move(each));
  columns = std::move(kept);
}

// One of Iceberg's promotions, or the same type.
bool can_promote(const field& from, const field& to) {
  if (from.kind == type_kind::int32 && to.kind == type_kind::int64) return true;
  if (from.kind == type_kind::float32 && to.kind == type_kind::float64) return true;
  return from.kind == to.kind && from.is_json == to.is_json && from.scale == to.scale
         && from.precision <= to.precision;
}

void change_type(field& current, field wanted, const std::string& path, std::vector<std::string>& retyped) {
  if (can_promote(current, wanted))
    wanted.id = current.id;
  else if (current.id != 0)
    retyped.push_back(joined(path, " from ", type_for_people(current), " to ", type_for_people(wanted)));
  current = std::move(wanted);
}

// -- from a description ---

field described_field(const std::string& name, const types::data_type& type) {
  using types::data_kind;
  switch (type.kind) {
  case data_kind::json:
    return json_text(name);
  case data_kind::boolean:
    return {name, type_kind::boolean};
  case data_kind::integer:
    return {name, type.bits <= 32 ? type_kind::int32 : type_kind::int64};
  case data_kind::floating:
    return {name, type.bits <= 32 ? type_kind::float32 : type_kind::float64};
  case data_kind::decimal: {
    if (!type.precision || !type.scale) return {name};
    // PostgreSQL allows a scale below 0, and one above the precision.
    const auto scale = std::max(*type.scale, 0),
               precision = std::max(*type.precision - std::min(*type.scale, 0), scale);
    return precision > precision_max || precision < 1 ? field{name}
                                                      : field{name, type_kind::decimal, 0, precision, scale};
  }
  case data_kind::bytes:
    return {name, type_kind::binary};
  case data_kind::uuid:
    return {name, type_kind::uuid};
  case data_kind::date:
    return {name, type_kind::date};
  case data_kind::timestamp:
    return {name, type.has_zone ? type_kind::instant : type_kind::timestamp};
  case data_kind::list:
  case data_kind::map: {
    const bool is_list = type.kind == data_kind::list;
    field out{name, is_list ? type_kind::list : type_kind::map};
    if (!is_list) out.parts.push_back({.name = "key", .is_required = true});
    if (!type.parts.empty())
      out.parts.push_back(described_field(is_list ? "element" : "value", type.parts.front().type));
    // The mark of JSON text is a field's comment, which an element cannot have.
    return type.parts.empty() || out.parts.back().is_json ? json_text(name) : out;
  }
  case data_kind::record: {
    field out{name, type_kind::record};
    for (const auto& part : type.parts)
      if (is_free_name(out.parts, part.name, false))
        out.parts.push_back(described_field(part.name, part.type));
    return out.parts.empty() ? json_text(name) : out;
  }
  default:
    return {name};
  }
}

// A field that has left the description stays, with the values of older rows.
void follow_field(fields& siblings, const field& wanted, const std::string& prefix,
                  std::vector<std::string>& retyped) {
  const auto index = index_of(siblings, wanted.name);
  if (!index || (prefix.empty() && is_reserved_name(wanted.name))) {
    if (is_free_name(siblings, wanted.name, prefix.empty())) add_field(siblings, wanted, prefix.empty());
    return;
  }
  auto& current = siblings[*index];
  if (current.is_nested() && current.kind == wanted.kind) {
    for (const auto& part : wanted.parts)
      follow_field(current.parts, part, prefix + current.name + '.', retyped);
  } else if (!can_promote(wanted, current)) {
    change_type(current, wanted, prefix + current.name, retyped);
  }
}

bool is_inferred(const topic_types& types, const std::string& name) {
  if (!types.description) return true;
  const auto* described = types.description->find(name);
  if (described == nullptr) return types.description->is_open;
  const bool is_computed = types.computed.contains(name);
  if (described->type.kind == types::data_kind::decimal) return is_computed && !described->type.scale;
  return described->type.kind == types::data_kind::json && (is_computed || !types.is_json_exact);
}

// A query's sum or average, whose scale its description leaves open.
bool is_computed_decimal(const topic_types& types, const std::string& name) {
  const auto* described = types.description && !types.is_json_exact && !types.computed.contains(name)
                              ? types.description->find(name)
                              : nullptr;
  return described != nullptr && described->type.kind == types::data_kind::decimal && !described->type.scale;
}

// A column that is a decimal or a double already keeps its type.
void follow_computed_decimal(schema_draft& draft, const std::string& name) {
  const auto index = index_of(draft.columns, name);
  const auto kind = index ? draft.columns[*index].kind : type_kind::string;
  if (kind != type_kind::decimal && kind != type_kind::float64)
    follow_field(draft.columns, {name, type_kind::decimal, 0, precision_max, inferred_scale}, "",
                 draft.retyped);
}

// -- from values ---

size_t count_fields(const fields& all) {
  auto count = all.size();
  for (const auto& each : all)
    count += count_fields(each.parts);
  return count;
}

bool holds(const field& of, const json_value& value) {
  cell unused;
  return read_scalar(of, value, unused) != fit::none;
}

// An instant would lose another offset.
bool is_in_utc(std::string_view time) {
  return time.ends_with('Z') || time.ends_with("+00:00") || time.ends_with("+00");
}

json_values of_kind(const json_values& values, json_kind kind) {
  json_values out;
  std::ranges::copy_if(values, std::back_inserter(out),
                       [kind](const auto* each) { return each->is == kind; });
  return out;
}

json_values elements_of(const json_values& values) {
  json_values out;
  for (const auto* array : of_kind(values, json_kind::array))
    for (const auto& element : array->children)
      if (element.is != json_kind::null) out.push_back(&element);
  return out;
}

// In the order of their first appearance, and without nulls.
std::vector<json_values> members_of(const json_values& values) {
  std::vector<json_values> out;
  std::map<std::string_view, size_t> places;
  for (const auto* object : of_kind(values, json_kind::object))
    for (const auto& member : object->children) {
      const auto [place, is_new] = places.try_emplace(member.name, out.size());
      if (is_new) out.emplace_back();
      if (member.is != json_kind::null) out[place->second].push_back(&member);
    }
  std::erase_if(out, [](const auto& each) { return each.empty(); });
  return out;
}

// A decimal keeps 121.50 exact, and a double takes what has too many digits for it.
field wider_number(field type, const json_values& values) {
  const std::array steps{field{type.name, type_kind::int64},
                         field{type.name, type_kind::decimal, 0, precision_max, inferred_scale},
                         field{type.name, type_kind::float64}};
  for (const auto* value : of_kind(values, json_kind::number)) {
    if (holds(type, *value)) continue;
    const auto takes = [&](const field& step) {
      const bool is_integer = type.kind == type_kind::int32 || type.kind == type_kind::int64;
      const bool keeps_digits = type.kind == type_kind::decimal && step.kind == type_kind::decimal
                                && type.scale <= step.scale
                                && type.precision - type.scale <= step.precision - step.scale;
      return (is_integer || keeps_digits || step.kind == type_kind::float64) && holds(step, *value);
    };
    if (const auto* step = std::ranges::find_if(steps, takes); step != steps.end()) type = *step;
  }
  return type;
}

class inference {
public:
  inference(schema_draft& draft, bool may_retype)
      : retyped_(draft.retyped), may_retype_(may_retype), field_count_(count_fields(draft.columns)) {}

  // `values` are those of one member.
  void follow(fields& siblings, const json_values& values, const std::string& prefix, size_t depth) {
    const auto& name = values.front()->name;
    if (depth == 0 && is_reserved_name(name)) return;
    if (const auto index = index_of(siblings, name))
      return widen(siblings[*index], values, prefix + name, depth);
    if (field_count_ >= inferred_fields_max || (depth > 0 && siblings.size() >= struct_fields_max)
        || !is_free_name(siblings, name, depth == 0))
      return;
    if (auto added = infer(name, values, depth)) {
      add_field(siblings, std::move(*added), depth == 0);
      ++field_count_;
    }
  }

  void follow_decimal(field& current, const json_values& values) {
    const field wanted{current.name, type_kind::decimal, 0, precision_max, quotient_scale};
    const auto needs_scale = [&](const auto* each) { return !holds(current, *each) && holds(wanted, *each); };
    if (current.kind == type_kind::decimal && std::ranges::any_of(values, needs_scale))
      retype(current, wanted, wanted.name);
  }

private:
  void retype(field& current, const field& wanted, const std::string& path) {
    auto unchanged = current;
    change_type(may_retype_ || can_promote(current, wanted) ? current : unchanged, wanted, path, retyped_);
  }

  void widen(field& current, const json_values& values, const std::string& path, size_t depth) {
    auto wanted = current;
    switch (current.kind) {
    case type_kind::record:
      for (const auto& member : members_of(values))
        follow(current.parts, member, path + '.', depth + 1);
      return;
    case type_kind::list:
      return widen(current.parts.front(), elements_of(values), path, depth + 1);
    case type_kind::int32:
    case type_kind::int64:
    case type_kind::float32:
    case type_kind::decimal:
      wanted = wider_number(current, values);
      break;
    default:
      return;
    }
    if (wanted != current) retype(current, wanted, path);
  }

  // By the kind of most values, so that an odd "n/a" or an empty cell does not make a column of numbers text.
  // None while the values show no type, as [] and {} do.
  std::optional<field> infer(const std::string& name, const json_values& values, size_t depth) {
    std::map<json_kind, size_t> counts;
    for (const auto* each : values)
      counts[each->is] += each->is == json_kind::string && each->text.empty() ? 0 : 1;
    if (counts.empty()) return std::nullopt;
    const auto kind =
        std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; })->first;
    auto typical = of_kind(values, kind);
    if (kind == json_kind::string && counts[kind] > 0)
      std::erase_if(typical, [](const auto* each) { return each->text.empty(); });
    const auto all_fit = [&typical](const field& type) {
      return std::ranges::all_of(typical, [&](const auto* each) {
        return holds(type, *each) && (type.kind != type_kind::instant || is_in_utc(each->text));
      });
    };
    if (kind == json_kind::boolean) return field{name, type_kind::boolean};
    if (kind == json_kind::string) {
      for (const auto time : {type_kind::date, type_kind::instant})
        if (all_fit({name, time})) return field{name, time};
      return field{name};
    }
    if (kind == json_kind::number) {
      const auto has_point = [](const auto* each) { return each->text.find('.') != std::string::npos; };
      const auto first = std::ranges::any_of(typical, has_point)
                             ? field{name, type_kind::decimal, 0, precision_max, inferred_scale}
                             : field{name, type_kind::int64};
      const auto type = wider_number(first, typical);
      return all_fit(type) ? type : field{name};
    }
    if (depth >= inferred_depth_max) return json_text(name);
    if (kind == json_kind::array) {
      const auto element = infer("element", elements_of(typical), depth + 1);
      if (!element) return std::nullopt;
      return element->is_json ? json_text(name)
                              : field{.name = name, .kind = type_kind::list, .parts = {*element}};
    }
    const auto members = members_of(typical);
    if (members.size() > struct_fields_max) return json_text(name);
    field out{name, type_kind::record};
    for (const auto& member : members)
      follow(out.parts, member, name + '.', depth + 1);
    return out.parts.empty() ? std::nullopt : std::optional{out};
  }

  std::vector<std::string>& retyped_;
  bool may_retype_;
  size_t field_count_;
};

} // namespace

void follow_description(schema_draft& draft, const topic_types& types) {
  if (!types.description) return;
  for (const auto& each : types.description->columns) {
    if (is_inferred(types, each.name)) continue;
    if (!is_computed_decimal(types, each.name))
      follow_field(draft.columns, described_field(each.name, each.type), "", draft.retyped);
    else
      follow_computed_decimal(draft, each.name);
  }
  drop_ambiguous_fields(draft.columns);
}

void follow_values(schema_draft& draft, const topic_types& types, const json_values& objects,
                   bool may_retype) {
  inference rules{draft, may_retype};
  for (const auto& member : members_of(objects)) {
    const auto& name = member.front()->name;
    if (is_inferred(types, name)) rules.follow(draft.columns, member, "", 0);
    if (const auto index = index_of(draft.columns, name); index && is_computed_decimal(types, name))
      rules.follow_decimal(draft.columns[*index], member);
  }
  drop_ambiguous_fields(draft.columns);
}

} // namespace pessoa::lake
