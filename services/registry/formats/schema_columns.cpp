#include "services/registry/formats/schema_columns.hpp"

#include <algorithm>

namespace pessoa::registry {

std::optional<types::record_description> describe_columns(const parsed_schema& schema,
                                                          const std::vector<schema_ptr>& versions) {
  if (schema.format() == schema_format::avro) return describe_avro_columns(schema);
  return schema.format() == schema_format::protobuf ? describe_protobuf_columns(schema, versions)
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

types::data_type collection_type(types::data_kind kind, types::described_column elements) {
  types::data_type out{kind};
  out.parts.push_back(std::move(elements));
  return out;
}

} // namespace pessoa::registry
