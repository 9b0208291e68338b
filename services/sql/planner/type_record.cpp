#include "services/sql/planner/type_record.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/planner/described_fields.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

using type_uses = std::map<std::string, type_record::use>;

// -- the uses of a plan ---

constexpr const char* defaults_word = "; defaults ";

// These words are stored. Types with the same one give equal values the same key.
type_record::use use_of(const types::data_type* type, bool is_ordered) {
  switch (type != nullptr ? family_of(*type) : type_family::none) {
  case type_family::none:
    return {};
  case type_family::number:
    return {"described numbers"};
  case type_family::text:
    return {type->is_padded ? "described padded text" : "described text"};
  case type_family::enumeration:
    return is_ordered ? type_record::use{"described labels", type->labels}
                      : type_record::use{"described text"};
  case type_family::calendar:
    return {type->has_zone ? "described instants" : "described local times"};
  case type_family::bytes:
    return {type->is_hex ? "described hexadecimal" : "described base64"};
  default:
    return {joined("described values of type ", types::name_of(type->kind))};
  }
}

type_record::use use_of(const expression& key) {
  return is_typed(key.of) ? type_record::use{name_of(key.of)} : use_of(key.described.get(), false);
}

void append_defaults(std::string& out, const types::described_column& column) {
  if (column.default_json) out += joined(column.name, "=", *column.default_json, ";");
  for (const auto& each : column.type.parts)
    append_defaults(out, each);
}

std::string digest_of(const std::string& text) { return std::to_string(crc32c(as_bytes(text))); }

type_record::use use_of(const source_plan& source, const field& member) {
  auto out = use_of(member.use.uses_type ? source.type_of(member) : nullptr, member.use.uses_order);
  std::string defaults;
  if (member.is_star() && source.uses_description)
    for (const auto& each : source.description->columns)
      append_defaults(defaults, each);
  else if (has_default(source, member)
           || (source.type_of(member) != nullptr && has_defaults(member.described->type.parts)))
    if (const auto* outermost = source.description->find(member.path.front().name);
        outermost != nullptr && (outermost->default_json != "null" || has_defaults(outermost->type.parts)))
      append_defaults(defaults, *outermost);
  if (!defaults.empty()) out.form += defaults_word + digest_of(defaults);
  return out;
}

void add_groups(const plan& from, type_uses& out) {
  const auto& grouping = *from.grouping;
  for (size_t i = 0; i < grouping.keys.size(); ++i)
    out["the key " + grouping.key_texts[i]] = use_of(grouping.keys[i]);
  for (const auto& each : grouping.totals) {
    const auto type = each.of.result_type();
    out[each.text] =
        is_typed(type) ? type_record::use{name_of(type)} : use_of(each.of.described().get(), true);
  }
}

// Its description decides whether a quotient has a fraction. The state depends on those that its definition has.
void add_divisions(const plan& from, type_record& out) {
  using enum typed_operation::meaning;
  const auto definitions = without_fraction_casts((from.grouping ? from.grouping->definition : "")
                                                  + (from.stream_join ? from.stream_join->definition : ""));
  for (const auto& [position, each] : from.operations) {
    if (each.is > divides_described_integers) continue;
    const auto text = without_fraction_casts(each.text), name = "the division " + text;
    if (each.is != divides_integers)
      out.columns[name].form += each.is == keeps_fraction ? "" : "described integers";
    if (definitions.contains(text) && out.stored[name].form.empty())
      out.stored[name].form = each.is == keeps_fraction ? "" : "integers";
  }
}

// -- text ---

json_tree encode_uses(const type_uses& uses) {
  named_values out;
  for (const auto& [name, use] : uses) {
    values words{value{use.form}};
    words.insert(words.end(), use.labels.begin(), use.labels.end());
    out.emplace_back(name, json_tree{array_of(words)});
  }
  return {object_of(out)};
}

type_uses decode_uses(const std::string& object) {
  type_uses out;
  for (const auto& [name, words] : members_of(object)) {
    auto& use = out[name];
    bool is_form = true;
    for (const auto& each : elements_of(to_text(words)))
      (std::exchange(is_form, false) ? use.form : use.labels.emplace_back()) = to_text(each);
  }
  return out;
}

// These words are stored.
constexpr std::array<std::string_view, 3> content_words{"nothing", "values", "text"};
constexpr std::string_view empty_text_word = " empty", fraction_word = " fraction";

json_tree encode_samples(const field_samples& samples) {
  named_values out;
  for (const auto& [name, each] : samples)
    out.emplace_back(name, joined(content_words.at(static_cast<size_t>(each.content)),
                                  each.has_empty_text ? empty_text_word : "",
                                  each.has_fraction ? fraction_word : ""));
  return {object_of(out)};
}

field_samples decode_samples(const std::string& object) {
  field_samples out;
  for (const auto& [name, stored] : members_of(object)) {
    const auto words = to_text(stored);
    const auto* content = std::ranges::find(content_words, words.substr(0, words.find(' ')));
    if (content == content_words.end()) throw data_error{"a sample has an unknown content"};
    out[name] = {static_cast<member_content>(content - content_words.begin()),
                 words.contains(empty_text_word), words.contains(fraction_word)};
  }
  return out;
}

// -- changes ---

// The first that both have, and whose earlier values no longer mean the same. Empty if there is none.
std::string find_change(const type_uses& before, const type_uses& now) {
  for (const auto& [name, use] : now)
    if (const auto earlier = before.find(name);
        earlier != before.end()
        && (earlier->second.form != use.form || !keeps_order(earlier->second.labels, use.labels)))
      return name;
  return {};
}

// A column that a description has lost has its own check, with a better remedy.
type_uses present_columns(const type_record& of) {
  auto out = of.columns;
  for (const auto& topic : of.typed_topics)
    std::erase_if(out, [&topic](const auto& each) {
      return each.second.form.empty() && each.first.ends_with(" in " + topic);
    });
  return out;
}

struct type_changes {
  std::string stored, column; // the latter only where earlier records have left their share in the state

  type_changes(const type_record& before, const plan& next) : type_changes(before, type_record::of(next)) {}
  type_changes(const type_record& before, const type_record& now)
      : stored(find_change(before.stored, now.stored)),
        column(now.stored.empty() ? "" : find_change(before.columns, present_columns(now))) {}

  [[nodiscard]] bool any() const { return !stored.empty() || !column.empty(); }
};

client::error refuse_change(const earlier_run& earlier, const plan& next, const std::string& name) {
  const auto before = earlier.types->stored.at(name).form, now = type_record::of(next).stored.at(name).form;
  const auto words = [](const std::string& form) {
    return form.empty() ? "values without a description" : form;
  };
  return query_failure{
      ec::invalid_config,
      joined(earlier.had_other_statement ? "the statement or " : "",
             "the description of a source no longer fits the stored state: ", name,
             before == now ? " was stored under labels that have since been renamed, removed or reordered"
                           : joined(" was stored for ", words(before), ", and now has ", words(now))),
      joined(before.empty() ? "remove the" : "restore the former",
             " description; or start over with: ", earlier.reset_commands)}
      .why;
}

client::result<std::shared_ptr<const plan>> check_changes(const earlier_run& earlier,
                                                          std::shared_ptr<const plan> next) {
  const type_changes changes{*earlier.types, *next};
  if (!changes.stored.empty()) return refuse_change(earlier, *next, changes.stored);
  if (changes.column.empty() || earlier.accepts_changed_types) return next;
  return query_failure{ec::invalid_config,
                       joined("the type or the default of ", changes.column,
                              " has changed, so the results would mix two meanings"),
                       joined("restore the former description; or give --accept-changed-types once, to apply "
                              "it only to later records; "
                              "or, to apply it to all, start over with: ",
                              earlier.reset_commands)}
      .why;
}

// The casts of find_changed_results() change no value, so the state keeps its definition.
std::shared_ptr<const plan> with_stored_definitions(const earlier_run& earlier, const plan& next) {
  auto out = std::make_shared<plan>(next);
  for (const auto& each : earlier.definitions) {
    // The stream library's words come before it, and those for the flags of schemas behind it.
    auto stored = each.substr(std::min(each.size(), each.find("from ")));
    stored.resize(std::min(stored.size(), stored.find("; with --")));
    for (auto* planned : {out->grouping ? &out->grouping->definition : nullptr,
                          out->stream_join ? &out->stream_join->definition : nullptr})
      if (planned != nullptr && without_fraction_casts(*planned) == without_fraction_casts(stored))
        *planned = stored;
  }
  return out;
}

// No record shows the order of an enum, or a default.
bool needs_description(const type_record& of) {
  return std::ranges::any_of(of.columns | std::views::values, [](const type_record::use& each) {
    return !each.labels.empty() || each.form.contains(defaults_word);
  });
}

client::result<std::shared_ptr<const plan>>
plan_with_stored_types(const earlier_run& earlier, const statement& parsed, plan_options options) {
  auto next = make_plan(parsed, options);
  if (next ? !type_changes{*earlier.types, **next}.any() : earlier.had_other_statement) return next;
  if (!earlier.has_committed()) return next;
  if (next && needs_description(type_record::of(**next))) return check_changes(earlier, std::move(*next));
  for (const auto& [topic, description] : options.descriptions)
    if (!earlier.types->typed_topics.contains(topic)) {
      options.untyped_topics.insert(topic);
      options.warnings.push_back(
          joined("the query began before topic ", topic,
                 " had a description, so it goes on with the types that its records show; ",
                 next ? "to use the description, start over with: " + earlier.reset_commands
                      : "the description refuses the statement, as its SELECT alone will show"));
    }
  if (!options.untyped_topics.empty()) next = make_plan(parsed, options);
  return next ? check_changes(earlier, std::move(*next)) : next;
}

client::result<void> check_same_meaning(const plan& next, const statement& parsed) {
  const auto changed = find_changed_results(next.operations, parsed);
  if (!changed) return {};
  return query_failure{ec::invalid_config,
                       "the query's results would differ from those of release 0.6: " + changed->cause,
                       changed->remedy}
      .why;
}

} // namespace

type_record type_record::of(const plan& from) {
  type_record out{.samples = from.samples};
  for (const auto& source : from.sources) {
    if (source.uses_description) out.typed_topics.insert(source.topic);
    for (const auto& each : source.fields)
      if (each.is_member()) out.columns[joined(each.name, " in ", source.topic)] = use_of(source, each);
  }
  if (from.grouping) add_groups(from, out.stored);
  add_divisions(from, out);
  for (size_t i = 0; from.stream_join && i < from.sources[1].keys.size(); ++i) {
    const auto name = joined("key ", i + 1, " of the join on", from.sources[1].key_text);
    out.stored["the left " + name] = use_of(from.sources[1].probe_keys[i]);
    out.stored["the right " + name] = use_of(from.sources[1].keys[i]);
  }
  return out;
}

std::string type_record::encode() const {
  return object_of({{"topics", json_tree{array_of(values(typed_topics.begin(), typed_topics.end()))}},
                    {"stored", encode_uses(stored)},
                    {"columns", encode_uses(columns)},
                    {"samples", samples ? value{encode_samples(*samples)} : value{}},
                    {"dividesIntegers", divides_integers}});
}

std::optional<type_record> type_record::decode(const std::string& text) {
  try {
    const auto part = [&text](const char* name) { return to_text(part_of(text, {name}, "the types")); };
    type_record out{
        {}, decode_uses(part("stored")), decode_uses(part("columns")), {}, part("dividesIntegers") == "true"};
    if (const auto samples = part_of(text, {"samples"}, "the types"); !is_null(samples))
      out.samples = decode_samples(to_text(samples));
    for (const auto& each : elements_of(part("topics")))
      out.typed_topics.insert(to_text(each));
    return out;
  } catch (const data_error&) {
    return std::nullopt;
  }
}

std::string type_record::digest_of_state() const {
  std::string forms;
  for (const auto& [name, each] : stored)
    if (each.form.starts_with("described")) forms += joined(name, ": ", each.form, ";");
  return forms.empty() ? forms : digest_of(forms);
}

client::result<std::shared_ptr<const plan>> make_plan_after(earlier_run earlier, const statement& parsed,
                                                            plan_options options) {
  if (auto view = make_plan(parsed, options); view && (*view)->is_view()) {
    if (!earlier.types || !earlier.types->divides_integers) PESSOA_CHECK(check_same_meaning(**view, parsed));
    return view;
  }
  if (!earlier.types) {
    auto untyped = options;
    untyped.untyped_topics.insert_range(topics_of(parsed));
    PESSOA_TRY(const auto former, make_plan(parsed, untyped));
    earlier.types = type_record::of(*former);
    earlier.types->divides_integers = false;
  }
  PESSOA_TRY(const auto next, plan_with_stored_types(earlier, parsed, std::move(options)));
  if (const auto same = check_same_meaning(*next, parsed);
      !same && !earlier.types->divides_integers && earlier.has_committed())
    return same.error();
  return with_stored_definitions(earlier, *next);
}

} // namespace pessoa::sql
