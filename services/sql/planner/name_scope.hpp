// The sources of one FROM, and the columns that names mean there. Throws refusal.
#pragma once

#include "services/sql/planner/column_registry.hpp"
#include "services/types/description.hpp"

#include <map>

namespace pessoa::sql {

// A result of a query. A star stands for all members of an object, whose names only its description can tell.
struct result_item {
  std::string name; // of a star: the prefix for those of its names that are taken
  syntax value;
  bool is_star = false;
  const types::record_description* description = nullptr; // of a star
  bool is_synonym = false; // a second name for an earlier result, which * leaves out
};
using result_items = std::vector<result_item>;

std::string alias_of(const source_syntax& source);

class name_scope {
public:
  // `sources` are those that will be added. `outer` is the scope of the enclosing query. A plan tree gives its `registry`.
  explicit name_scope(const std::vector<source_syntax>& sources, const name_scope* outer = nullptr,
                      column_registry* registry = nullptr);

  // `index` is its place among the plan's sources. `description` outlives the scope, and may be null.
  void add_topic(const source_syntax& source, size_t index, const types::record_description* description);
  // A subquery, or unnest.
  void add_derived(const source_syntax& source, result_items columns);
  [[nodiscard]] size_t size() const { return sources_.size(); }

  // Returns the condition for the USING of `right`, which joins the sources in [first, middle) with the later ones.
  syntax merge_columns(const source_syntax& right, size_t first, size_t middle);

  // Gives each name in the expression its column. It does not look into subqueries.
  void resolve(syntax& node) const;
  // The resolved results for * or alias.*.
  [[nodiscard]] result_items expand(const syntax& star) const;
  // Whether a subquery or a description has that column.
  [[nodiscard]] bool knows(const std::string& name) const;
  // Whether that source of the plan is a topic of this FROM, and may have members that no description names.
  [[nodiscard]] bool may_have_members(size_t index) const;

  // The scope among this one and the enclosing ones that has `depth` levels. Null for 0.
  [[nodiscard]] const name_scope* at_depth(size_t depth) const;

private:
  struct source {
    enum class kind : uint8_t { topic, subquery, elements };
    kind of;
    std::string alias, written_alias;
    std::vector<std::string> full_name; // of a topic without an alias
    result_items columns;               // of a topic, only its star

    [[nodiscard]] bool knows(const std::string& name) const;
    [[nodiscard]] bool has_star() const;
    [[nodiscard]] bool is_undescribed() const;
  };
  // A name of USING needs no qualifier.
  struct merged_column {
    size_t first_source;
    syntax value; // unresolved
  };

  // A column of *: that of a source, or a merged one in the place of those that it merges.
  struct star_part {
    size_t source;
    std::optional<size_t> column;
    std::string merged_name = {};
  };

  void merge_in_star(const std::vector<std::string>& names, size_t first);
  [[nodiscard]] result_item item_of(const star_part& part, size_t position) const;
  void expect(const std::vector<source_syntax>& sources);
  void add(source added, size_t position);
  // Removes the qualifier from the node's path.
  const source* take_qualifier(syntax& node) const;
  // The object for an alias that stands for a whole row. None if the node is no such name.
  [[nodiscard]] std::optional<syntax> whole_row(const syntax& node) const;
  [[nodiscard]] bool claims(syntax node, bool by_name) const;
  [[nodiscard]] bool may_have_more() const;
  [[nodiscard]] const source& find_only_source(const syntax& node) const;
  [[nodiscard]] syntax column_in(const source& holder, const syntax& reference) const;
  [[nodiscard]] const result_item& find_star(const source& holder, const syntax& reference) const;
  [[nodiscard]] syntax column_among(size_t begin, size_t end, const std::string& name, size_t position) const;
  [[nodiscard]] std::string list_qualified(syntax node) const;
  [[noreturn]] void refuse_unqualified(const syntax& node) const;
  [[noreturn]] void refuse_unknown(const syntax& node) const;

  const name_scope* outer_;
  column_registry* registry_;
  size_t depth_;
  bool has_outer_join_ = false;
  std::vector<std::string> aliases_; // also of the sources that are still to come
  std::vector<std::string> topics_;  // each with a name of its own
  std::vector<source> sources_;
  std::multimap<std::string, merged_column> merged_;
  std::vector<star_part> star_parts_;
};

} // namespace pessoa::sql
