// The rules of compatibility, for one pair of schemas: they are compatible if certain other pairs are.
#pragma once

#include "services/registry/json_schema/schema_graph.hpp"

namespace pessoa::registry::json_schema {

// "The reader takes all values of these types that the writer takes."
struct claim {
  const node *writer = nullptr, *reader = nullptr;
  type_set types = all_types;
  size_t position = 0; // of one of them in its combination; the other's part at this place is tried first

  static claim of(const node* writer, const node* reader, type_set types = all_types, size_t position = 0);
};

// It holds if one of its claims does.
struct condition {
  claim subject = {};
  // If either is set, the claims are those with one part in place of the subject's reader, or writer.
  bool by_reader_parts = false, by_writer_parts = false;
  // If set, it is given in place of the claim's reasons, with `name` for its "{}".
  std::string_view reason = {}, name = {};

  [[nodiscard]] size_t claim_count() const;
  [[nodiscard]] claim claim_at(size_t index) const;
};

struct analysis {
  std::vector<std::string> faults; // reasons against the claim that depend on no other claim
  std::vector<condition> conditions;
};

// Adds its work to `steps`, and leaves off once they exceed comparison_steps_max.
analysis analyze(const claim& asked, size_t& steps);

} // namespace pessoa::registry::json_schema
