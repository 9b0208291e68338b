// Recognizes the topics in which stream applications and connectors keep their state. Pure.
#pragma once

#include "pessoa/cluster.hpp"

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::program {

struct state_owner {
  bool is_connector = false; // otherwise a stream application
  std::string name;
};

class state_topics {
public:
  // Requires: `all` outlives it.
  explicit state_topics(const std::vector<client::topic_info>& all);

  // A user may give any topic such a name, so the name alone does not decide. Dead letters are there for users to read.
  [[nodiscard]] std::optional<state_owner> owner_of(std::string_view topic) const;

private:
  std::set<std::string_view> compacted_;
};

} // namespace pessoa::program
