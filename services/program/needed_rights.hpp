// The rights that a worker needs on a secured cluster, and their text: one line each, such as "read topic orders".
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/result.hpp"

#include <set>

namespace pessoa::program {

struct needed_right {
  resource_kind kind = resource_kind::topic;
  std::string pattern; // a name in which * stands for any text
  access_operation operation = access_operation::read;

  friend auto operator<=>(const needed_right&, const needed_right&) = default;
};

class needed_rights {
public:
  // Error: invalid_argument.
  static result<needed_rights> parse(std::string_view text);

  void add_input(const std::string& topic);
  // A worker creates a missing output, and reads it to find lost or foreign records.
  void add_output(const std::string& topic);
  void add_own(resource_kind kind, const std::string& pattern);

  [[nodiscard]] const std::set<needed_right>& all() const { return rights_; }
  [[nodiscard]] std::string text() const;

private:
  std::set<needed_right> rights_;
};

} // namespace pessoa::program
