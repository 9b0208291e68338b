#include "services/registry/avro/outline.hpp"

#include "schema/base/json_io.hpp"
#include "services/registry/formats/outline.hpp"

#include <nlohmann/json.hpp>

#include <cmath>

namespace pessoa::registry::avro {

namespace {

class outline_builder {
public:
  explicit outline_builder(leeway allowed) : is_generated_(allowed == leeway::generated) {}

  schema_outline run(const std::vector<std::string>& normal_forms) && {
    definition root;
    for (const auto& text : normal_forms) {
      root = {json_io::parse<nlohmann::json>(text), {}};
      extract_definitions(root.node, root.uses);
    }
    out_["the type"] = json_io::print(root.node);
    for (auto& open = root.uses; !open.empty();) {
      auto next = named_.extract(open.back());
      open.pop_back();
      if (!next) continue;
      add(outline_path("", next.key()), next.mapped().node);
      open.insert(open.end(), next.mapped().uses.begin(), next.mapped().uses.end());
    }
    return std::move(out_);
  }

private:
  struct definition {
    nlohmann::json node;
    std::vector<std::string> uses;
  };

  // Leaves the names of named types in their place.
  void extract_definitions(nlohmann::json& node, std::vector<std::string>& uses) {
    if (node.is_array()) {
      for (auto& branch : node)
        extract_definitions(branch, uses);
    } else if (node.is_object()) {
      extract_from_object(node, uses);
    } else {
      node = uses.emplace_back(full_name(node));
    }
  }

  void extract_from_object(nlohmann::json& node, std::vector<std::string>& uses) {
    const auto is = node["type"].get<std::string>();
    const bool has_fields = is == "record" || is == "error";
    if (has_fields || is == "enum" || is == "fixed") {
      definition made{std::move(node), {}};
      if (has_fields)
        for (auto& member : made.node["fields"])
          extract_definitions(member["type"], made.uses);
      node = uses.emplace_back(full_name(made.node["name"]));
      named_.emplace(uses.back(), std::move(made));
      return;
    }
    extract_definitions(node[is == "array" ? "items" : is == "map" ? "values" : "type"], uses);
    if (!is_generated_) return;
    // Java adds the first, and drops the others from types without a name.
    for (const auto* attribute : {"avro.java.string", "doc", "name", "namespace", "aliases", "size"})
      node.erase(attribute);
    if (node.size() == 1 || named_.contains(node["type"].get<std::string>()))
      node = nlohmann::json(node["type"]);
  }

  static std::string full_name(const nlohmann::json& spelling) {
    const auto& name = spelling.get_ref<const std::string&>();
    return name.substr(name.starts_with('.') ? 1 : 0);
  }

  // Generators read 1, 1.0 and "1" as one number.
  static void normalize_default(nlohmann::json& member) {
    if (!member.contains("default")) return;
    auto& value = member["default"];
    if (value.is_string() && (member["type"] == "float" || member["type"] == "double"))
      if (auto number = json_io::try_parse<nlohmann::json>(value.get<std::string>()); number.is_number())
        value = std::move(number);
    if (value.is_number() && std::abs(value.get<double>()) < 0x1p53) value = value.get<double>();
  }

  void add(const std::string& path, nlohmann::json& node) {
    if (node["type"] == "record" || node["type"] == "error")
      for (auto& member : node["fields"]) {
        const auto name = member["name"].get<std::string>();
        if (is_generated_) normalize_default(member);
        add_attributes(outline_path(path, name), member);
        member = name;
      }
    add_attributes(path, node);
  }

  void add_attributes(const std::string& path, const nlohmann::json& node) {
    for (const auto& each : node.items())
      if (each.key() != "name" && (each.key() != "doc" || each.value().is_string()))
        out_[outline_path(path, each.key())] = json_io::print(each.value());
  }

  bool is_generated_;
  std::map<std::string, definition> named_;
  schema_outline out_;
};

} // namespace

schema_outline outline_of(const std::vector<std::string>& normal_forms, leeway allowed) {
  return outline_builder{allowed}.run(normal_forms);
}

} // namespace pessoa::registry::avro
