#include "services/registry/formats/doubts.hpp"
#include "services/registry/formats/outline.hpp"
#include "services/registry/formats/parsers.hpp"
#include "services/registry/formats/schema_columns.hpp"
#include "services/registry/json_schema/columns.hpp"
#include "services/registry/json_schema/comparison.hpp"
#include "services/registry/json_schema/json_value.hpp"
#include "services/registry/json_schema/validator.hpp"

#include <mutex>

namespace pessoa::registry {

namespace {

result<void> append_record(std::string_view text, std::string& line) {
  if (text.size() > output_bytes_max)
    return error{ec::invalid_record, "the data has more than " + std::to_string(output_bytes_max) + " bytes"};
  return json_schema::append_compact(text, line);
}

// Requires: compact JSON.
json_schema::type_set types_of(std::string_view json) {
  using namespace json_schema;
  const char first = json.front();
  if (first == '{' || first == '[') return first == '{' ? object_type : array_type;
  if (first == 't' || first == 'f') return boolean_type;
  return first == '"' ? string_type : first == 'n' ? null_type : number_type;
}

void add_to_outline(const std::string& path, const json_schema::json_value& value, schema_outline& out) {
  if (value.is != json_schema::json_value::kind::object || value.parts.empty()) {
    out[path] = value.normal_form();
    return;
  }
  for (const auto& member : value.parts)
    add_to_outline(outline_path(path, member.name), member, out);
}

class parsed_json_schema final : public parsed_schema {
public:
  explicit parsed_json_schema(std::unique_ptr<json_schema::schema_graph> graph) : graph_(std::move(graph)) {}

  [[nodiscard]] schema_format format() const override { return schema_format::json; }
  [[nodiscard]] std::string normal_form() const override { return graph_->normal_form; }
  [[nodiscard]] schema_outline outline(leeway /*allowed*/) const override {
    schema_outline out;
    add_to_outline("#", json_schema::parse_json(graph_->normal_form).value(), out);
    return out;
  }
  [[nodiscard]] std::vector<std::string> why_cannot_read(const parsed_schema& writer) const override {
    return json_schema::incompatibilities(*graph_, *static_cast<const parsed_json_schema&>(writer).graph_);
  }

  [[nodiscard]] const json_schema::schema_graph& graph() const { return *graph_; }

  result<void> decode(std::string_view data, std::string& json) const override {
    return append_record(data, json);
  }
  [[nodiscard]] std::vector<std::string> unchecked_constraints() const override {
    return validator().unchecked();
  }

  [[nodiscard]] std::vector<std::string> member_names(std::string_view /*message*/) const override {
    std::vector<std::string> names;
    std::set<const json_schema::node*> seen;
    for (std::vector open{graph_->root}; !open.empty();) {
      const auto* next = open.back();
      open.pop_back();
      if (!seen.insert(next).second) continue;
      open.insert(open.end(), next->parts.begin(), next->parts.end());
      if (next->own)
        for (const auto& each : next->own->properties)
          names.push_back(each.first);
    }
    return names;
  }

private:
  result<void> append_encoded(std::string_view json, std::string_view /*message*/, std::string& data,
                              record_checks checks) const override {
    const auto start = data.size();
    PESSOA_CHECK(append_record(json, data));
    // Tools learn from this refusal that the key 123 is meant as a string.
    const auto allowed = graph_->root->meaning->types;
    if ((types_of(std::string_view{data}.substr(start)) & allowed) != 0)
      return checks.constraints ? validator().check(json, checks.faults) : result<void>{};
    return error{ec::invalid_record, "the schema's type is " + json_schema::type_names(allowed)};
  }

  // Only encoders need one.
  [[nodiscard]] const json_schema::validator& validator() const {
    std::call_once(validator_made_, [this] { validator_.emplace(*graph_); });
    return *validator_;
  }

  std::unique_ptr<const json_schema::schema_graph> graph_;
  mutable std::once_flag validator_made_;
  mutable std::optional<json_schema::validator> validator_;
};

} // namespace

result<schema_ptr> parse_json_schema(std::string_view text, const std::vector<dependency>& dependencies) {
  PESSOA_TRY(auto graph, json_schema::read_graph(text, dependencies));
  return schema_ptr{std::make_shared<parsed_json_schema>(std::move(graph))};
}

std::vector<std::string> overlapping_json_branches(const parsed_schema& next, const parsed_schema& former) {
  return json_schema::overlapping_branches(dynamic_cast<const parsed_json_schema&>(next).graph(),
                                           dynamic_cast<const parsed_json_schema&>(former).graph());
}

bool is_open_json_object(const parsed_schema& schema) {
  const auto& rules = dynamic_cast<const parsed_json_schema&>(schema).graph().root->meaning->own;
  if (!rules || rules->properties.empty()) return false;
  const auto* others = rules->additional_properties;
  return others == nullptr
         || (others->types == json_schema::all_types && !others->own && others->parts.empty());
}

std::optional<types::record_description> describe_json_schema_columns(const parsed_schema& schema) {
  return json_schema::columns_of(*dynamic_cast<const parsed_json_schema&>(schema).graph().root);
}

} // namespace pessoa::registry
