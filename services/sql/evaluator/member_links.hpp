// Links the members whose values meet, in one key or in one test for equality. Either all of them match numbers by value, or
// none does; otherwise two equal strings could differ.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

inline std::shared_ptr<member_use> root_of(std::shared_ptr<member_use> use) {
  while (use->parent)
    use = use->parent;
  return use;
}

// Notes that the values of both are matched with each other. For a key, both are the same.
inline void link_members(const expression& a, const expression& b) {
  std::shared_ptr<member_use> first;
  for (const auto* side : {&a, &b}) {
    side->note_matching();
    for (const auto& each : side->members) {
      const auto root = root_of(each);
      if (!first) first = root;
      if (root == first) continue;
      first->stand_ins.merge(root->stand_ins);
      root->parent = first;
    }
  }
}

inline void link_members(const expression& key) { link_members(key, key); }

} // namespace pessoa::sql
