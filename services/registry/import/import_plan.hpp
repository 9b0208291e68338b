// Decides how the store takes over another registry's schemas, without I/O.
#pragma once

#include "services/registry/import/foreign_topic.hpp"
#include "services/registry/store/rules.hpp"

namespace pessoa::registry {

inline constexpr size_t import_change_bytes_max = size_t{4} << 20U;

// The other registry, in the store's terms.
struct import_source {
  explicit import_source(const foreign_topic& folded);

  const foreign_topic& topic;
  store_state state;
  std::vector<std::string> obstacles; // no store can take it
  std::vector<std::string> losses;    // its parts that no store has a place for
  std::vector<std::string> warnings;
  uint32_t source_cluster = 0; // see put_schema
};

struct import_plan {
  std::vector<std::string> obstacles; // if there is one, nothing may be written
  std::vector<std::string> warnings;
  // The store is sound after any number of them.
  std::vector<step> steps;
};

// Versions and levels that the source does not mention stay; for the others the source decides.
import_plan plan_import(const import_source& source, const store_view& store);

// As many of the first steps as fit into one change, and at least one.
std::vector<step> first_change(std::vector<step> steps);

} // namespace pessoa::registry
