// Finds the members that a query needs in one pass over a JSON text. The only user of RapidJSON in this folder.
#pragma once

#include "sql/parser/syntax.hpp"
#include "sql/values/value.hpp"

namespace pessoa::sql {

class json_paths {
public:
  // An empty path is the whole text.
  void add(const member_path& path, size_t slot);
  [[nodiscard]] bool empty() const { return root_.children.empty() && !root_.slot; }

  // Sets the slots of the members that the text has, and marks them in `found`. Of two members with one name the last
  // counts. Throws data_error, which calls the text `subject`, unless it is an object, or an array where only elements
  // are wanted.
  void extract(std::string_view text, const char* subject, values& out, std::vector<bool>& found);

  struct node {
    path_step step;
    std::optional<size_t> slot = {};
    std::vector<node> children = {};
  };

private:
  node root_;
  std::string buffer_;
};

using named_values = std::vector<std::pair<std::string, value>>;

// In their order. Throws data_error.
named_values members_of(const std::string& object);

} // namespace pessoa::sql
