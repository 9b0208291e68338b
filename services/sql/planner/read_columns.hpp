// Finds the columns that a continuous query reads, and that have left their topic's description since its last start.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// For plan::alternatives.
std::map<std::string, std::set<std::string>> find_alternatives(const std::vector<const syntax*>& clauses);

struct read_columns {
  // Those that are described, or were. Each is a topic, a space, and a column as a statement spells it.
  std::set<std::string> to_record;
  // By source, as a statement spells them. A column is not lost if coalesce has a newly described one beside it.
  std::map<size_t, std::set<std::string>> lost;
  // Topics that have no description any more, or an open one that lacks such a column.
  std::set<std::string> uncertain_topics;
};

// `recorded` is an earlier `to_record`.
read_columns compare_read_columns(const plan& of, const std::set<std::string>& recorded);

} // namespace pessoa::sql
