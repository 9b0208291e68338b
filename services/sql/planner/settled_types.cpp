#include "services/sql/planner/settled_types.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

const field& field_at(const plan& of, field_place at) { return of.sources[at.first].fields[at.second]; }

void take_samples(const field_samples& samples, source_plan& source) {
  for (auto& each : source.fields) {
    if (!needs_sample(source, each)) continue;
    if (const auto found = samples.find(sample_name(source.topic, each)); found != samples.end())
      each.sample = found->second;
    else
      source.awaits_sample = !source.description;
  }
  const auto prefix = joined(source.topic, " * ");
  for (auto at = samples.lower_bound(prefix); at != samples.end() && at->first.starts_with(prefix); ++at)
    if (at->second.content == member_content::numbers_or_times)
      source.value_members.insert(at->first.substr(prefix.size()));
}

// Other text is refused only where the sample has shown that the type decides a result.
void settle_field(field& member) {
  const auto sample = member.sample.value_or(field_sample{});
  const bool has_values = sample.content == member_content::numbers_or_times,
             is_open = member.empty_is == empty_text::by_other_values;
  member.takes_only_values = has_values && !member.use.is_converted
                             && ((is_open && sample.has_empty_text)
                                 || (member.use.is_matched && sample.has_fraction) || member.use.is_ordered);
  if (is_open) member.empty_is = has_values ? empty_text::null : empty_text::text;
}

} // namespace

std::string sample_name(const std::string& topic, const field& member) {
  if (member.from == field::origin::member && member.name.empty() && !member.is_star())
    return joined(topic, " * ", member.path.front().name);
  return joined(topic, ' ', static_cast<int>(member.from), ' ', to_text(member.path));
}

field star_member(std::string name) { return {field::origin::member, {{std::move(name)}}, {}}; }

bool needs_sample(const source_plan& source, const field& member) {
  if (const auto* type = source.type_of(member); type != nullptr && holds_text(*type)) return false;
  return member.is_member() || member.holder || member.use.is_matched || member.use.is_ordered;
}

void settle_matching(const plan& of, const linked_members& linked, const sample_finder& sample_of) {
  std::string numbers, texts; // names
  bool has_fraction = false;
  for (const auto& at : linked.places) {
    const auto& member = field_at(of, at);
    const auto sample = member.use.is_converted ? field_sample{} : sample_of(at.first, member);
    const bool is_text = sample.content == member_content::other;
    auto& names = is_text ? texts : numbers;
    names += (names.empty() ? "" : " and ") + member.name;
    has_fraction = has_fraction || (!is_text && sample.has_fraction);
  }
  if (!texts.empty() && has_fraction)
    throw query_failure{
        ec::invalid_argument,
        joined("the numbers in ", numbers, " are matched with ", texts, ", which has other text too"),
        "cast them with ::numeric if '5.0' equals '5', or else with ::text"};
  linked.root->has_numbers = texts.empty();
}

member_content settle_empty_text(const plan& of, const linked_parts& linked, const sample_finder& sample_of) {
  auto content = member_content::nothing;
  for (const auto& at : linked.places)
    content = std::max(content, sample_of(at.first, field_at(of, at)).content);
  for (const auto& each : linked.uses)
    each->is_never_empty = content == member_content::numbers_or_times;
  return content;
}

void settle_types(plan& of) {
  for (auto& source : of.sources)
    if (of.samples) take_samples(*of.samples, source);
  const auto sample_of = [](size_t /*source*/, const field& member) {
    return member.sample.value_or(field_sample{});
  };
  for (const auto& each : of.links)
    if (of.samples)
      settle_matching(of, each, sample_of);
    else
      each.root->has_numbers = of.is_view();
  for (const auto& each : of.parts)
    if (field_at(of, each.places.front()).empty_is == empty_text::by_other_values)
      for (const auto content = settle_empty_text(of, each, sample_of);
           const auto& [source, slot] : each.places)
        if (auto& sample = of.sources[source].fields[slot].sample) sample->content = content;
  for (auto& source : of.sources)
    for (auto& each : source.fields)
      if (!each.is_star()) settle_field(each);
}

} // namespace pessoa::sql
