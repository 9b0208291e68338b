// The types that a run of a continuous query has taken from descriptions, and the plan that may follow that run.
//
// Keys, and the least and greatest values of a stream, are stored in a form that depends on their types. docs/reference/sql.md
#pragma once

#include "services/sql/planner/planner.hpp"

namespace pessoa::sql {

struct type_record {
  struct use {
    std::string form;                     // empty: that of a field without a description
    std::vector<std::string> labels = {}; // of an enum whose order counts
  };
  std::set<std::string> typed_topics = {};
  std::map<std::string, use> stored = {};    // by the text of the key or the aggregate
  std::map<std::string, use> columns = {};   // by topic and name
  std::optional<field_samples> samples = {}; // none: it has begun before release 0.7
  bool divides_integers = true;              // false: release 0.6 has written it; see find_changed_results()

  static type_record of(const plan& from);

  [[nodiscard]] std::string encode() const;
  // None for other text.
  static std::optional<type_record> decode(const std::string& text);

  // Workers can share their state only if this is equal. Empty if no description matters to it.
  [[nodiscard]] std::string digest_of_state() const;
};

struct earlier_run {
  std::optional<type_record> types; // none: it has computed without descriptions
  bool had_other_statement = false;
  std::function<bool()> has_committed; // asked only if the types have changed
  std::string reset_commands;
  std::vector<std::string> definitions = {}; // of its state; each has that of a plan in it
  bool accepts_changed_types = false;        // of columns that the state does not store
};

// A description that has appeared since is left out, with a warning, if the query cannot go on with it.
// Errors: those of make_plan(); invalid_config if the stored state has other types, or if the results of
// an earlier release would change.
client::result<std::shared_ptr<const plan>> make_plan_after(earlier_run earlier, const statement& parsed,
                                                            plan_options options);

} // namespace pessoa::sql
