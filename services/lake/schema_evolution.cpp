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
constexpr int32_t small_quotient_scale = 28;

field json_text(const std::string& name) { return {.name = name, .is_json = true}; }

std::string type_for_people(const field& of) { return of.is_json ? "JSON text" : type_name(of); }

// Spark and Trino refuse two names that differ only in case.
bool is_free_name(const fields& siblings, const std::string& name, bool is_column) {
  return !name.empty() && !(is_column && is_reserved_name(name)) && !find_field(siblings, name);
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
  wanted.name = current.name;
  wanted.comment = current.comment;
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

// The type that holds the values of both, since older rows keep theirs; or else `wanted`.
field common_type(const field& current, field wanted, bool is_from_registry) {
  if (current.kind == type_kind::binary && wanted.kind == type_kind::string && !wanted.is_json
      && is_from_registry)
    return current;
  if (current.kind != type_kind::decimal || wanted.kind != type_kind::decimal) return wanted;
  const auto scale = std::max(current.scale, wanted.scale);
  const auto precision = scale + std::max(current.precision - current.scale, wanted.precision - wanted.scale);
  return precision <= precision_max ? field{wanted.name, type_kind::decimal, 0, precision, scale} : wanted;
}

// A field that has left the description stays, with the values of older rows.
void follow_field(fields& siblings, const field& wanted, const std::string& prefix, bool is_from_registry,
                  std::vector<std::string>& retyped) {
  const auto index = find_field(siblings, wanted.name);
  if (!index || (prefix.empty() && is_reserved_name(wanted.name))) {
    if (is_free_name(siblings, wanted.name, prefix.empty())) add_field(siblings, wanted, prefix.empty());
    return;
  }
  auto& current = siblings[*index];
  if (current.is_nested() && current.kind == wanted.kind) {
    for (const auto& part : wanted.parts)
      follow_field(current.parts, part, prefix + current.name + '.', is_from_registry, retyped);
  } else if (const auto common = common_type(current, wanted, is_from_registry);
             !can_promote(common, current)) {
    change_type(current, common, prefix + current.name, retyped);
  }
}

// Of this name, or else the first of this name in another case. Null if there is none.
const types::described_column* find_described(const topic_types& types, const std::string& name) {
  if (!types.description) return nullptr;
  if (const auto* exact = types.description->find(name)) return exact;
  const auto& all = types.description->columns;
  const auto found =
      std::ranges::find(all, lower_case(name), [](const auto& each) { return lower_case(each.name); });
  return found == all.end() ? nullptr : &*found;
}

bool is_inferred(const topic_types& types, const std::string& name) {
  const auto* described = find_described(types, name);
  if (described == nullptr) return true;
  const bool is_computed = types.computed.contains(name);
  if (described->type.kind == types::data_kind::decimal)
    return (is_computed || types.is_from_registry) && !described->type.scale;
  return described->type.kind == types::data_kind::json && (is_computed || !types.is_json_exact);
}

// A query's sum or average, whose scale its description leaves open.
bool is_computed_decimal(const topic_types& types, const std::string& name) {
  const auto* described = types.description && !types.is_json_exact && !types.computed.contains(name)
                              ? types.description->find(name)
                              : nullptr;
  return described != nullptr && described->type.kind == types::data_kind::decimal && !described->type.scale;
}

// A column that is a decimal, a double or text already keeps its type.
void follow_computed_decimal(schema_draft& draft, const std::string& name) {
  const auto index = find_field(draft.columns, name);
  const auto kind = index ? draft.columns[*index].kind : type_kind::int64;
  if (kind != type_kind::decimal && kind != type_kind::float64 && kind != type_kind::string)
    follow_field(draft.columns, {name, type_kind::decimal, 0, precision_max, inferred_scale}, "", false,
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

bool holds_all(const field& of, const json_values& values) {
  return std::ranges::all_of(values, [&of](const auto* each) { return holds_exactly(of, *each); });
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
  inference(schema_draft& draft, inference_rules rules)
      : retyped_(draft.retyped), rules_(rules), field_count_(count_fields(draft.columns)) {}

  // `values` are those of one member.
  void follow(fields& siblings, const json_values& values, const std::string& prefix, size_t depth) {
    const auto& name = values.front()->name;
    if (depth == 0 && is_reserved_name(name)) return;
    if (const auto index = find_field(siblings, name))
      return widen(siblings[*index], values, prefix + name, depth);
    if (field_count_ >= inferred_fields_max || (depth > 0 && siblings.size() >= struct_fields_max)
        || !is_free_name(siblings, name, depth == 0))
      return;
    auto added = infer(name, values, depth);
    if (!added && !rules_.keeps_misfits) added = json_text(name);
    if (added) {
      add_field(siblings, std::move(*added), depth == 0);
      ++field_count_;
    }
  }

  void follow_decimal(field& current, const json_values& values) {
    for (const auto scale : {quotient_scale, small_quotient_scale}) {
      const field wanted{current.name, type_kind::decimal, 0, precision_max, scale};
      const auto needs_scale = [&](const auto* each) {
        return scale == quotient_scale
                   ? !holds(current, *each) && holds(wanted, *each)
                   : !rules_.keeps_misfits && !holds_exactly(current, *each) && holds_exactly(wanted, *each);
      };
      if (current.kind == type_kind::decimal && current.scale < scale
          && std::ranges::any_of(values, needs_scale))
        retype(current, wanted, wanted.name);
    }
  }

  // Makes text of the innermost fields that cannot hold these values. An element cannot be JSON text, so its list then is.
  void fall_back_to_text(field& current, const json_values& values, const std::string& path,
                         bool is_element) {
    if (holds_all(current, values)) return;
    if (current.kind == type_kind::list)
      fall_back_to_text(current.parts.front(), elements_of(values), path, true);
    if (current.kind == type_kind::record)
      for (const auto& member : members_of(values))
        if (const auto index = find_field(current.parts, member.front()->name))
          fall_back_to_text(current.parts[*index], member, path + '.' + member.front()->name, false);
    if (holds_all(current, values)) return;
    const bool is_nested = current.is_nested() || !holds_all(field{}, values);
    if (!is_nested || !is_element)
      retype(current, is_nested ? json_text(current.name) : field{current.name}, path);
  }

private:
  void retype(field& current, const field& wanted, const std::string& path) {
    auto unchanged = current;
    change_type(rules_.may_retype || can_promote(current, wanted) ? current : unchanged, wanted, path,
                retyped_);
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

  // By the kind of most values that are not empty. None while the values show no type, as [] and {} do.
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
      return std::ranges::all_of(typical, [&](const auto* each) { return holds(type, *each); });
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
  inference_rules rules_;
  size_t field_count_;
};

} // namespace

void follow_description(schema_draft& draft, const topic_types& types) {
  if (!types.description) return;
  for (const auto& each : types.description->columns) {
    // Of two names that differ only in case, one has the column.
    const auto index = find_field(draft.columns, each.name);
    if (is_inferred(types, each.name)
        || (index && find_described(types, draft.columns[*index].name) != &each))
      continue;
    if (!is_computed_decimal(types, each.name))
      follow_field(draft.columns, described_field(each.name, each.type), "", types.is_from_registry,
                   draft.retyped);
    else
      follow_computed_decimal(draft, each.name);
  }
  drop_ambiguous_fields(draft.columns);
}

void follow_values(schema_draft& draft, const topic_types& types, const json_values& objects,
                   inference_rules rules) {
  inference of_values{draft, rules};
  const auto members = members_of(objects);
  for (const auto& member : members) {
    const auto& name = member.front()->name;
    if (is_inferred(types, name)) of_values.follow(draft.columns, member, "", 0);
    if (const auto index = find_field(draft.columns, name); index && is_computed_decimal(types, name))
      of_values.follow_decimal(draft.columns[*index], member);
  }
  drop_ambiguous_fields(draft.columns);
  if (rules.keeps_misfits) return;
  for (const auto& member : members) {
    const auto& name = member.front()->name;
    const auto index = is_reserved_name(name) ? std::nullopt : find_field(draft.columns, name);
    if (index && (is_inferred(types, name) || is_computed_decimal(types, name)))
      of_values.fall_back_to_text(draft.columns[*index], member, name, false);
  }
}

} // namespace pessoa::lake
