// Finds the wanted members of an ordinary JSON object with simdjson, which is too strict for some records and names no place of an
// error. So json_paths judges each text that this declines.
#pragma once

#include "services/sql/evaluator/json_paths.hpp"

namespace pessoa::sql {

// For one thread at a time. Several can read the same paths.
class quick_json {
public:
  quick_json();
  ~quick_json();

  // Appends the members in the order of their ends. False: it has declined the text, and has appended nothing.
  bool read(const json_paths::node& root, std::string_view text, found_members& out);

private:
  struct walk;
  std::unique_ptr<walk> walk_;
};

} // namespace pessoa::sql
