// Warns where a constant meets codes such as "007". Such text is a key of its own, and equals no other spelling of its
// number. Only a comparison with a number, as in code = 7, converts it.
#pragma once

#include "services/sql/planner/plan.hpp"

#include <map>

namespace pessoa::sql {

class code_watch {
public:
  // `source` outlives it.
  explicit code_watch(const source_plan& source);

  void watch(const values& columns) {
    for (auto& member : members_)
      watch(member, columns[member.slot]);
  }
  std::vector<std::string> take_warnings(bool at_end);

private:
  // All maps have the normal spelling of a number as their key.
  using spellings = std::map<std::string, std::string, std::less<>>;
  struct watched_member {
    size_t slot = 0;
    spellings numbers = {};  // the constants without quotes, and the first text that has equalled each
    spellings codes = {};    // the constants such as '007' that no record has had
    std::string missed = {}; // the first JSON number that has the value of such a code
  };

  void watch(watched_member& member, const value& cell);

  const source_plan& source_;
  std::vector<watched_member> members_;
  std::vector<std::string> warnings_;
};

} // namespace pessoa::sql
