// Numbers the leaves of a schema, for the levels by which Parquet stores nested values.
#pragma once

#include "services/lake/fields.hpp"

#include <vector>

namespace pessoa::lake {

// A field with its place among the primitive fields of a file, which Parquet stores one by one.
struct leaf_tree {
  const field* of = nullptr;
  size_t begin = 0, end = 0; // its leaves
  int16_t repetition = 0;    // the lists and maps around its parts, itself included
  std::vector<leaf_tree> parts = {};

  // The trees refer to `all`.
  static std::vector<leaf_tree> make(const fields& all, size_t first = 0, int16_t repetition = 0) {
    std::vector<leaf_tree> out;
    for (const auto& each : all) {
      const bool repeats = each.kind == type_kind::list || each.kind == type_kind::map;
      leaf_tree tree{&each, first, first + 1, static_cast<int16_t>(repetition + (repeats ? 1 : 0))};
      tree.parts = make(each.parts, first, tree.repetition);
      if (!tree.parts.empty()) tree.end = tree.parts.back().end;
      first = tree.end;
      out.push_back(std::move(tree));
    }
    return out;
  }
};

} // namespace pessoa::lake
