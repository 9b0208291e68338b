// If-Match and If-None-Match, as RFC 9110 has them in section 13.
#pragma once

#include "schema/base/result.hpp"
#include "tools/console/http/message.hpp"

#include <vector>

namespace pessoa::console {

struct tag_list {
  struct tag {
    std::string text; // with its quotes
    bool is_weak = false;
  };
  bool is_any = false; // *
  std::vector<tag> tags = {};
};

struct preconditions {
  std::optional<tag_list> match, none_match;

  // Error: invalid_argument.
  static result<preconditions> parse(const request& from);
  [[nodiscard]] static bool are_in(const request& from);

  // `current`: the resource's strong tag; none if it is absent.
  [[nodiscard]] bool passes_match(const std::optional<std::string>& current) const;
  [[nodiscard]] bool passes_none_match(const std::optional<std::string>& current) const;
};

} // namespace pessoa::console
