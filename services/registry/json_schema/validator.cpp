#include "services/registry/json_schema/validator.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/value_fault.hpp"
#include "services/registry/json_schema/string_formats.hpp"
#include "services/registry/json_schema/value_rules.hpp"

// valijson wraps these in std::optional while their iterators are incomplete. Without these lines nlohmann would then
// test whether they are ranges, which does not compile.
namespace valijson::adapters {
class NlohmannJsonArray;
class NlohmannJsonObject;
} // namespace valijson::adapters
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonArray> {};
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonObject> {};

#include <valijson/adapters/nlohmann_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/validation_results.hpp>
#include <valijson/validator.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>

namespace pessoa::registry::json_schema {

namespace {

namespace rule = valijson::constraints;
using valijson::Subschema;
using valijson::ValidationResults;
using valijson::adapters::Adapter;
using json_adapter = valijson::adapters::NlohmannJsonAdapter;
using value_place = std::vector<std::string>;

// The library recurses, and tries every branch. Explaining a refusal also takes memory for each step.
constexpr size_t validation_steps_base = 1'000'000, validation_steps_per_byte = 64,
                 explanation_steps_max = 20'000;
constexpr uintptr_t validation_stack_bytes_max = 1 << 20;

// Of the present check on this thread; the library passes no state to a constraint.
struct validation_budget {
  size_t steps = 0;
  uintptr_t stack_top = 0;
};
thread_local validation_budget budget;
struct budget_spent {};

uintptr_t stack_position() { return reinterpret_cast<uintptr_t>(__builtin_frame_address(0)); }

class plugged_rule final : public rule::PolyConstraint {
public:
  using test = std::function<bool(const Adapter&, const value_place&, ValidationResults*)>;
  explicit plugged_rule(test holds) : holds_(std::move(holds)) {}

  bool validate(const Adapter& value, const value_place& place, ValidationResults* faults) const override {
    if (budget.steps-- == 0 || budget.stack_top > stack_position() + validation_stack_bytes_max)
      throw budget_spent{};
    return holds_(value, place, faults);
  }

private:
  rule::Constraint* cloneInto(void* memory) const override { return new (memory) plugged_rule{holds_}; }
  [[nodiscard]] size_t sizeOf() const override { return sizeof(plugged_rule); }

  test holds_;
};

// The library would read these as negative.
void widen_large_integers(nlohmann::json& value) {
  if (value.is_number_unsigned() && value.get<uint64_t>() > INT64_MAX) value = value.get<double>();
  if (value.is_structured())
    for (auto& part : value)
      widen_large_integers(part);
}

// Discarded if it has a number beyond a double's range.
nlohmann::json parse_for_library(std::string_view text) {
  auto value = json_io::try_parse<nlohmann::json>(text);
  widen_large_integers(value);
  return value;
}

type_set type_of_value(const Adapter& value) {
  if (value.isString()) return string_type;
  if (value.isNumber())
    return std::trunc(value.getNumber()) == value.getNumber() ? integer_type : fraction_type;
  return value.isObject()  ? object_type
         : value.isArray() ? array_type
         : value.isBool()  ? boolean_type
                           : null_type;
}

// Only the text of a fault comes back from the library, so this start also tells its kind.
constexpr std::string_view wrong_type_prefix = "the schema's type is ";

std::string find_value_fault(const node& schema, const text_pattern& pattern, const Adapter& value) {
  if (schema.types == 0) return "the schema allows no value here";
  if (const auto type = type_of_value(value); (type & schema.types) == 0)
    return joined(wrong_type_prefix, type_names(schema.types), ", not ", type_names(type));
  if (pattern && value.isString() && !pattern(value.getString()))
    return joined(in_quotes(value.getString()), " does not match the pattern ",
                  shortened(schema.own->other_values.at("pattern")));
  if (!schema.own || !value.isNumber()) return {};
  auto digits = value.isInteger() ? std::to_string(value.getInteger()) : "";
  if (digits.empty()) append_json_number(digits, value.getDouble());
  return find_number_fault(*schema.own, exact_number::parse(digits).value_or(exact_number{}));
}

// Equal for equal values. The library would compare integers as doubles.
std::string comparison_key(const json_adapter& value) {
  if (value.isInteger()) return std::to_string(value.getInteger());
  if (value.isString()) return joined(value.getString().size(), ":", value.getString());
  if (value.isBool()) return value.getBool() ? "true" : "false";
  if (value.isNull()) return "null";
  std::string out;
  if (value.isArray()) {
    for (const auto& item : value.getArray())
      out.append(comparison_key(item)).push_back(',');
    return joined("[", out, "]");
  }
  if (value.isObject()) {
    for (const auto& [name, member] : value.getObject()) // sorted by name
      out += joined(name.size(), ":", name, comparison_key(member), ",");
    return joined("{", out, "}");
  }
  const double number = value.getDouble();
  if (std::trunc(number) == number && number >= -0x1p63 && number < 0x1p63)
    return std::to_string(static_cast<int64_t>(number));
  append_json_number(out, number);
  return out;
}

bool has_unique_items(const Adapter& value, const value_place& place, ValidationResults* faults) {
  if (!value.isArray()) return true;
  std::set<std::string> seen;
  for (const auto& item : static_cast<const json_adapter&>(value).getArray()) {
    if (seen.insert(comparison_key(item)).second) continue;
    if (faults != nullptr)
      faults->pushError(place, joined("the items must be unique, and [", seen.size(), "] repeats one"));
    return false;
  }
  return true;
}

struct enum_rule {
  std::map<type_set, std::set<std::string>> keys;

  bool operator()(const Adapter& value, const value_place& place, ValidationResults* faults) const {
    const auto found = keys.find(type_of_value(value));
    if (found != keys.end()
        && found->second.contains(comparison_key(static_cast<const json_adapter&>(value))))
      return true;
    if (faults != nullptr) faults->pushError(place, "it is none of the schema's enum values");
    return false;
  }
};

// Faults are listed under the member's name.
bool is_valid_member(const Subschema& schema, const json_adapter& value, const std::string& name,
                     const value_place& place, ValidationResults* faults) {
  if (faults == nullptr) return valijson::Validator{}.validate(schema, value, nullptr);
  ValidationResults inner;
  if (valijson::Validator{}.validate(schema, value, &inner)) return true;
  for (ValidationResults::Error fault; inner.popError(fault);) {
    fault.context.front() = member_step(name);
    fault.context.insert(fault.context.begin(), place.begin(), place.end());
    faults->pushError(fault);
  }
  return false;
}

// Chooses the schemas of each member. The library's own choice would compile every pattern for every record.
struct member_rules {
  std::map<std::string, const Subschema*> by_name;
  std::vector<std::pair<text_pattern, const Subschema*>> by_pattern;
  const Subschema *of_others = nullptr, *of_names = nullptr;

  [[nodiscard]] std::vector<const Subschema*> schemas_of(const std::string& name) const {
    std::vector<const Subschema*> out;
    if (const auto found = by_name.find(name); found != by_name.end()) out.push_back(found->second);
    for (const auto& [matches, schema] : by_pattern)
      if (matches(name)) out.push_back(schema);
    if (out.empty() && of_others != nullptr) out.push_back(of_others);
    return out;
  }

  bool operator()(const Adapter& value, const value_place& place, ValidationResults* faults) const {
    if (!value.isObject()) return true;
    for (const auto& [name, member] : static_cast<const json_adapter&>(value).getObject()) {
      if (of_names != nullptr
          && !is_valid_member(*of_names, json_adapter{nlohmann::json(name)}, name, place, faults))
        return false;
      for (const auto* schema : schemas_of(name))
        if (!is_valid_member(*schema, member, name, place, faults)) return false;
    }
    return true;
  }
};

std::string explain_fault(const ValidationResults::Error& fault, located_faults* located) {
  std::string path;
  for (size_t i = 1; i < fault.context.size(); ++i)
    path += fault.context[i];
  const auto reason = abbreviated(fault.description, 300);
  const bool is_of_type = fault.description.starts_with(wrong_type_prefix);
  if (located != nullptr)
    located->push_back(
        {path, reason, is_of_type ? located_fault::kind::wrong_json_type : located_fault::kind::other});
  return path.empty() ? reason : path.substr(path.starts_with('.') ? 1 : 0) + ": " + reason;
}

// The first of the deepest faults, and then one in each other outermost member, which another branch may have refused.
std::string explain_faults(const ValidationResults& faults, located_faults* located) {
  constexpr size_t explained_members_max = 8;
  std::vector<ValidationResults::Error> by_depth{faults.begin(), faults.end()};
  if (by_depth.empty()) return "it breaks the schema";
  std::ranges::stable_sort(by_depth, std::greater{}, [](const auto& each) { return each.context.size(); });
  if (by_depth.front().context.size() < 2) return explain_fault(by_depth.front(), located);
  std::string out;
  std::set<std::string> members;
  for (const auto& fault : by_depth)
    if (fault.context.size() >= 2 && members.size() < explained_members_max
        && members.insert(fault.context[1]).second)
      out.append(out.empty() ? "" : "; also ").append(explain_fault(fault, located));
  return out;
}

} // namespace

class validator::translation {
public:
  explicit translation(const schema_graph& graph) : unchecked(graph.unsupported) {
    root = translated(graph.root);
    if (!graph.dynamic_text.empty()) {
      unchecked.emplace_back("#: any keyword, because of dynamic references");
      return;
    }
    for (size_t next = 0; next < reached_.size(); ++next) // it grows
      translate(*reached_[next]);
  }

  const Subschema* root = nullptr;
  std::vector<std::string> unchecked;

private:
  // Its constraints follow later. Null for null.
  const Subschema* translated(const node* schema) {
    if (schema == nullptr) return nullptr;
    const auto [found, is_new] = subschemas_.try_emplace(schema->meaning);
    if (is_new) reached_.push_back(schema->meaning);
    return &found->second;
  }

  void add(const rule::Constraint& constraint) { subschemas_.at(present_).addConstraint(constraint); }

  void leave_out(std::string_view keyword) { unchecked.push_back(joined(present_->path(), ": ", keyword)); }

  static const node* child(const node& schema, const char* keyword) {
    return schema.own && schema.own->other_schemas.contains(keyword) ? schema.own->other_schemas.at(keyword)
                                                                     : nullptr;
  }

  template <class Combination>
  void add_combination() {
    Combination combination;
    for (const auto* part : present_->parts)
      combination.addSubschema(translated(part));
    add(combination);
  }

  static uint64_t count_of(const exact_number& limit) {
    const auto digits = limit.text();
    uint64_t count = UINT64_MAX;
    if (digits.find('e') == digits.npos) std::from_chars(digits.data(), digits.data() + digits.size(), count);
    return count;
  }

  template <class Limit>
  void add_limit(const char* keyword, void (Limit::*set)(uint64_t)) {
    const auto found = present_->own->bounds.find(keyword);
    if (found == present_->own->bounds.end()) return;
    Limit limit;
    (limit.*set)(count_of(found->second.limit));
    add(limit);
  }

  void translate(const node& schema) {
    present_ = &schema;
    add_values(schema);
    for (const auto* part : schema.applied_in_place())
      translated(part);
    if (schema.is == node::kind::all_of) add_combination<rule::AllOfConstraint>();
    if (schema.is == node::kind::any_of) add_combination<rule::AnyOfConstraint>();
    if (schema.is == node::kind::one_of) add_combination<rule::OneOfConstraint>();
    add_conditions(schema);
    if (!schema.own) return;
    add_limit("minLength", &rule::MinLengthConstraint::setMinLength);
    add_limit("maxLength", &rule::MaxLengthConstraint::setMaxLength);
    add_limit("minItems", &rule::MinItemsConstraint::setMinItems);
    add_limit("maxItems", &rule::MaxItemsConstraint::setMaxItems);
    add_limit("minProperties", &rule::MinPropertiesConstraint::setMinProperties);
    add_limit("maxProperties", &rule::MaxPropertiesConstraint::setMaxProperties);
    add_members(*schema.own);
    add_requirements(*schema.own);
    add_items(*schema.own);
    for (const auto* keyword : {"unevaluatedProperties", "unevaluatedItems"})
      if (child(schema, keyword) != nullptr) leave_out(keyword);
    if (schema.own->other_values.contains("format"))
      add_format(json_io::parse<nlohmann::json>(schema.own->other_values.at("format")).get<std::string>());
  }

  void add_format(const std::string& name) {
    const auto fits = compile_format(name);
    if (!fits) leave_out("format " + name);
    if (!fits || !*fits) return;
    add(plugged_rule{
        [fits = *fits, name](const Adapter& value, const value_place& place, ValidationResults* faults) {
          if (!value.isString() || fits(value.getString())) return true;
          if (faults != nullptr)
            faults->pushError(place, joined(in_quotes(value.getString()), " is not in the format ", name));
          return false;
        }});
  }

  void add_values(const node& schema) {
    text_pattern pattern;
    if (schema.own && schema.own->other_values.contains("pattern")) {
      pattern = compile_pattern(
          json_io::parse<nlohmann::json>(schema.own->other_values.at("pattern")).get<std::string>());
      if (!pattern) leave_out("pattern");
    }
    add(plugged_rule{
        [&schema, pattern](const Adapter& value, const value_place& place, ValidationResults* faults) {
          const auto fault = find_value_fault(schema, pattern, value);
          if (!fault.empty() && faults != nullptr) faults->pushError(place, fault);
          return fault.empty();
        }});
    if (!schema.own || !schema.own->values) return;
    enum_rule allowed;
    for (const auto& each : *schema.own->values)
      if (const auto value = parse_for_library(each.first); !value.is_discarded())
        allowed.keys[type_of_value(json_adapter{value})].insert(comparison_key(json_adapter{value}));
    add(plugged_rule{std::move(allowed)});
  }

  void add_members(const constraints& rules) {
    member_rules members{
        {}, {}, translated(rules.additional_properties), translated(child(*present_, "propertyNames"))};
    for (const auto& [name, schema] : rules.properties)
      members.by_name.emplace(name, translated(schema));
    for (const auto& [text, schema] : rules.pattern_properties) {
      if (auto pattern = compile_pattern(text)) {
        members.by_pattern.emplace_back(std::move(pattern), translated(schema));
      } else {
        leave_out("patternProperties");
        members.of_others = nullptr;
      }
    }
    add(plugged_rule{std::move(members)});
  }

  void add_requirements(const constraints& rules) {
    rule::RequiredConstraint required;
    for (const auto& name : rules.required)
      required.addRequiredProperty(name);
    if (!rules.required.empty()) add(required);
    if (rules.dependent_required.empty() && rules.dependent_schemas.empty()) return;
    rule::DependenciesConstraint dependent;
    for (const auto& [name, others] : rules.dependent_required)
      dependent.addPropertyDependencies(name, others);
    for (const auto& [name, schema] : rules.dependent_schemas)
      dependent.addSchemaDependency(name, translated(schema));
    add(dependent);
  }

  void add_items(const constraints& rules) {
    if (!rules.first_items.empty() || rules.further_items != nullptr) {
      rule::LinearItemsConstraint items;
      for (const auto* schema : rules.first_items)
        items.addItemSubschema(translated(schema));
      items.setAdditionalItemsSubschema(rules.further_items != nullptr ? translated(rules.further_items)
                                                                       : &anything_);
      add(items);
    }
    if (rules.other_values.contains("uniqueItems")) add(plugged_rule{has_unique_items});
    const auto* wanted = child(*present_, "contains");
    if (wanted == nullptr) return;
    const auto least = count_of(rules.bounds.at("minContains").limit);
    const auto most =
        rules.bounds.contains("maxContains") ? count_of(rules.bounds.at("maxContains").limit) : UINT64_MAX;
    add(plugged_rule{[schema = translated(wanted), least,
                      most](const Adapter& value, const value_place& place, ValidationResults* faults) {
      if (!value.isArray()) return true;
      uint64_t count = 0;
      for (const auto& item : static_cast<const json_adapter&>(value).getArray())
        count += valijson::Validator{}.validate(*schema, item, nullptr) ? 1 : 0;
      if (count >= least && count <= most) return true;
      if (faults != nullptr)
        faults->pushError(
            place, joined(count, " items fit the schema of contains, and at ",
                          count < least ? joined("least ", least, " must") : joined("most ", most, " may")));
      return false;
    }});
  }

  void add_conditions(const node& schema) {
    if (schema.own && schema.own->negated != nullptr) {
      rule::NotConstraint negation;
      negation.setSubschema(translated(schema.own->negated));
      add(negation);
    }
    if (child(schema, "if") == nullptr) return;
    rule::ConditionalConstraint condition;
    condition.setIfSubschema(translated(child(schema, "if")));
    condition.setThenSubschema(translated(child(schema, "then")));
    condition.setElseSubschema(translated(child(schema, "else")));
    add(condition);
  }

  Subschema anything_;
  std::map<const node*, Subschema> subschemas_;
  std::vector<const node*> reached_;
  const node* present_ = nullptr;
};

validator::validator(const schema_graph& graph) : translation_(std::make_unique<translation>(graph)) {}
validator::~validator() = default;

const std::vector<std::string>& validator::unchecked() const { return translation_->unchecked; }

result<void> validator::check(std::string_view json, located_faults* located) const {
  const auto value = parse_for_library(json);
  if (value.is_discarded())
    return error{ec::invalid_record, "a number is too large to be checked: write it as a string"};
  const auto is_valid = [&](size_t steps, ValidationResults* faults) -> std::optional<bool> {
    budget = {steps, stack_position()};
    try {
      return valijson::Validator{}.validate(*translation_->root, json_adapter{value}, faults);
    } catch (const budget_spent&) {
      return std::nullopt;
    }
  };
  const auto verdict = is_valid(validation_steps_base + validation_steps_per_byte * json.size(), nullptr);
  if (!verdict)
    return error{ec::invalid_record, "the schema's combinations take too many steps for this value"};
  if (*verdict) return {};
  ValidationResults faults;
  is_valid(explanation_steps_max, &faults);
  return error{ec::invalid_record, explain_faults(faults, located)};
}

} // namespace pessoa::registry::json_schema
