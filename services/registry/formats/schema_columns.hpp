// The columns of a schema, true of the JSON that its decode() prints. docs/reference/columns.md
#pragma once

#include "services/registry/formats/parsed_schema.hpp"
#include "services/types/alternatives.hpp"

namespace pessoa::registry {

// None if the records are no objects. A type within itself is described as JSON, and so is what exceeds a column_budget.
// A Protobuf field has no default if it has another name in one of the subject's `versions`: their records have its value.
std::optional<types::record_description> describe_columns(const parsed_schema& schema,
                                                          const std::vector<schema_ptr>& versions = {});

// -- for the formats ---

// Each requires its format.
std::optional<types::record_description> describe_avro_columns(const parsed_schema& schema);
std::optional<types::record_description> describe_protobuf_columns(const parsed_schema& schema,
                                                                   const std::vector<schema_ptr>& versions);
std::optional<types::record_description> describe_json_schema_columns(const parsed_schema& schema);

// A description spells a named type out at each use, so a small schema could have an exponential one.
class column_budget {
public:
  // Charges the nested type or the labels with so many parts and bytes of names. False if they do not fit.
  bool take(size_t parts, size_t name_bytes);
  // The same for a type that has others in it; also false if it is open already, or too deep. If true, call leave().
  bool enter(const void* type, size_t parts, size_t name_bytes);
  void leave() { open_.pop_back(); }

private:
  static constexpr size_t depth_max = 32, part_bytes = 64;

  size_t bytes_left_ = size_t{2} << 20U;
  std::vector<const void*> open_;
};

// A list or a map.
types::data_type collection_type(types::data_kind kind, types::described_column elements);

} // namespace pessoa::registry
