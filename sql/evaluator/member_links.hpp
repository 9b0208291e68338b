// Links the members whose values meet, in one key or in one test for equality. Either all of them match numbers by value, or
// none does; otherwise two equal strings could differ.
#pragma once

#include "sql/evaluator/expression.hpp"

namespace pessoa::sql {

// Every member_use of an expression is one. It belongs to a member, or to a constant that stands in for members.
struct linked_use : member_use {
  std::shared_ptr<linked_use> parent; // null in the root, which speaks for all that are linked
  // -- of a root ---
  std::set<std::string> stand_ins; // the constants that are numbers, as in coalesce(price, '0.00')
  std::optional<bool> has_numbers; // a query that ends decides it once, before it matters
};

inline std::shared_ptr<linked_use> root_of(const std::shared_ptr<member_use>& use) {
  auto out = std::static_pointer_cast<linked_use>(use);
  while (out->parent)
    out = out->parent;
  return out;
}

// Notes that the values of both are matched with each other. For a key, both are the same.
inline void link_members(const expression& a, const expression& b) {
  std::shared_ptr<linked_use> first;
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
