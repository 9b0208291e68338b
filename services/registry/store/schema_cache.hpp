// Parses the schemas of one store when they are needed, and finds equal ones. Any thread may use it.
#pragma once

#include "services/registry/store/store_state.hpp"

#include <mutex>

namespace pessoa::registry {

// A schema from a request, parsed, with the ids of its references.
struct candidate {
  schema_text source;
  schema_ptr parsed;
  std::string fingerprint = {}; // the same for equal schemas
};

// Refusals: invalid_schema (also for a reference to nothing), schema_too_large.
outcome<candidate> parse_candidate(const store_state& state, schema_text given, bool with_deleted = false);

class schema_cache {
public:
  // Refusals: schema_not_found, invalid_schema (it was imported, and we cannot parse it).
  outcome<schema_ptr> parsed(const store_state& state, int32_t id);
  bool is_equal(const store_state& state, int32_t id, const candidate& wanted);
  // Ascending. Only imports make more than one.
  std::vector<int32_t> ids_equal_to(const store_state& state, const candidate& wanted);

private:
  std::mutex parsed_mutex_, index_mutex_;
  std::map<int32_t, schema_ptr> parsed_;
  size_t parsed_text_bytes_ = 0;
  std::map<int32_t, std::string> fingerprints_; // empty: it cannot be parsed
};

} // namespace pessoa::registry
