// Checks records against a JSON Schema, with valijson.
//
// The library gets its constraints from our graph, so it need not know drafts or references. Types, numbers and patterns are
// plugged in: its own round to doubles, and match by backtracking.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/json_schema/schema_graph.hpp"

namespace pessoa::registry::json_schema {

// Any thread may use it.
class validator {
public:
  // The graph outlives it.
  explicit validator(const schema_graph& graph);
  validator(const validator&) = delete;
  validator& operator=(const validator&) = delete;
  ~validator();

  // Requires: JSON within nesting_max. Error: invalid_record, with the path.
  [[nodiscard]] result<void> check(std::string_view json, located_faults* located = nullptr) const;
  // See parsed_schema::unchecked_constraints(). With any, check() may err in both directions.
  [[nodiscard]] const std::vector<std::string>& unchecked() const;

private:
  class translation;
  std::unique_ptr<const translation> translation_;
};

} // namespace pessoa::registry::json_schema
