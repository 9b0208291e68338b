// The part of row_scope that follows members into their parts, through lists, subqueries and the JSON that a statement builds.
//
// Each part becomes a field of its source, whose values the reader checks and judges before an expression gets one of them.
#include "services/sql/evaluator/member_links.hpp"
#include "services/sql/planner/described_fields.hpp"
#include "services/sql/planner/row_scope.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// Visits each member once, and those whose parts it has.
void visit_holders(const member_uses& holders, std::set<const member_use*>& seen,
                   const std::function<void(const member_use&)>& visit) {
  for (const auto& each : holders)
    if (seen.insert(each.get()).second) {
      if (each->copied.empty()) visit(*each);
      visit_holders(each->copied, seen, visit);
    }
}

// As the reader gives a field's value. It has seen this one, so it has decided whatever matters to it.
void follow_field_rules(expression& part, member_uses fields, const types::time_zone& zone) {
  part.evaluate = [read = std::move(part.evaluate), fields = std::move(fields), all = part.members,
                   zone](const row& in) {
    auto cell = read(in);
    auto* text = std::get_if<std::string>(&cell);
    if (text == nullptr) return cell;
    if (text->empty()) return std::ranges::any_of(fields, &member_use::is_never_empty) ? value{} : cell;
    return std::ranges::all_of(all, &member_use::is_matched)
               ? respell_match(std::move(*text), all.front(), zone)
               : cell;
  };
}

} // namespace

std::optional<field_place> row_scope::place_of(const member_use& use) const {
  const auto found = places_.find(&use);
  return found != places_.end() ? std::optional{found->second} : std::nullopt;
}

size_t row_scope::add_field(size_t source, field added) {
  auto& fields = sources_[source].fields;
  added.described = find_described(sources_[source], added);
  places_[uses_[source].emplace_back(std::make_shared<member_use>()).get()] = {source, fields.size()};
  fields.push_back(std::move(added));
  return fields.size() - 1;
}

const std::shared_ptr<member_use>& row_scope::arrow_use(field_place of) {
  auto& out = arrow_uses_[of];
  if (!out) places_[(out = std::make_shared<member_use>()).get()] = of;
  return out;
}

// An arrow also looks into text that holds JSON, which the pass over a record does not.
void row_scope::find_in_holder(field_place of) {
  auto& source = sources_[of.first];
  auto parent = source.fields[of.second];
  if (!watched_slots_.contains(of) || parent.holder) return;
  parent.path.pop_back();
  if (const auto holder = source.fields[of.second].holder = source.slot_of(parent))
    find_in_holder({of.first, *holder});
}

field_place row_scope::place_part(field_place holder, const path_step& step, bool is_field) {
  find_in_holder(holder);
  auto& source = sources_[holder.first];
  const auto& whole = source.fields[holder.second];
  field part{.from = whole.from, .path = whole.path, .name = whole.name, .holder = holder.second};
  part.path.push_back(step);
  const auto spelt = (step.index ? "" : ".") + to_text(member_path{step});
  part.name += spelt;
  if (!whole.written.empty()) part.written = whole.written + spelt;
  // An array may be shorter than an arrow asks for.
  part.has_alternative =
      whole.has_alternative
      || (!is_field && !whole.path.empty() && whole.path.back().index > path_step::any_index);
  const auto known = source.slot_of(part);
  const field_place out{holder.first, known ? *known : add_field(holder.first, std::move(part))};
  if (!known) watched_slots_.insert(out);
  find_in_holder(out);
  if (is_field) watched_slots_.erase(out);
  return out;
}

void row_scope::trace_part(expression& part, const member_uses& holders, const path_step& step, bool is_field,
                           const std::string& written) {
  is_field = is_field
             && (!part.described
                 || (!holds_text(*part.described) && part.described->kind != types::data_kind::other));
  const auto use_at = [&](field_place at) { return is_field ? uses_[at.first][at.second] : arrow_use(at); };
  std::vector<field_place> places;
  member_uses fields, built;
  bool has_unknown_holder = false;
  std::set<const member_use*> seen;
  visit_holders(holders, seen, [&](const member_use& holder) {
    if (const auto at = place_of(holder))
      return fields.push_back(use_at(places.emplace_back(place_part(*at, step, is_field))));
    has_unknown_holder = has_unknown_holder || holder.parts.empty();
    for (const auto& [own_step, members] : holder.parts)
      if (step.index ? own_step.index.has_value() : own_step == step)
        for (const auto& each : members)
          built.push_back(!is_field && place_of(*each) ? arrow_use(*place_of(*each)) : each);
  });
  for (const auto& [source, slot] : places) {
    auto& each = sources_[source].fields[slot];
    if (!step.index && built.empty()) each.is_guess = false;
    if (has_unknown_holder) each.has_alternative = true;
    if (each.written.empty()) each.written = written;
    if (places.size() > 1) uses_[source][slot]->choice = fields.front().get();
  }
  part.members = fields;
  part.members.append_range(built);
  if (!is_field || part.members.empty() || part.of != type::member) return;
  if (has_unknown_holder || std::ranges::any_of(built, [this](const auto& each) { return !place_of(*each); }))
    for (const auto& each : part.members)
      each->meets_unread_values = true;
  if (!places.empty()) link_parts(places);
  follow_field_rules(part, std::move(fields), compiler_.zone());
}

void row_scope::link_parts(const std::vector<field_place>& places) {
  std::set<field_place> all{std::from_range, places};
  std::erase_if(linked_parts_, [&](const std::set<field_place>& other) {
    const bool overlaps = std::ranges::find_first_of(places, other) != places.end();
    if (overlaps) all.insert_range(other);
    return overlaps;
  });
  linked_parts_.push_back(std::move(all));
}

// An expression cannot tell which of them a value is from, so one meaning of empty text holds for all.
void row_scope::decide_parts(plan& out) const {
  for (const auto& places : linked_parts_) {
    auto meaning = empty_text::by_other_values;
    for (const auto& [source, slot] : places)
      meaning = std::min(meaning, out.sources[source].fields[slot].empty_is);
    auto& linked = out.parts.emplace_back();
    for (const auto& [source, slot] : places) {
      out.sources[source].fields[slot].empty_is = meaning;
      linked.places.emplace_back(source, slot);
      linked.uses.emplace_back(uses_[source][slot])->is_never_empty = meaning == empty_text::null;
    }
  }
}

} // namespace pessoa::sql
