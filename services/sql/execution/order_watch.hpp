// Notices that a query orders dates or amounts in a local form, such as 9/9/2026 or $9.75, by their bytes.
//
// It looks at the members that the statement orders without a cast, in the records that settle their types.
#pragma once

#include "services/sql/planner/plan.hpp"
#include "services/types/form_survey.hpp"

#include <map>
#include <span>
#include <unordered_set>

namespace pessoa::sql {

class order_watch {
public:
  // `of` outlives it. Without `is_sample` it looks at nothing.
  order_watch(const plan& of, size_t source, bool is_sample);

  void add(const std::optional<std::string_view>& key, const values& columns);
  // A table's row is deleted, or is about to be replaced.
  void remove(std::string_view key);

  // With the watches of the sources that were read. Throws query_failure.
  static void check(std::span<const order_watch* const> watches);

private:
  struct watched_member {
    size_t slot = 0;
    types::form_survey survey = {};
    // Of a table: the hashes of the keys whose latest value has a local form.
    std::unordered_set<size_t> local_rows = {};
    // The first date of each shape, on which a conversion is tried before it is advised.
    std::map<std::string, std::string> samples = {};
  };

  [[nodiscard]] std::optional<types::local_form>
  find_misordered(const watched_member& member, std::span<const order_watch* const> watches) const;
  [[nodiscard]] std::string name_in_statement(const watched_member& member) const;
  [[nodiscard]] std::string describe_fault(const watched_member& member, const types::local_form& form) const;
  [[nodiscard]] std::string describe_remedy(const watched_member& member,
                                            const types::local_form& form) const;

  const plan& plan_;
  const source_plan& source_;
  bool follows_rows_;
  std::vector<watched_member> members_; // without those that have ordinary text
};

} // namespace pessoa::sql
