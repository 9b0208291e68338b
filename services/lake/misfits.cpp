#include "services/lake/misfits.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/lake/data_reader.hpp"
#include "services/lake/schema_json.hpp"

namespace pessoa::lake {

namespace {

constexpr size_t sampled_rows_max = 100;

} // namespace

std::string describe_misfit(const fields& columns, const std::string& rest) {
  const auto parsed = pessoa::registry::parse_json_value(rest);
  if (!parsed || parsed->children.empty()) return "its _rest is " + pessoa::quoted(rest);
  const auto& member = parsed->children.front();
  const auto index = is_reserved_name(member.name) ? std::nullopt : index_of(columns, member.name);
  if (!index)
    return joined(
        "the field ", pessoa::quoted(member.name),
        " can have no column, because its name is reserved or too like another's, or the table has too "
        "many; the setting select can rename it or leave it out");
  std::string value;
  append_json(value, member);
  return joined("the value ", pessoa::quoted(value), " of the field ", pessoa::quoted(member.name),
                " does not fit its column, which has the type ", type_name(columns[*index]));
}

result<staged_misfits> find_staged_misfits(const table& of, table_content& content,
                                           const row_layout& layout) {
  fields read;
  for (const auto* name : {partition_column, offset_column, rest_column})
    read.push_back(layout.columns()[*index_of(layout.columns(), name)]);
  staged_misfits out;
  for (const auto& [path, each] : content.files()) {
    const row_visitor note = [&](int64_t position, row& values) -> result<void> {
      const auto& rest = values.back();
      if (rest.is_null || each.is_dead(position)) return {};
      if (out.paths.empty())
        out.first = joined("partition ", static_cast<int64_t>(values[0].integer), ", offset ",
                           static_cast<int64_t>(values[1].integer), ": ",
                           describe_misfit(layout.columns(), rest.text));
      if (out.paths.empty() || out.paths.back() != path) out.paths.push_back(path);
      if (out.sample.size() >= sampled_rows_max) return {};
      if (auto parsed = pessoa::registry::parse_json_value(rest.text))
        out.sample.push_back(std::move(*parsed));
      return {};
    };
    if (each.is_staged) PESSOA_CHECK(read_rows(of, *each.file, read, note));
  }
  return out;
}

} // namespace pessoa::lake
