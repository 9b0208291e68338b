#include "services/sql/planner/names.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/sql/evaluator/aggregate.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/described_fields.hpp"

#include <algorithm>
#include <charconv>
#include <map>

namespace pessoa::sql {

namespace {

using enum syntax::kind;

// Each reference to the select list copies an item of it.
constexpr size_t references_max = 100;

const std::string* bare_name(const syntax& node) {
  return node.of == column && node.path.size() == 1 ? &node.path.front().name : nullptr;
}

std::string alias_of(const source_syntax& source) {
  return source.alias.value_or(source.topic.substr(source.topic.rfind('.') + 1));
}

void name_results(statement& of, bool is_stored) {
  for (auto& item : of.select)
    if (!item.alias && item.value.of != star) item.alias = default_name(item.value);
  std::vector<std::string> taken;
  for (auto& item : of.select) {
    if (item.value.of == star) continue;
    const auto name = item.stored_as.value_or(*item.alias);
    item.stored_as = unique_name(name.empty() ? "?column?" : name, taken);
    if (is_stored && item.stored_as != name)
      throw refusal{item.value.position,
                    name.empty() ? "this result has no name" : "two results have the name " + describe(name),
                    "give it one with AS, as in amount * 2 AS doubled"};
    taken.push_back(*item.stored_as);
  }
}

// -- references to the select list ---

const syntax& item_at(const statement& of, const syntax& position) {
  size_t index = 0;
  const auto& digits = position.name;
  const auto* end = std::from_chars(digits.data(), digits.data() + digits.size(), index).ptr;
  if (position.of != number || end != digits.data() + digits.size() || index < 1 || index > of.select.size())
    throw refusal{position.position, "this constant is no position in the select list",
                  "name a column, without single quotes, or count the list's items from 1"};
  for (size_t i = 0; i < index; ++i)
    if (of.select[i].value.of == star)
      throw refusal{position.position, "the columns of * have no positions", "name the column"};
  return of.select[index - 1].value;
}

const syntax* item_named(const statement& of, const syntax& reference) {
  const syntax* found = nullptr;
  for (const auto& item : of.select) {
    if (bare_name(reference) == nullptr || item.alias != *bare_name(reference)) continue;
    if (found != nullptr && to_text(*found) != to_text(item.value))
      throw refusal{reference.position, "two results have the name " + describe(*item.alias),
                    "rename one with AS"};
    found = &item.value;
  }
  return found;
}

// The column inside `item` that `name` would mean as an input column, with its qualifier if it has one.
const syntax* input_named(const statement& of, const syntax& item, const std::string& name) {
  auto is_qualifier = [&of](const path_step& step) {
    return std::ranges::any_of(of.sources, [&step](const auto& each) {
      return lower_case(alias_of(each)) == lower_case(step.name);
    });
  };
  const syntax* found = nullptr;
  contains(item, [&](const syntax& node) {
    const auto& path = node.path;
    if (node.of == column && path.back().name == name
        && (path.size() == 1 || (path.size() == 2 && is_qualifier(path[0]))))
      found = &node;
    return found != nullptr;
  });
  return found;
}

// In GROUP BY, PostgreSQL prefers an input column to an alias. Members are not declared, so a name counts as one if the
// aliased item reads it, or could not be grouped by. It runs while only AS has given names.
void substitute_groups(statement& of) {
  for (auto& key : of.group_by)
    if (key.of == number || key.of == string) {
      key = item_at(of, key);
    } else if (const auto* item = item_named(of, key); item != nullptr && !contains(*item, is_aggregate)) {
      const auto* input = input_named(of, *item, *bare_name(key));
      auto alias = input != nullptr ? std::string{} : *bare_name(key);
      key = input != nullptr ? *input : *item;
      key.group_alias = std::move(alias);
    }
}

void substitute_order(statement& of) {
  for (auto& [key, descends, nulls_first] : of.order_by)
    if (key.of == number || key.of == string)
      key = item_at(of, key);
    else if (const auto* item = item_named(of, key))
      key = *item;
}

void mark_window_bounds(syntax& node) {
  if (const auto* name = bare_name(node);
      name != nullptr && (*name == "window_start" || *name == "window_end"))
    node = {window_bound, *name, {}, node.position};
  if (!is_aggregate(node) && !is_window(node)) std::ranges::for_each(node.arguments, mark_window_bounds);
}

void resolve_window_bounds(statement& of) {
  if (std::ranges::none_of(of.group_by, is_window)) return;
  for (auto& item : of.select)
    mark_window_bounds(item.value);
  for (auto& item : of.order_by)
    mark_window_bounds(item.value);
  if (of.having) mark_window_bounds(*of.having);
  for (auto& key : of.group_by)
    if (bare_name(key) != nullptr) mark_window_bounds(key);
  std::erase_if(of.group_by, [](const syntax& key) { return key.of == window_bound; });
}

// -- qualifiers ---

class qualifiers {
public:
  qualifiers(std::vector<source_syntax>& sources, const descriptions_by_topic& descriptions) {
    std::vector<std::string> topics;
    for (auto& each : sources) {
      auto& added = sources_.emplace_back();
      if (!each.alias) added.full_name = split_at(lower_case(each.topic), '.');
      if (const auto found = descriptions.find(each.topic); found != descriptions.end())
        added.description = found->second.get();
      each.alias = alias_of(each);
      added.alias = lower_case(*each.alias);
      if (std::ranges::count(sources_, added.alias, &source::alias) > 1)
        throw refusal{each.position, "two topics of the query go by the name " + describe(*each.alias),
                      "give each an alias, as in FROM orders a JOIN orders b"};
      topics.push_back(unique_name(each.topic, topics));
      if (sources.size() > 1) added.prefix = topics.back() + ".";
    }
    for (size_t i = 1, first = 0; i < sources.size(); ++i) {
      if (sources[i].follows_comma) first = i;
      if (!sources[i].using_names.empty()) sources[i].condition = merge_columns(sources[i], first, i);
    }
  }

  void resolve(syntax& node) const {
    for (auto& each : node.arguments)
      resolve(each);
    if (!node.reads_record()) return;
    if (sources_.empty())
      throw refusal{node.position, "the query has no FROM, so it has no columns",
                    "write SELECT name FROM customers"};
    const bool is_qualified = take_qualifier(node);
    if (!is_qualified && node.of == column && merged_.count(node.path.front().name) == 1) {
      auto alias = std::move(node.group_alias);
      node = column_among(merged_.find(node.path.front().name)->second, node.path, node.position);
      node.group_alias = std::move(alias);
      return resolve(node);
    }
    if ((!is_qualified && sources_.size() > 1 && !find_only_source(node))
        || (node.of != column && !node.path.empty()))
      throw refusal{node.position, to_text(node) + " does not begin with the alias of a topic",
                    "write " + list_qualified(node)};
    node.qualifier = sources_[node.source].prefix;
  }

  [[nodiscard]] syntax star_of(size_t source, size_t position) const {
    return {.of = star, .position = position, .path = {{sources_[source].alias}}};
  }

private:
  struct source {
    std::string alias;
    std::vector<std::string> full_name; // of a topic without an alias
    std::string prefix;
    const types::record_description* description = nullptr;
  };

  struct source_range {
    size_t begin, end;
  };

  // Members are not declared, so any of several sources may be the one that has it.
  [[nodiscard]] syntax column_among(source_range among, const member_path& path, size_t position) const {
    const bool has_several = among.end - among.begin > 1;
    syntax out{operation, "using", {}, position};
    for (auto i = among.begin; i < among.end; ++i) {
      auto& added = out.arguments.emplace_back(
          syntax{.of = column, .position = position, .path = path, .is_guess = has_several});
      added.path.insert(added.path.begin(), path_step{sources_[i].alias});
    }
    return has_several ? out : out.arguments.front();
  }

  // Returns the condition for USING. The join's left side begins at the source `first`.
  syntax merge_columns(const source_syntax& right, size_t first, size_t index) {
    syntax out{operation, "and", {}, right.position};
    for (const auto& name : right.using_names) {
      auto left = std::ranges::find_if(
          merged_, [&](const auto& each) { return each.first == name && each.second.begin == first; });
      if (left == merged_.end()) left = merged_.emplace(name, source_range{first, index});
      const member_path path{path_step{name}};
      out.arguments.push_back({operation,
                               "=",
                               {column_among(left->second, path, right.position),
                                column_among({index, index + 1}, path, right.position)},
                               right.position});
    }
    return out;
  }

  [[nodiscard]] std::string list_qualified(syntax node) const {
    if (node.of != column) node.path.clear();
    std::string out;
    for (const auto& each : sources_)
      out += (out.empty() ? "" : " or ") + to_sql({{each.alias}}) + "." + to_text(node);
    return out;
  }

  // False unless it is a member of a value, and all sources are described.
  bool find_only_source(syntax& node) const {
    static constexpr std::string_view record_parts[] = {"_key", "_value", "_time", "_partition", "_offset"};
    if (node.of != column || std::ranges::count(record_parts, node.path.front().name) > 0
        || std::ranges::count(sources_, nullptr, &source::description) > 0)
      return false;
    const auto& name = node.path.front().name;
    std::vector<size_t> holders;
    for (size_t i = 0; i < sources_.size(); ++i)
      if (sources_[i].description->find(name) != nullptr) holders.push_back(i);
    if (holders.empty()) refuse_unknown(node);
    std::string choices;
    for (const auto i : holders)
      choices += joined(choices.empty() ? "" : " or ", to_sql({{sources_[i].alias}}), ".", to_sql(node.path));
    if (holders.size() > 1)
      throw refusal{node.position, "several topics of the join have the column " + describe(name),
                    "write " + choices};
    node.source = holders.front();
    return true;
  }

  [[noreturn]] void refuse_unknown(const syntax& node) const {
    const auto& name = node.path.front().name;
    std::string meant;
    for (const auto& each : sources_)
      if (const auto* similar =
              meant.empty() ? find_similar_column(each.description->columns, name) : nullptr)
        meant = "; did you mean " + describe(similar->name) + "?";
    throw refusal{node.position,
                  "no topic of the join is described with the column " + describe(name) + meant,
                  "correct the name, in double quotes if it has capitals; or, for a member that is not "
                  "described, write "
                      + list_qualified(node)};
  }

  bool take_qualifier(syntax& node) const {
    auto& path = node.path;
    auto begins_with = [&](const std::vector<std::string>& names) {
      const bool leaves_name = node.of != column || (names.size() < path.size() && !path[names.size()].index);
      return !names.empty() && names.size() <= path.size() && leaves_name
             && std::equal(
                 names.begin(), names.end(), path.begin(),
                 [](const auto& name, const path_step& step) { return name == lower_case(step.name); });
    };
    for (const bool by_alias : {false, true})
      for (size_t i = 0; i < sources_.size(); ++i)
        if (const auto names = by_alias ? std::vector{sources_[i].alias} : sources_[i].full_name;
            begins_with(names)) {
          node.written_qualifier = path.front().name;
          path.erase(path.begin(), path.begin() + std::ssize(names));
          node.source = i;
          return true;
        }
    return false;
  }

  std::vector<source> sources_;
  std::multimap<std::string, source_range> merged_; // the names of USING, which need no qualifier
};

} // namespace

void resolve_names(statement& of, bool is_stored, const descriptions_by_topic& descriptions) {
  if (of.group_by.size() + of.order_by.size() > references_max)
    throw refusal{0, joined("GROUP BY and ORDER BY have more than ", references_max, " items"), "use fewer"};
  substitute_groups(of);
  name_results(of, is_stored);
  substitute_order(of);
  resolve_window_bounds(of);
  const qualifiers known{of.sources, descriptions};
  for (auto& item : std::exchange(of.select, {})) {
    item.alias = item.stored_as;
    if (item.value.of != star || !item.value.path.empty() || of.sources.size() < 2)
      of.select.push_back(std::move(item));
    else
      for (size_t i = 0; i < of.sources.size(); ++i)
        of.select.push_back({known.star_of(i, item.value.position)});
  }
  for_each_clause(of, [&known](syntax& clause) { known.resolve(clause); });
}

bool is_window(const syntax& node) {
  return node.of == call && (node.name == "tumble" || node.name == "hop" || node.name == "session");
}

bool is_merged_into(const syntax& member, const syntax& merged) {
  return merged.is_operation("using")
         && std::ranges::any_of(merged.arguments, [text = to_text(member)](const syntax& each) {
              return to_text(each) == text;
            });
}

std::string default_name(const syntax& node) {
  if (node.of == cast) return default_name(node.arguments.front());
  if (node.of == call || node.of == header) return node.name;
  std::string name;
  for (const auto& step : node.path)
    if (!step.index) name = step.name;
  return name;
}

std::string unique_name(const std::string& name, const std::vector<std::string>& taken) {
  auto out = name;
  for (size_t suffix = 2; std::ranges::count(taken, out) > 0; ++suffix)
    out = name + "_" + std::to_string(suffix);
  return out;
}

uint32_t sources_of(const syntax& node) {
  uint32_t out = node.reads_record() ? 1U << node.source : 0;
  for (const auto& each : node.arguments)
    out |= sources_of(each);
  return out;
}

} // namespace pessoa::sql
