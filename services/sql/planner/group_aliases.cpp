#include "services/sql/planner/group_aliases.hpp"

#include "services/sql/planner/names.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

bool is_determined_by(const syntax& node, const std::set<std::string>& keys) {
  return keys.contains(to_text(node))
         || (!node.is_reference() && !node.query
             && std::ranges::all_of(node.arguments,
                                    [&keys](const syntax& each) { return is_determined_by(each, keys); }));
}

} // namespace

void resolve_group_aliases(query_syntax& of, bool is_continuous,
                           const std::function<std::vector<std::string>*(size_t source)>& hidden_members_of) {
  // The values of other sources need not be JSON objects.
  std::map<size_t, std::string> with_members;
  for_each_node(of, [&](const syntax& node) {
    if (is_value_member(node) && hidden_members_of(node.source) != nullptr)
      with_members[node.source] = node.qualifier;
  });
  std::set<std::string> plain_keys;
  std::vector<syntax> aliased;
  for (const auto& key : of.group_by)
    if (key.group_alias.empty())
      plain_keys.insert(to_text(key));
    else
      aliased.push_back(key);
  for (const auto& key : aliased)
    for (const auto& [source, qualifier] : with_members)
      if (is_continuous || is_window(key) || !is_determined_by(key, plain_keys))
        hidden_members_of(source)->push_back(key.group_alias);
      else
        of.group_by.push_back({.of = syntax::kind::column,
                               .position = key.position,
                               .path = {{key.group_alias}},
                               .source = source,
                               .qualifier = qualifier,
                               .is_guess = true});
}

} // namespace pessoa::sql
