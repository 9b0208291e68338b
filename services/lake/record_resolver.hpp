// Turns a value that was decoded by its writer's schema into one that means the same in the table's columns. Pure.
#pragma once

#include "services/lake/scalars.hpp"
#include "services/types/description.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::lake {

struct topic_types {
  std::optional<types::record_description> description;
  // Queries and loads call a column json if they do not know its type. Such a column is inferred.
  bool is_json_exact = false;
  // The columns that the sink's select computes. Those of json, or of numbers without a scale, are inferred.
  std::set<std::string> computed = {};
  // Its numbers without a scale are inferred too.
  bool is_from_registry = false;
};

// The names from a column down to a field. An empty one stands for all elements of a list or a map.
using field_path = std::vector<std::string>;

struct field_default {
  field_path path;
  json_value value; // not null
};
using field_defaults = std::vector<field_default>;

// Those of the description, as far as their fields are in `columns` and not in `before`.
[[nodiscard]] field_defaults find_defaults(const topic_types& types, const fields& columns,
                                           const fields& before = {});
void add_defaults(json_value& object, const field_defaults& defaults);

class record_resolver {
public:
  record_resolver() = default;
  record_resolver(const topic_types& types, fields columns)
      : columns_(std::move(columns)), computed_(types.computed), defaults_(find_defaults(types, columns_)) {}

  // Returns the reason why the columns cannot hold it; empty if they can. `writer` outlives this object.
  std::string resolve(json_value& object, const types::record_description& writer);

private:
  // Of the fields that are text on one side and bytes on the other.
  struct conversion {
    field_path path;
    bool is_to_bytes = false;
  };

  static void find_conversions(const types::data_type& written, const field& column, field_path& path,
                               std::vector<conversion>& into);

  fields columns_;
  std::set<std::string> computed_;
  field_defaults defaults_;
  std::map<const types::record_description*, std::vector<conversion>> conversions_; // by writer
};

} // namespace pessoa::lake
