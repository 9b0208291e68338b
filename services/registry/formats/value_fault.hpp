// Names and paths in messages. All are short, whatever the schema and the data hold.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::registry {

std::string shortened(std::string_view text);
// In JSON's quotes. Requires: UTF-8.
std::string in_quotes(std::string_view text);
// ".price", or ["unit price"] for a name that would be unclear in a path.
std::string member_step(std::string_view name);

// "; did you mean id?", or nothing if none of the names is similar.
std::string suggest_name(std::string_view given, const std::vector<std::string>& names);

// Why a value is bad. The path grows as the recursion returns, so good values do not pay for it.
class value_fault {
public:
  // These return false, for their callers to return.
  bool set(std::string reason, located_fault::kind is = {});
  bool in_member(std::string_view name);
  bool in_item(size_t index);

  [[nodiscard]] size_t depth() const { return depth_; }
  // "items[2].price: REASON"
  [[nodiscard]] error to_error(located_faults* faults = nullptr) const;

private:
  std::string path_, reason_;
  located_fault::kind is_ = {};
  size_t depth_ = 0;
};

} // namespace pessoa::registry
