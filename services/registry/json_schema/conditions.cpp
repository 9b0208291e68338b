#include "services/registry/json_schema/conditions.hpp"

#include "services/registry/json_schema/json_value.hpp"
#include "services/registry/json_schema/name_pattern.hpp"

#include <bit>

namespace pessoa::registry::json_schema {

namespace {

constexpr size_t bytes_per_step = 64;

constexpr std::string_view added_to_open_object =
    "the reader has the property {}, under which the writer allows any value because its object is open "
    "(it lacks \"additionalProperties\": false)";
constexpr std::string_view missing_in_closed_object =
    "the writer has the property {}, which the reader lacks, and its additionalProperties allows no other";

const node& anything() {
  static const node unconstrained;
  return unconstrained;
}

const constraints& constraints_of(const node& plain) {
  static const constraints none;
  return plain.own ? *plain.own : none;
}

bool is_choice(const node& schema) {
  return schema.is == node::kind::any_of || schema.is == node::kind::one_of;
}

bool takes_anything(const node* schema) {
  if (!schema) return true;
  const auto& meant = *schema->meaning;
  return meant.is == node::kind::plain && meant.types == all_types && !meant.own;
}

bool takes_nothing(const node* schema) { return schema && schema->types == 0; }

const node* find_in(const std::map<std::string, const node*>& schemas, const std::string& name) {
  const auto found = schemas.find(name);
  return found == schemas.end() ? nullptr : found->second;
}

std::string describe(const bound& it) {
  return excerpt(it.limit.text()) + (it.exclusive ? " (exclusive)" : "");
}

class analyzer {
public:
  analyzer(const claim& asked, size_t& steps)
      : asked_(asked), writer_(constraints_of(*asked.writer)), reader_(constraints_of(*asked.reader)),
        steps_(steps) {}

  analysis run() && {
    const auto &writer = *asked_.writer, &reader = *asked_.reader;
    if (asked_.types == 0 || takes_anything(&reader)) return {};
    if (reader.types == 0) {
      fault("the reader allows no value here, and the writer does");
    } else if (const auto lacking = asked_.types & ~reader.types; lacking != 0) {
      fault("the writer allows the type " + type_names(lacking) + ", and the reader only "
            + type_names(reader.types));
    } else if (writer.is == node::kind::plain && reader.is == node::kind::plain) {
      compare_plain();
    } else {
      compare_combinations(writer, reader);
    }
    return std::move(found_);
  }

private:
  // False once the steps are used up.
  bool spend(size_t steps) { return (steps_ += steps) <= comparison_steps_max; }
  bool spend_on(std::string_view text) { return spend(1 + text.size() / bytes_per_step); }
  [[nodiscard]] bool concerns(type_set types) const { return (asked_.types & types) != 0; }

  void fault(std::string reason) {
    if (spend(1)) found_.faults.push_back(std::move(reason));
  }
  void need(const condition& next) {
    if (spend(1)) found_.conditions.push_back(next);
  }
  void need(const node* writer, const node* reader, std::string_view reason = {},
            std::string_view name = {}) {
    if (!takes_anything(reader)) need({.subject = claim::of(writer, reader), .reason = reason, .name = name});
  }

  bool has_overlapping_types(const node& choice) {
    spend(choice.parts.size());
    type_set seen = 0;
    for (const auto* branch : choice.parts) {
      if ((seen & branch->types) != 0) return true;
      seen |= branch->types;
    }
    return false;
  }

  void compare_combinations(const node& writer, const node& reader) {
    if (writer.is == node::kind::any_of && reader.is == node::kind::one_of && has_overlapping_types(reader)) {
      need({asked_, true, false,
            "the writer has anyOf, so a value may fit several branches, which oneOf refuses"});
    } else if (is_choice(writer)) {
      for (size_t at = 0; at < writer.parts.size(); ++at)
        need({claim::of(writer.parts[at], &reader, asked_.types, at)});
    } else if (reader.is == node::kind::all_of) {
      for (size_t at = 0; at < reader.parts.size(); ++at)
        need({claim::of(&writer, reader.parts[at], asked_.types, at)});
    } else if (is_choice(reader) && !std::has_single_bit(asked_.types)) {
      // Each type may have its own branch.
      for (type_set type = 1; type < all_types; type <<= 1U)
        if (concerns(type)) need({claim::of(&writer, &reader, type, asked_.position)});
    } else {
      need({asked_, is_choice(reader), writer.is == node::kind::all_of});
    }
  }

  void compare_plain() {
    compare_values();
    compare_bounds();
    if (concerns(object_type)) {
      compare_required();
      compare_properties();
      compare_patterns();
    }
    if (concerns(array_type)) compare_items();
    compare_others();
  }

  void compare_values() {
    if (!reader_.values) return;
    static const std::map<std::string, type_set> literals{
        {"null", null_type}, {"true", boolean_type}, {"false", boolean_type}};
    if (!writer_.values && concerns(~(null_type | boolean_type)))
      return fault("the reader allows only the values of its enum or const, and the writer others too");
    for (const auto& [value, type] : writer_.values ? *writer_.values : literals)
      if (spend_on(value) && concerns(type) && !reader_.values->contains(value))
        fault("the writer allows the value " + excerpt(value) + ", which the reader's enum or const lacks");
  }

  void compare_bounds() {
    for (const auto& [keyword, wanted] : reader_.bounds) {
      if (!concerns(types_under(keyword)) || !spend_on(wanted.limit.text())) continue;
      const bool is_lower = keyword.starts_with("min");
      const auto given = writer_.bounds.find(keyword);
      if (given == writer_.bounds.end()) {
        if (!is_lower || keyword == "minimum" || wanted.limit.sign() > 0)
          fault("the reader has " + keyword + " " + describe(wanted) + ", and the writer none");
        continue;
      }
      const auto& had = given->second;
      if (!spend_on(had.limit.text())) return;
      if (had.limit == wanted.limit ? wanted.exclusive && !had.exclusive
                                    : is_lower == (had.limit < wanted.limit))
        fault("the reader has " + keyword + " " + describe(wanted) + ", and the writer " + describe(had));
    }
    if (!reader_.multiple_of || !concerns(number_type)) return;
    const auto& wanted = *reader_.multiple_of;
    const auto had = writer_.multiple_of ? writer_.multiple_of->text() : "none";
    if (spend_on(wanted.text() + had)
        && !(writer_.multiple_of && writer_.multiple_of->is_multiple_of(wanted)))
      fault("the reader has multipleOf " + excerpt(wanted.text()) + ", and the writer " + excerpt(had));
  }

  void compare_required() {
    for (const auto& name : reader_.required) {
      if (!spend_on(name) || writer_.required.contains(name)) continue;
      const auto* property = find_in(reader_.properties, name);
      if (!property || !(property->has_default || property->meaning->has_default))
        fault("the reader requires the property " + quoted_excerpt(name)
              + " and has no default for it, and the writer may leave it out");
    }
    for (const auto& [name, needed] : reader_.dependent_required) {
      if (!spend_on(name)) return;
      const auto given = writer_.dependent_required.find(name);
      for (const auto& other : needed)
        if (spend_on(other) && !writer_.required.contains(other)
            && (given == writer_.dependent_required.end() || !given->second.contains(other)))
          fault("the reader requires the property " + quoted_excerpt(other) + " beside "
                + quoted_excerpt(name) + ", and the writer does not");
    }
    for (const auto& [name, schema] : reader_.dependent_schemas)
      if (spend_on(name)) need(find_in(writer_.dependent_schemas, name), schema);
  }

  std::optional<bool> matches(const std::string& pattern, const std::string& name) {
    if (!spend(1 + (pattern.size() + 1) * (name.size() + bytes_per_step) / (8 * bytes_per_step)))
      return std::nullopt;
    return matches_pattern(pattern, name);
  }

  // The writer's value under this name is valid by one of these.
  std::vector<const node*> writer_schemas_of(const std::string& name) {
    if (const auto* declared = find_in(writer_.properties, name)) return {declared};
    std::vector<const node*> possible{writer_.additional_properties};
    for (const auto& [pattern, schema] : writer_.pattern_properties) {
      const auto applies = matches(pattern, name);
      if (applies == true) return {schema};
      if (!applies) possible.push_back(schema);
    }
    return possible;
  }

  // The reader may apply all of these. Patterns that both have are compared with each other instead.
  std::vector<const node*> reader_schemas_of(const std::string& name) {
    std::vector<const node*> possible;
    if (const auto* declared = find_in(reader_.properties, name)) possible.push_back(declared);
    bool is_additional = possible.empty();
    for (const auto& [pattern, schema] : reader_.pattern_properties) {
      const auto applies = matches(pattern, name);
      if (applies == true) is_additional = false;
      if (applies != false && spend_on(pattern) && !writer_.pattern_properties.contains(pattern))
        possible.push_back(schema);
    }
    if (is_additional) possible.push_back(reader_.additional_properties);
    return possible;
  }

  void compare_property(const std::string& name) {
    const auto readers = reader_schemas_of(name);
    for (const auto* writer : writer_schemas_of(name)) {
      if (!spend(readers.size())) return;
      for (const auto* reader : readers) {
        std::string_view reason;
        if (writer == writer_.additional_properties && takes_anything(writer)) reason = added_to_open_object;
        if (reader == reader_.additional_properties && takes_nothing(reader))
          reason = missing_in_closed_object;
        need(writer, reader, reason, name);
      }
    }
  }

  void compare_properties() {
    for (const auto& property : reader_.properties)
      if (spend_on(property.first)) compare_property(property.first);
    for (const auto& property : writer_.properties)
      if (spend_on(property.first) && !reader_.properties.contains(property.first))
        compare_property(property.first);
    need(writer_.additional_properties, reader_.additional_properties,
         takes_nothing(reader_.additional_properties)
             ? "the writer allows additionalProperties, and the reader does not"
             : "");
  }

  void compare_patterns() {
    constexpr std::string_view added =
        "the reader's patternProperties has {}, and refuses values that the writer allows under such names";
    for (const auto& [pattern, schema] : reader_.pattern_properties) {
      if (!spend_on(pattern)) return;
      if (const auto* same = find_in(writer_.pattern_properties, pattern)) {
        need(same, schema);
      } else if (spend(writer_.pattern_properties.size())) {
        need(writer_.additional_properties, schema, added, pattern);
        for (const auto& other : writer_.pattern_properties)
          need(other.second, schema, added, pattern);
      }
    }
    for (const auto& [pattern, schema] : writer_.pattern_properties)
      if (spend_on(pattern) && !reader_.pattern_properties.contains(pattern))
        need(schema, reader_.additional_properties,
             "the writer's patternProperties has {}, whose values the reader's additionalProperties refuses",
             pattern);
  }

  void compare_items() {
    const auto item = [](const constraints& of, size_t at) {
      return at < of.first_items.size() ? of.first_items[at] : of.further_items;
    };
    const auto count = std::max(writer_.first_items.size(), reader_.first_items.size());
    for (size_t at = 0; at <= count && spend(1); ++at)
      need(item(writer_, at), item(reader_, at));
  }

  // The properties and items that a schema, with all that it applies in place, may evaluate.
  std::set<std::string> evaluated_by(const node& plain) {
    const auto* whole = plain.step.empty() ? plain.parent : &plain;
    std::set<std::string> evaluated;
    std::set<const node*> seen{whole};
    for (std::vector<const node*> open{whole}; !open.empty() && spend(1);) {
      const auto* next = open.back();
      open.pop_back();
      const auto& its = constraints_of(*next);
      for (const auto* part : next->applied_in_place())
        if (spend(1) && part != its.negated && seen.insert(part).second) open.push_back(part);
      for (const auto& property : its.properties)
        if (spend_on(property.first)) evaluated.insert("the property " + quoted_excerpt(property.first));
      for (const auto& pattern : its.pattern_properties)
        if (spend_on(pattern.first)) evaluated.insert("the pattern " + quoted_excerpt(pattern.first));
      for (size_t at = 0; at < its.first_items.size() && spend(1); ++at)
        evaluated.insert("the item " + std::to_string(at));
      if (its.additional_properties) evaluated.insert("additionalProperties");
      if (its.further_items) evaluated.insert("items");
      for (const char* keyword : {"contains", "unevaluatedProperties", "unevaluatedItems"})
        if (next != &plain && its.other_schemas.contains(keyword)) evaluated.insert(keyword);
    }
    return evaluated;
  }

  void compare_others() {
    if (reader_.negated && !writer_.negated)
      fault("the reader has the keyword \"not\", and the writer does not");
    else if (reader_.negated)
      need(reader_.negated, writer_.negated, "the reader's \"not\" excludes more than the writer's");
    for (const auto& [keyword, wanted] : reader_.other_values) {
      if (!concerns(types_under(keyword)) || !spend_on(wanted)) continue;
      const auto given = writer_.other_values.find(keyword);
      const auto had = given == writer_.other_values.end() ? std::string_view{"none"} : given->second;
      if (had != wanted)
        fault("the reader has " + keyword + " " + excerpt(wanted) + ", and the writer " + excerpt(had));
    }
    for (const auto& [keyword, wanted] : reader_.other_schemas) {
      if (!concerns(types_under(keyword))) continue;
      const auto* had = find_in(writer_.other_schemas, keyword);
      if (!had) {
        fault("the reader has the keyword " + quoted_excerpt(keyword) + ", and the writer does not");
        continue;
      }
      constexpr std::string_view changed = "the keyword {} differs between the reader and the writer";
      need(had, wanted, changed, keyword);
      need(wanted, had, changed, keyword);
      if (keyword.starts_with("unevaluated")) compare_evaluated(keyword);
    }
  }

  void compare_evaluated(const std::string& keyword) {
    const auto by_reader = evaluated_by(*asked_.reader);
    for (const auto& part : evaluated_by(*asked_.writer))
      if (!by_reader.contains(part))
        fault("the writer has " + part + ", which the reader leaves to its " + keyword);
  }

  const claim& asked_;
  const constraints &writer_, &reader_;
  size_t& steps_;
  analysis found_;
};

} // namespace

claim claim::of(const node* writer, const node* reader, type_set types, size_t position) {
  const auto* meant = writer ? writer->meaning : &anything();
  return {meant, reader->meaning, types & meant->types, position};
}

size_t condition::claim_count() const {
  if (!by_reader_parts && !by_writer_parts) return 1;
  return (by_reader_parts ? subject.reader->parts.size() : 0)
         + (by_writer_parts ? subject.writer->parts.size() : 0);
}

claim condition::claim_at(size_t index) const {
  if (!by_reader_parts && !by_writer_parts) return subject;
  const auto part_of = [&](const node* whole) {
    return whole->parts[(subject.position + index) % whole->parts.size()];
  };
  if (by_reader_parts && index < subject.reader->parts.size())
    return claim::of(subject.writer, part_of(subject.reader), subject.types);
  return claim::of(part_of(subject.writer), subject.reader, subject.types);
}

analysis analyze(const claim& asked, size_t& steps) { return analyzer{asked, steps}.run(); }

} // namespace pessoa::registry::json_schema
