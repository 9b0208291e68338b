// Links the members whose values meet, in one key or in one test for equality. Either all of them match numbers by value, or
// none does; otherwise two equal strings could differ.
#pragma once

#include "services/sql/evaluator/expression.hpp"
#include "services/sql/values/comparison.hpp"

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

// A string of a matched member, with the normal spelling by which it matches.
inline value respell_match(std::string text, const std::shared_ptr<member_use>& use,
                           const types::time_zone& zone) {
  const auto number = root_of(use)->has_numbers.value_or(false) ? normal_number(text) : std::nullopt;
  auto normal = number ? std::string{*number} : normal_time(text, zone).value_or(text);
  return make_respelt(std::move(text), std::move(normal));
}

} // namespace pessoa::sql
