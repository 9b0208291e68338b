#include "services/sql/planner/name_scope.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/described_fields.hpp"
#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// The statement has spelt these names itself, so they match in any case unless that is ambiguous.
const result_item* find_named(const result_items& columns, const std::string& name, size_t position = 0) {
  for (const bool is_exact : {true, false}) {
    const result_item* found = nullptr;
    for (const auto& each : columns) {
      if (each.is_star || (is_exact ? each.name != name : lower_case(each.name) != lower_case(name)))
        continue;
      if (found != nullptr && position != 0 && !are_same(found->value, each.value))
        throw refusal{position, "the subquery has two results with the name " + describe(name),
                      "rename one with AS"};
      found = &each;
    }
    if (found != nullptr) return found;
  }
  return nullptr;
}

bool describes(const result_item& item, const std::string& name) {
  return item.description != nullptr && item.description->find(name) != nullptr;
}

bool is_open(const result_item& item) {
  return item.is_star && (item.description == nullptr || item.description->is_open);
}

} // namespace

std::string alias_of(const source_syntax& source) {
  return source.alias.value_or(source.topic.substr(source.topic.rfind('.') + 1));
}

bool name_scope::source::knows(const std::string& name) const {
  return find_named(columns, name) != nullptr
         || std::ranges::any_of(columns, [&name](const result_item& each) { return describes(each, name); });
}

bool name_scope::source::has_star() const { return std::ranges::any_of(columns, &result_item::is_star); }

bool name_scope::source::is_undescribed() const {
  return std::ranges::any_of(columns, [](const auto& each) { return each.is_star && !each.description; });
}

name_scope::name_scope(const std::vector<source_syntax>& sources, const name_scope* outer,
                       column_registry* registry)
    : outer_(outer), registry_(registry), depth_(outer != nullptr ? outer->depth_ + 1 : 1) {
  expect(sources);
}

void name_scope::expect(const std::vector<source_syntax>& sources) {
  for (const auto& each : sources) {
    has_outer_join_ = has_outer_join_ || (each.join != join_kind::inner && each.join != join_kind::cross);
    if (each.nested)
      expect(*each.nested);
    else
      aliases_.push_back(lower_case(alias_of(each)));
  }
}

const name_scope* name_scope::at_depth(size_t depth) const {
  return depth_ <= depth ? this : outer_ != nullptr ? outer_->at_depth(depth) : nullptr;
}

void name_scope::add(source added, size_t position) {
  added.alias = lower_case(added.written_alias);
  if (std::ranges::contains(sources_, added.alias, &source::alias))
    throw refusal{position, "two topics of the query go by the name " + describe(added.written_alias),
                  "give each an alias, as in FROM orders a JOIN orders b"};
  for (size_t i = 0; i < added.columns.size(); ++i)
    if (!added.columns[i].is_synonym) star_parts_.push_back({sources_.size(), i});
  sources_.push_back(std::move(added));
}

void name_scope::add_topic(const source_syntax& topic, size_t index,
                           const types::record_description* description) {
  topics_.push_back(unique_name(topic.topic, topics_));
  const syntax star{.of = syntax::kind::star,
                    .source = index,
                    .qualifier = aliases_.size() > 1 ? topics_.back() + "." : ""};
  add({.of = source::kind::topic,
       .written_alias = alias_of(topic),
       .full_name = topic.alias ? std::vector<std::string>{} : split_at(lower_case(topic.topic), '.'),
       .columns = {{alias_of(topic) + ".", star, true, description}}},
      topic.position);
}

void name_scope::add_derived(const source_syntax& derived, result_items columns) {
  for (size_t i = 0; i < derived.column_names.size(); ++i) {
    if (i >= columns.size() || columns[i].is_star)
      throw refusal{derived.position, "the list of columns does not fit the results",
                    "name each result, in place of *, and give at most one name for each"};
    columns[i].name = derived.column_names[i];
  }
  add({.of = derived.unnested ? source::kind::elements : source::kind::subquery,
       .written_alias = alias_of(derived),
       .columns = std::move(columns)},
      derived.position);
}

// Members are not declared, so any of several sources may be the one that has it.
syntax name_scope::column_among(size_t begin, size_t end, const std::string& name, size_t position) const {
  syntax out{syntax::kind::operation, "using", {}, position};
  for (auto i = begin; i < end; ++i)
    if (sources_[i].has_star() || sources_[i].knows(name))
      out.arguments.push_back(
          {.of = syntax::kind::column, .position = position, .path = {{sources_[i].alias}, {name}}});
  if (out.arguments.empty())
    throw refusal{position, "one side of the join has no column " + describe(name),
                  "correct the name in USING"};
  if (out.arguments.size() == 1) return out.arguments.front();
  for (auto& each : out.arguments)
    each.is_guess = true;
  return out;
}

syntax name_scope::merge_columns(const source_syntax& right, size_t first, size_t middle) {
  const auto position = right.position;
  const auto merged_from = [this](const std::string& name, size_t first_source) {
    return std::ranges::find_if(merged_, [&](const auto& each) {
      return each.first == name && each.second.first_source == first_source;
    });
  };
  syntax out{syntax::kind::operation, "and", {}, position};
  for (const auto& name : right.using_names) {
    auto left = merged_from(name, first);
    if (left == merged_.end())
      left = merged_.emplace(name, merged_column{first, column_among(first, middle, name, position)});
    const auto nested = merged_from(name, middle);
    const auto own = nested != merged_.end() ? nested->second.value
                                             : column_among(middle, sources_.size(), name, position);
    if (nested != merged_.end()) merged_.erase(nested);
    auto& value = left->second.value;
    for_each_part(value, [position](syntax& part) { part.position = position; });
    out.arguments.push_back({syntax::kind::operation, "=", {value, own}, position});
    if (right.join == join_kind::right) value = own;
    if (right.join == join_kind::full) value = {syntax::kind::call, "coalesce", {value, own}, position};
  }
  merge_in_star(right.using_names, first);
  return out;
}

// As in PostgreSQL, they come first. The star of a topic cannot give up a member, so there both columns stay.
void name_scope::merge_in_star(const std::vector<std::string>& names, size_t first) {
  if (std::ranges::any_of(sources_ | std::views::drop(first), &source::has_star)) return;
  const auto begin =
      std::ranges::find_if(star_parts_, [first](const auto& each) { return each.source >= first; })
      - star_parts_.begin();
  for (const auto& name : names | std::views::reverse) {
    std::erase_if(star_parts_, [&](const star_part& each) {
      return each.source >= first
             && (each.column ? &sources_[each.source].columns[*each.column]
                                   == find_named(sources_[each.source].columns, name)
                             : each.merged_name == name);
    });
    star_parts_.insert(star_parts_.begin() + begin, {first, std::nullopt, name});
  }
}

result_item name_scope::item_of(const star_part& part, size_t position) const {
  if (part.column) {
    auto out = sources_[part.source].columns[*part.column];
    out.value.position = position;
    if (out.value.reads_record() && registry_ != nullptr) registry_->number(out.value);
    return out;
  }
  // A later join may have made it a part of its own right side.
  auto merged = std::ranges::find_if(merged_, [&part](const auto& each) {
    return each.first == part.merged_name && each.second.first_source == part.source;
  });
  if (merged == merged_.end()) merged = merged_.find(part.merged_name);
  result_item out{part.merged_name, merged->second.value};
  resolve(out.value);
  return out;
}

bool name_scope::knows(const std::string& name) const {
  return std::ranges::any_of(sources_, [&name](const source& each) { return each.knows(name); });
}

bool name_scope::may_have_members(size_t index) const {
  return std::ranges::any_of(sources_, [index](const source& each) {
    const auto* star = each.of == source::kind::topic ? &each.columns.front() : nullptr;
    return star != nullptr && star->value.source == index && is_open(*star);
  });
}

bool name_scope::may_have_more() const {
  return std::ranges::any_of(sources_,
                             [](const source& each) { return std::ranges::any_of(each.columns, is_open); });
}

// Whether a subquery's name belongs to this query or an enclosing one. Without `by_name`, only a qualifier tells that.
bool name_scope::claims(syntax node, bool by_name) const {
  if (take_qualifier(node) != nullptr) return true;
  if (by_name && (may_have_more() || knows(node.path.front().name))) return true;
  return outer_ != nullptr && outer_->claims(std::move(node), by_name);
}

const name_scope::source* name_scope::take_qualifier(syntax& node) const {
  auto& path = node.path;
  const auto begins_with = [&](const std::vector<std::string>& names) {
    const bool leaves_name =
        node.of != syntax::kind::column || (names.size() < path.size() && !path[names.size()].index);
    return !names.empty() && names.size() <= path.size() && leaves_name
           && std::equal(
               names.begin(), names.end(), path.begin(),
               [](const auto& name, const path_step& step) { return name == lower_case(step.name); });
  };
  for (const bool by_alias : {false, true})
    for (const auto& each : sources_)
      if (const auto names = by_alias ? std::vector{each.alias} : each.full_name; begins_with(names)) {
        node.written_qualifier = path.front().name;
        path.erase(path.begin(), path.begin() + std::ssize(names));
        return &each;
      }
  for (auto later = sources_.size(); later < aliases_.size(); ++later)
    if (begins_with({aliases_[later]}))
      throw refusal{node.position, "this condition reads a topic that is joined later",
                    "move it to that topic's ON"};
  return nullptr;
}

// As in PostgreSQL, a column of that name comes first. So all columns must be known.
std::optional<syntax> name_scope::whole_row(const syntax& node) const {
  if (node.of != syntax::kind::column || node.column_id || node.path.size() != 1
      || knows(node.path.front().name))
    return std::nullopt;
  const auto holder = std::ranges::find(sources_, lower_case(node.path.front().name), &source::alias);
  if (holder == sources_.end() || std::ranges::any_of(holder->columns, is_open)) return std::nullopt;
  if (has_outer_join_)
    throw refusal{node.position, "beside an outer join, an alias cannot stand for its row",
                  joined("write json_build_object('id', ", to_sql(node.path), ".id, ...)")};
  auto out = call_of("json_build_object", {}, node.position);
  const auto add = [&](const std::string& name, syntax value) {
    out.arguments.push_back({syntax::kind::string, name, {}, node.position});
    out.arguments.push_back(std::move(value));
  };
  for (const auto& item : holder->columns)
    if (!item.is_star)
      add(item.name, item.value);
    else
      for (const auto& each : item.description->columns)
        add(each.name, registry_->column_of(item.value, each.name));
  return out;
}

void name_scope::resolve(syntax& node) const {
  constexpr std::string_view takers_of_rows[] = {"json_agg", "jsonb_agg", "array_agg", "to_json", "to_jsonb"};
  if (node.column_id) return;
  if (registry_ != nullptr && node.of == syntax::kind::call
      && std::ranges::contains(takers_of_rows, node.name) && !node.arguments.empty())
    if (auto object = whole_row(node.arguments.front())) node.arguments.front() = std::move(*object);
  for (auto& each : node.arguments)
    resolve(each);
  if (!node.reads_record()) return;
  const bool is_column = node.of == syntax::kind::column;
  const auto* holder = take_qualifier(node);
  if (holder == nullptr && is_column && merged_.count(node.path.front().name) == 1) {
    auto merged = merged_.find(node.path.front().name)->second.value;
    for_each_part(merged, [&node](syntax& part) {
      part.position = node.position;
      if (part.of == syntax::kind::column)
        part.path.insert(part.path.end(), node.path.begin() + 1, node.path.end());
    });
    merged.group_alias = std::move(node.group_alias);
    node = std::move(merged);
    return resolve(node);
  }
  // The alias of an enclosing query comes before a column of that name, and any other name after it.
  if (holder == nullptr && outer_ != nullptr && !node.path.empty()) {
    const auto& name = node.path.front().name;
    const bool is_own = knows(name) || (is_record_part(name) && !topics_.empty());
    if (outer_->claims(node, is_column && !is_own && !may_have_more())) return outer_->resolve(node);
  }
  if (sources_.empty())
    throw refusal{node.position, "the query has no FROM, so it has no columns",
                  "write SELECT name FROM customers"};
  if (!is_column && !node.path.empty()) refuse_unqualified(node);
  node = column_in(holder != nullptr ? *holder : find_only_source(node), node);
}

result_items name_scope::expand(const syntax& star) const {
  auto rest = star;
  const auto* holder = take_qualifier(rest);
  if (sources_.empty())
    throw refusal{star.position, "the query has no FROM, so it has no columns",
                  "write SELECT name FROM customers"};
  if (!rest.path.empty()) refuse_unqualified(star);
  auto parts = holder == nullptr ? star_parts_ : std::vector<star_part>{};
  for (size_t i = 0; holder != nullptr && i < holder->columns.size(); ++i)
    if (!holder->columns[i].is_synonym) parts.push_back({static_cast<size_t>(holder - sources_.data()), i});
  result_items out;
  for (const auto& part : parts) {
    auto item = item_of(part, star.position);
    const auto& from = sources_[part.source];
    if (!item.is_star && !from.alias.empty() && std::ranges::contains(out, item.name, &result_item::name))
      item.name = from.written_alias + "." + item.name;
    out.push_back(std::move(item));
  }
  return out;
}

const name_scope::source& name_scope::find_only_source(const syntax& node) const {
  if (sources_.size() == 1) return sources_.front();
  const bool is_member = node.of == syntax::kind::column && !is_record_part(node.path.front().name);
  std::vector<const source*> holders, stars;
  for (const auto& each : sources_) {
    if (node.of == syntax::kind::column && each.knows(node.path.front().name)
        && (is_member || each.of != source::kind::topic))
      holders.push_back(&each);
    if (each.has_star()) stars.push_back(&each);
  }
  if (holders.empty() && stars.size() == 1) return *stars.front();
  const bool is_certain =
      is_member ? std::ranges::none_of(sources_, &source::is_undescribed) : topics_.empty();
  if (holders.size() == 1 && (is_certain || holders.front()->of == source::kind::elements))
    return *holders.front();
  if (!is_certain || node.of != syntax::kind::column) refuse_unqualified(node);
  if (holders.empty()) refuse_unknown(node);
  std::string choices;
  for (const auto* each : holders)
    choices += joined(choices.empty() ? "" : " or ", to_sql({{each->alias}}), ".", to_sql(node.path));
  throw refusal{node.position,
                "several topics of the join have the column " + describe(node.path.front().name),
                "write " + choices};
}

const result_item& name_scope::find_star(const source& holder, const syntax& reference) const {
  const auto name = reference.path.empty() ? to_text(reference) : reference.path.front().name;
  std::vector<const result_item*> stars;
  std::string names;
  for (const auto& each : holder.columns) {
    if (each.is_star) stars.push_back(&each);
    const auto spelt = to_sql({{each.name}});
    names += (names.empty() ? "" : ", ") + (each.is_star ? each.name + "*" : spelt);
  }
  if (stars.empty())
    throw refusal{
        reference.position,
        joined(holder.alias.empty() ? "the union" : holder.alias, " has no column ", describe(name)),
        "write one of " + names + ", or add it to the subquery's select list"};
  if (stars.size() > 1)
    std::erase_if(stars, [&](const auto* each) { return each->description && !describes(*each, name); });
  if (stars.size() != 1)
    throw refusal{reference.position, describe(name) + " could be in any of " + names,
                  "name the column in the subquery's select list"};
  return *stars.front();
}

syntax name_scope::column_in(const source& holder, const syntax& reference) const {
  auto path = reference.path;
  const auto* item = reference.of == syntax::kind::column
                         ? find_named(holder.columns, path.front().name, reference.position)
                         : nullptr;
  if (item != nullptr)
    path.erase(path.begin());
  else if (holder.of == source::kind::elements && reference.of == syntax::kind::column)
    item = &holder.columns.front(); // item.price, of unnest(items) AS item
  else
    item = &find_star(holder, reference);
  auto out = item->value;
  out.position = reference.position;
  if (item->is_star && !out.reads_record()) {
    out = registry_->member_of(out, reference);
  } else if (item->is_star || (out.of == syntax::kind::column && !path.empty())) {
    out.of = reference.of;
    out.name = reference.name;
    out.path.insert(out.path.end(), path.begin(), path.end());
    out.is_guess = reference.is_guess;
    if (holder.of == source::kind::topic) out.written_qualifier = reference.written_qualifier;
    if (registry_ != nullptr) registry_->number(out);
  } else {
    out = with_steps(std::move(out), path);
  }
  out.group_alias = reference.group_alias;
  return out;
}

std::string name_scope::list_qualified(syntax node) const {
  if (node.of != syntax::kind::column) node.path.clear();
  std::string out;
  for (const auto& each : sources_)
    out += (out.empty() ? "" : " or ") + to_sql({{each.alias}}) + "." + to_text(node);
  return out;
}

void name_scope::refuse_unqualified(const syntax& node) const {
  throw refusal{node.position, to_text(node) + " does not begin with the alias of a topic",
                "write " + list_qualified(node)};
}

void name_scope::refuse_unknown(const syntax& node) const {
  const auto& name = node.path.front().name;
  std::string meant;
  for (const auto& holder : sources_)
    for (const auto& each : holder.columns)
      if (const auto* similar = meant.empty() && each.description != nullptr
                                    ? find_similar_column(each.description->columns, name)
                                    : nullptr)
        meant = "; did you mean " + describe(similar->name) + "?";
  throw refusal{node.position, "no topic of the join is described with the column " + describe(name) + meant,
                "correct the name, in double quotes if it has capitals; or, for a member that is not "
                "described, write "
                    + list_qualified(node)};
}

} // namespace pessoa::sql
