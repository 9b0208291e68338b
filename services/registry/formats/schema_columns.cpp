#include "services/registry/formats/schema_columns.hpp"

#include <algorithm>

namespace pessoa::registry {

std::optional<sql::record_description> describe_columns(const parsed_schema& schema) {
  if (schema.format() == schema_format::avro) return describe_avro_columns(schema);
  return schema.format() == schema_format::protobuf ? describe_protobuf_columns(schema)
                                                    : describe_json_schema_columns(schema);
}

bool column_budget::take(size_t parts, size_t name_bytes) {
  const auto bytes = parts * part_bytes + name_bytes;
  const bool fits = bytes <= bytes_left_;
  bytes_left_ = fits ? bytes_left_ - bytes : 0;
  return fits;
}

bool column_budget::enter(const void* type, size_t parts, size_t name_bytes) {
  if (open_.size() >= depth_max || std::ranges::count(open_, type) > 0 || !take(parts, name_bytes))
    return false;
  open_.push_back(type);
  return true;
}

sql::record_description merge_alternatives(const std::vector<sql::record_description>& alternatives) {
  struct occurrences {
    size_t position = 0, count = 0, open_count = 0;
  };
  sql::record_description out;
  std::map<std::string_view, occurrences> seen;
  for (const auto& each : alternatives)
    for (const auto& column : each.columns) {
      const auto [at, is_new] = seen.try_emplace(column.name, occurrences{out.columns.size()});
      ++at->second.count;
      at->second.open_count += each.is_open ? 1 : 0;
      auto& merged = is_new ? out.columns.emplace_back(column) : out.columns[at->second.position];
      if (merged.type != column.type) merged.type = {};
      if (merged.default_json != column.default_json) merged.default_json.reset();
      merged.is_nullable = merged.is_nullable || column.is_nullable;
    }
  const auto open_count =
      static_cast<size_t>(std::ranges::count(alternatives, true, &sql::record_description::is_open));
  out.is_open = open_count > 0;
  for (const auto& [name, where] : seen) {
    if (where.count == alternatives.size()) continue;
    auto& merged = out.columns[where.position];
    // A record without the member need not be an older one, so no default applies.
    merged.is_nullable = true;
    merged.default_json.reset();
    if (where.open_count < open_count) merged.type = {};
  }
  return out;
}

sql::data_type collection_type(sql::data_kind kind, sql::described_column elements) {
  sql::data_type out{kind};
  out.parts.push_back(std::move(elements));
  return out;
}

} // namespace pessoa::registry
