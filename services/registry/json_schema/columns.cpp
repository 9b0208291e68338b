#include "services/registry/json_schema/columns.hpp"

#include "services/registry/formats/schema_columns.hpp"

#include <algorithm>

namespace pessoa::registry::json_schema {

namespace {

using types::data_kind;
using schema_list = std::vector<const node*>; // a value fits all of them

// The demands on a value of some types. Leaving one out makes a description vaguer, but not wrong.
struct demands {
  std::vector<const constraints*> rules;
  std::vector<schema_list> choices; // it fits one schema of each; empty if the budget has left them out
};

types::data_type describe_string(const demands& all) {
  const auto has = [&all](const char* keyword, std::string_view json) {
    return std::ranges::any_of(all.rules, [&](const constraints* each) {
      const auto found = each->other_values.find(keyword);
      return found != each->other_values.end() && found->second == json;
    });
  };
  if (has("format", R"("date-time")")) return {.kind = data_kind::timestamp, .has_zone = true};
  if (has("format", R"("date")")) return {data_kind::date};
  if (has("format", R"("uuid")")) return {data_kind::uuid};
  // With an offset, and in the form of ISO 8601.
  if (has("format", R"("time")")) return {.kind = data_kind::other, .name = "time"};
  if (has("format", R"("duration")")) return {.kind = data_kind::other, .name = "duration"};
  if (has("contentEncoding", R"("base64")")) return {data_kind::bytes};
  return {all.choices.empty() ? data_kind::text : data_kind::json};
}

class json_schema_describer {
public:
  std::optional<types::record_description> run(const node& root) {
    if ((root.types & object_type) == 0) return std::nullopt;
    budget_.enter(root.meaning, 0, 0);
    auto out = object(gather({&root}, object_type));
    return out.columns.empty() ? std::nullopt : std::optional{std::move(out)};
  }

private:
  demands gather(schema_list open, type_set types) {
    demands out;
    for (std::set<const node*> seen; !open.empty();) {
      const auto* next = open.back()->meaning;
      open.pop_back();
      if (!seen.insert(next).second) continue;
      if (next->own) out.rules.push_back(next->own.get());
      if (next->parts.empty()) continue;
      if (!budget_.take(next->parts.size(), 0)) {
        out.choices.emplace_back();
        continue;
      }
      auto parts = next->parts;
      if (next->is != node::kind::all_of)
        std::erase_if(parts, [types](const node* part) { return (part->types & types) == 0; });
      if (next->is == node::kind::all_of || parts.size() == 1)
        open.insert(open.end(), parts.begin(), parts.end());
      else
        out.choices.push_back(std::move(parts));
    }
    return out;
  }

  types::described_column column(const schema_list& schemas) {
    auto types = all_types;
    for (const auto* each : schemas)
      types &= each->types;
    return {"", value_type(schemas, types & ~null_type), (types & null_type) != 0};
  }

  types::data_type value_type(const schema_list& schemas, type_set types) {
    if (types == boolean_type) return {data_kind::boolean};
    if (types == integer_type) return {data_kind::integer};
    if (types == number_type || types == fraction_type) return {data_kind::decimal};
    if (types == string_type) return describe_string(gather(schemas, types));
    if ((types != array_type && types != object_type) || !budget_.enter(schemas.front()->meaning, 1, 0))
      return {};
    const auto all = gather(schemas, types);
    auto out = types == array_type ? list_type(all) : object_or_map_type(all);
    budget_.leave();
    return out;
  }

  types::data_type list_type(const demands& all) {
    schema_list elements;
    for (const auto* each : all.rules)
      if (each->first_items.empty() && each->further_items != nullptr)
        elements.push_back(each->further_items);
    return collection_type(data_kind::list, column(elements));
  }

  types::data_type object_or_map_type(const demands& all) {
    if (!fits_budget(all)) return {};
    if (auto described = object(all); !described.columns.empty())
      return {.kind = data_kind::record, .parts = std::move(described.columns)};
    schema_list elements;
    for (const auto* each : all.rules)
      if (each->pattern_properties.empty() && each->additional_properties != nullptr)
        elements.push_back(each->additional_properties);
    return collection_type(data_kind::map, column(elements));
  }

  bool fits_budget(const demands& all) {
    for (const auto* each : all.rules) {
      if (!budget_.take(each->properties.size() + each->required.size(), 0)) return false;
      for (const auto& property : each->properties)
        if (!budget_.take(0, property.first.size())) return false;
    }
    return true;
  }

  types::record_description object(const demands& all) {
    types::record_description out{.is_open = true};
    std::map<std::string_view, schema_list> properties;
    std::set<std::string_view> required;
    for (const auto* each : all.rules) {
      for (const auto& [name, schema] : each->properties)
        properties[name].push_back(schema);
      required.insert(each->required.begin(), each->required.end());
      const auto* others = each->additional_properties;
      if (others != nullptr && others->types == 0 && each->pattern_properties.empty()) out.is_open = false;
    }
    for (const auto& [name, schemas] : properties) {
      // The JSON of a description cannot have such a name.
      if (name.find('\0') != std::string_view::npos) {
        out.is_open = true;
        continue;
      }
      auto& added = out.columns.emplace_back(column(schemas));
      added.name = name;
      // A version may begin to require a property that has a default, so older records can lack it.
      added.is_nullable =
          added.is_nullable || !required.contains(name) || std::ranges::any_of(schemas, &node::has_default);
    }
    std::set<std::string> chosen;
    for (const auto& choice : all.choices) {
      auto merged = alternatives(choice);
      out.is_open = out.is_open && merged.is_open;
      for (auto& each : merged.columns)
        if (!properties.contains(each.name) && chosen.insert(each.name).second)
          out.columns.push_back(std::move(each));
    }
    return out;
  }

  types::record_description alternatives(const schema_list& choice) {
    std::vector<types::record_description> described;
    for (const auto* part : choice) {
      if (!budget_.enter(part->meaning, 1, 0)) return {.is_open = true};
      const auto all = gather({part}, object_type);
      described.push_back(fits_budget(all) ? object(all) : types::record_description{.is_open = true});
      budget_.leave();
    }
    return described.empty() ? types::record_description{.is_open = true}
                             : types::merge_alternatives(described);
  }

  column_budget budget_;
};

} // namespace

std::optional<types::record_description> columns_of(const node& root) {
  return json_schema_describer{}.run(root);
}

} // namespace pessoa::registry::json_schema
