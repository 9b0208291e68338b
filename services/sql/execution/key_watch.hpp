// Notices a key of groups for which no choice of groups agrees with =: "7.5" and "7.50" differ, and both equal 7.5.
#pragma once

#include "services/sql/values/value.hpp"

namespace pessoa::sql {

class key_watch {
public:
  // The warning, from the first such key on.
  std::optional<std::string> check(const value& key);

private:
  bool has_number_ = false;
  std::string padded_text_; // such as "7.50"
};

} // namespace pessoa::sql
