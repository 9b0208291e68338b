// The committed results of the query in table_model.hpp, as a reader has seen them, and the checks of each new one. Pure.
#pragma once

#include "simulations/workload/table_model.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace pessoa::sim {

class table_output {
public:
  struct violation {
    const char* check;
    std::string why;
  };

  // The next record of its key.
  [[nodiscard]] std::optional<violation> take(const std::string& key, std::optional<std::string_view> value);
  // The first one, in words.
  [[nodiscard]] std::optional<std::string> difference(const order_results& expected) const;
  // Whether any result has had this version of a row.
  [[nodiscard]] bool has_shown(int64_t amount) const { return shown_.contains(amount); }

private:
  order_results latest_;
  std::set<int64_t> shown_;
};

} // namespace pessoa::sim
