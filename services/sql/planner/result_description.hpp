// Describes the records that an INSERT writes: their columns, and which of those have the values of the record's key.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// The results of a query in terms of its sources. A computed column with an argument is the aggregate or the bound in that argument.
struct traced_results {
  struct result {
    syntax value;
    const expression* compiled;
    const types::record_description* star = nullptr; // of its members, if that is known
  };
  struct key_part {
    std::string name;
    syntax value;
    const window_plan* window = nullptr; // whose start it is
    syntax window_end = {};
  };

  std::vector<result> results = {};       // by column of the plan
  std::set<size_t> optional_sources = {}; // of outer joins
  std::vector<syntax> conditions = {};    // of inner joins
  // The key has these parts, or is that of this table's rows, or is unknown.
  std::optional<std::vector<key_part>> key_parts = {};
  std::optional<size_t> key_source = {};
};

types::record_description describe_results(const traced_results& traced, const plan& of);
// A query that only appends has no key. Requires: `of` is the complete plan of `resolved`, without a tree.
types::record_description describe_results(const statement& resolved, const plan& of);

} // namespace pessoa::sql
