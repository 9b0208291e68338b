// A JSON Schema and its dependencies as a graph, in which the drafts' spellings are one and references are edges.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/json_schema/exact_number.hpp"

#include <deque>
#include <map>
#include <set>

namespace pessoa::registry::json_schema {

using type_set = unsigned;
inline constexpr type_set null_type = 1, boolean_type = 2, integer_type = 4, fraction_type = 8,
                          string_type = 16, array_type = 32, object_type = 64,
                          number_type = integer_type | fraction_type, all_types = 127;

// Such as "null, number".
std::string type_names(type_set types);
// The types of the values that a keyword constrains.
type_set types_under(std::string_view keyword);

struct node;

struct bound {
  exact_number limit;
  bool exclusive = false;
};

// The keywords of one schema, other than its type, combinations and references. A null node is an absent keyword.
struct constraints {
  std::optional<std::map<std::string, type_set>> values; // enum and const, in normal form
  std::map<std::string, bound> bounds; // by keyword; those that start with "min" are lower ones
  std::optional<exact_number> multiple_of;

  std::map<std::string, const node*> properties, pattern_properties, dependent_schemas;
  const node* additional_properties = nullptr;
  std::set<std::string> required;
  std::map<std::string, std::set<std::string>> dependent_required;

  std::vector<const node*> first_items;
  const node* further_items = nullptr;

  const node* negated = nullptr;
  // Constraints that must stay as they are, by keyword.
  std::map<std::string, std::string> other_values;
  std::map<std::string, const node*> other_schemas;
};

struct node {
  enum class kind : uint8_t { plain, all_of, any_of, one_of };

  kind is = kind::plain;
  bool has_default = false;
  type_set types = all_types;       // no value of another type is valid
  std::unique_ptr<constraints> own; // of a plain node; null if it has none
  std::vector<const node*> parts;   // of the others
  const node* meaning = this;       // behind references and combinations of one part

  const node* parent = nullptr;
  std::string step; // from the parent's path

  // Such as "#/properties/id", after the name of the dependency, if it lies in one.
  [[nodiscard]] std::string path() const;
  // The schemas that apply to the same value as this one. They form no cycle.
  [[nodiscard]] std::vector<const node*> applied_in_place() const;
};

struct schema_graph {
  std::deque<node> nodes;
  const node* root = nullptr;
  std::string normal_form;
  // The normal forms of all documents if the target of a dynamic reference depends on the way to it; otherwise empty.
  std::string dynamic_text;
  std::vector<std::string> unsupported; // the places whose meaning validators differ on, as "PATH: KEYWORD"
};

// Error: invalid_argument.
result<std::unique_ptr<schema_graph>> read_graph(std::string_view text,
                                                 const std::vector<dependency>& dependencies);

} // namespace pessoa::registry::json_schema
