#include "services/lake/record_resolver.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <span>

namespace pessoa::lake {

namespace {

template <class Visit>
void visit_values(json_value& root, std::span<const std::string> path, const Visit& visit) {
  if (path.empty()) return visit(root);
  for (auto& child : root.children)
    if (path.front().empty() || child.name == path.front()) visit_values(child, path.subspan(1), visit);
}

// A part without a name is that of a list or a map. Null if there is none.
const field* find_counterpart(const fields& all, const types::described_column& of) {
  if (of.name.empty()) return all.empty() ? nullptr : &all.back();
  const auto index = index_of(all, of.name);
  return index ? &all[*index] : nullptr;
}

void collect_defaults(const std::vector<types::described_column>& described, const fields& columns,
                      const fields& before, field_path& path, field_defaults& into) {
  for (const auto& each : described) {
    const auto* column = find_counterpart(columns, each);
    if (column == nullptr) continue;
    const auto* earlier = find_counterpart(before, each);
    path.push_back(each.name);
    if (each.default_json && earlier == nullptr)
      if (auto value = pessoa::registry::parse_json_value(*each.default_json);
          value && value->is != json_kind::null)
        into.push_back({path, std::move(*value)});
    collect_defaults(each.type.parts, column->parts, earlier != nullptr ? earlier->parts : fields{}, path,
                     into);
    path.pop_back();
  }
}

} // namespace

field_defaults find_defaults(const topic_types& types, const fields& columns, const fields& before) {
  field_defaults out;
  field_path path;
  if (types.description) collect_defaults(types.description->columns, columns, before, path, out);
  return out;
}

void add_defaults(json_value& object, const field_defaults& defaults) {
  for (const auto& [path, value] : defaults)
    visit_values(object, std::span{path}.first(path.size() - 1), [&](json_value& parent) {
      if (parent.is == json_kind::object
          && !std::ranges::contains(parent.children, path.back(), &json_value::name))
        parent.children.emplace_back(value).name = path.back();
    });
}

void record_resolver::find_conversions(const types::data_type& written, const field& column, field_path& path,
                                       std::vector<conversion>& into) {
  if (written.kind == types::data_kind::text && column.kind == type_kind::binary)
    into.push_back({path, true});
  if (written.kind == types::data_kind::bytes && column.kind == type_kind::string && !column.is_json)
    into.push_back({path, false});
  for (const auto& part : written.parts)
    if (const auto* counterpart = find_counterpart(column.parts, part)) {
      path.push_back(part.name);
      find_conversions(part.type, *counterpart, path, into);
      path.pop_back();
    }
}

std::string record_resolver::resolve(json_value& object, const types::record_description& writer) {
  const auto [known, is_new] = conversions_.try_emplace(&writer);
  if (is_new)
    for (const auto& each : writer.columns)
      if (const auto* column = find_counterpart(columns_, each);
          column != nullptr && !computed_.contains(each.name)) {
        field_path path{each.name};
        find_conversions(each.type, *column, path, known->second);
      }
  std::string reason;
  for (const auto& [path, is_to_bytes] : known->second)
    visit_values(object, path, [&](json_value& value) {
      if (value.is != json_kind::string) return;
      auto converted = is_to_bytes ? to_base64(value.text) : parse_base64(value.text);
      if (converted && is_utf8(*converted))
        value.text = std::move(*converted);
      else
        reason = joined("its field ", pessoa::quoted(path.front()),
                        " has bytes that are not UTF-8, and the newest schema has text there");
    });
  add_defaults(object, defaults_);
  return reason;
}

} // namespace pessoa::lake
