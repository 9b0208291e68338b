#include "services/registry/json_schema/schema_graph.hpp"

#include "schema/base/text.hpp"
#include "services/registry/json_schema/keywords.hpp"
#include "services/registry/json_schema/uri.hpp"

#include <algorithm>
#include <charconv>
#include <unordered_map>

namespace pessoa::registry::json_schema {

namespace {

using kind = json_value::kind;

constexpr size_t uri_bytes_max = 2000;

// Ends read_graph(), from any depth.
struct invalid_schema {
  std::string message;
};

[[noreturn]] void refuse(const node& at, const std::string& why) {
  throw invalid_schema{at.path() + ": " + why};
}

std::string escaped(std::string_view name) {
  const auto quoted = quoted_excerpt(name);
  return quoted.substr(1, quoted.size() - 2);
}

std::string pointer_step(std::string_view name) {
  std::string step = "/";
  for (const char c : escaped(name))
    step += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
  return step;
}

const json_value* follow_pointer(const json_value* at, std::string_view pointer) {
  for (auto name : split_at(pointer.substr(1), '/')) {
    for (size_t tilde = 0; (tilde = name.find('~', tilde)) != std::string::npos; ++tilde)
      name.replace(tilde, 2, name[tilde + 1] == '1' ? "/" : "~");
    size_t index = at->parts.size();
    const char* end = name.data() + name.size();
    const bool is_index = at->is == kind::array && std::from_chars(name.data(), end, index).ptr == end;
    at = is_index && index < at->parts.size() ? &at->parts[index] : at->find(name);
    if (!at) break;
  }
  return at;
}

std::pair<std::string_view, std::string_view> split_fragment(std::string_view uri) {
  const auto mark = uri.find('#');
  return {uri.substr(0, mark), mark == std::string_view::npos ? "" : uri.substr(mark + 1)};
}

std::set<std::string> names_in(const json_value& array) {
  std::set<std::string> names;
  for (const auto& name : array.parts)
    names.insert(name.text);
  return names;
}

constraints& own(node& plain) {
  if (!plain.own) plain.own = std::make_unique<constraints>();
  return *plain.own;
}

// A document, or a schema with an $id.
struct resource {
  std::string uri;
  draft version = draft::unnamed;
  const json_value* json = nullptr;
  const node* root = nullptr;
  std::map<std::string, const node*> anchors = {};
};

// A schema that is being read.
struct place {
  const json_value& json;
  resource& in;
  node& whole;

  [[nodiscard]] const json_value* operator[](std::string_view keyword) const {
    return find_keyword(json, keyword, in.version);
  }
};

void read_values(const place& at, node& plain) {
  if (const auto* type = at["type"]) plain.types = types_named(*type);
  const auto *listed = at["enum"], *only = at["const"];
  if (!listed && !only) return;
  auto& values = own(plain).values.emplace();
  if (listed)
    for (const auto& value : listed->parts)
      values.emplace(value.normal_form(), type_of(value));
  if (only) {
    const bool is_possible = !listed || values.contains(only->normal_form());
    values.clear();
    if (is_possible) values.emplace(only->normal_form(), type_of(*only));
  }
  type_set types = 0;
  for (const auto& value : values)
    types |= value.second;
  plain.types &= types;
}

void read_bounds(const place& at, node& plain) {
  for (const char* keyword : {"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems",
                              "minProperties", "maxProperties"})
    if (const auto* limit = at[keyword]) own(plain).bounds[keyword] = {number_of(*limit)};
  if (at["contains"]) {
    const auto* least = at["minContains"];
    own(plain).bounds["minContains"] = {least ? number_of(*least) : *exact_number::parse("1")};
    if (const auto* most = at["maxContains"]) own(plain).bounds["maxContains"] = {number_of(*most)};
  }
  for (const bool is_lower : {true, false}) {
    const auto* exclusive = at[is_lower ? "exclusiveMinimum" : "exclusiveMaximum"];
    if (!exclusive) continue;
    auto& bounds = own(plain).bounds;
    const char* keyword = is_lower ? "minimum" : "maximum";
    const auto inclusive = bounds.find(keyword);
    if (exclusive->is == kind::boolean) { // draft 4
      if (inclusive != bounds.end()) inclusive->second.exclusive = exclusive->text == "true";
    } else if (const auto limit = number_of(*exclusive);
               inclusive == bounds.end()
               || (is_lower ? limit >= inclusive->second.limit : limit <= inclusive->second.limit)) {
      bounds[keyword] = {limit, true};
    }
  }
  if (const auto* factor = at["multipleOf"]) own(plain).multiple_of = number_of(*factor);
}

class graph_reader {
public:
  explicit graph_reader(schema_graph& graph) : graph_(graph) {}

  const node* add_document(const std::string& name, const json_value& json) {
    auto& document =
        resources_.emplace_back(resource{.uri = resolve_uri("", split_fragment(name).first), .json = &json});
    by_uri_.emplace(document.uri, &document);
    return add_schema(json, document, nullptr, escaped(name) + "#");
  }

  // A target outside the known keywords is read only now, and may have references itself.
  void resolve_references() {
    for (; !references_.empty(); references_.pop_front())
      references_.front().from->parts = {target_of(references_.front())};
  }

  // Gives each combination its types and meaning, after those of its parts.
  void finish() {
    std::unordered_map<const node*, std::vector<node*>> users;
    std::unordered_map<const node*, size_t> waiting;
    std::vector<node*> ready;
    for (auto& next : graph_.nodes) {
      const auto applied = next.applied_in_place();
      for (const auto* part : applied)
        users[part].push_back(&next);
      if (applied.empty())
        ready.push_back(&next);
      else
        waiting[&next] = applied.size();
    }
    while (!ready.empty()) {
      auto* next = ready.back();
      ready.pop_back();
      summarize(*next);
      if (const auto found = users.find(next); found != users.end())
        for (auto* user : found->second)
          if (--waiting[user] == 0) ready.push_back(user);
    }
    for (const auto& next : graph_.nodes)
      if (const auto found = waiting.find(&next); found != waiting.end() && found->second > 0)
        refuse(next, "its $ref leads in a circle that passes no property or item");
  }

  [[nodiscard]] bool has_dynamic_targets() const { return has_dynamic_targets_; }

private:
  struct open_reference {
    node* from;
    resource* in;
    const json_value* keyword;
  };

  static void summarize(node& combination) {
    if (combination.is == node::kind::plain) return;
    const bool needs_all = combination.is == node::kind::all_of;
    combination.types = needs_all ? all_types : 0;
    for (const auto* part : combination.parts)
      combination.types = needs_all ? combination.types & part->types : combination.types | part->types;
    if (combination.parts.size() == 1) combination.meaning = combination.parts.front()->meaning;
  }

  node& add_node(node::kind is, const node* parent, std::string step) {
    auto& added = graph_.nodes.emplace_back();
    added.is = is;
    added.parent = parent;
    added.step = std::move(step);
    return added;
  }

  const node* add_schema(const json_value& json, resource& outer, const node* parent, std::string step) {
    if (const auto known = by_json_.find(&json); known != by_json_.end()) return known->second;
    auto& whole = add_node(node::kind::plain, parent, std::move(step));
    by_json_.emplace(&json, &whole);
    if (!outer.root) outer.root = &whole;
    if (json.is == kind::boolean) {
      whole.types = json.text == "true" ? all_types : 0;
      return &whole;
    }
    if (json.is != kind::object) refuse(whole, "a JSON Schema is an object, true or false");
    const place at{json, enter(json, outer, whole), whole};
    if (const auto wrong = wrong_keyword(json, at.in.version); !wrong.empty()) refuse(whole, wrong);
    note_unsupported(at, &at.in != &outer);
    whole.has_default = at["default"] != nullptr;
    add_anchors(at);
    add_members(at, "definitions");
    add_members(at, "$defs");

    auto parts = add_combinations(at);
    auto& plain = parts.empty() ? whole : add_node(node::kind::plain, &whole, "");
    read_values(at, plain);
    read_bounds(at, plain);
    read_object(at, plain);
    read_array(at, plain);
    read_others(at, plain, !parts.empty());
    if (parts.empty()) return &whole;
    // Up to draft 7, a $ref hides the keywords beside it.
    if (at["$ref"] && at.in.version <= draft::v7)
      parts.resize(1);
    else if (plain.own || plain.types != all_types)
      parts.insert(parts.begin(), &plain);
    whole.is = node::kind::all_of;
    whole.parts = std::move(parts);
    return &whole;
  }

  void note_unsupported(const place& at, bool begins_resource) {
    const auto note = [&](const char* what) { graph_.unsupported.push_back(at.whole.path() + ": " + what); };
    const auto* dialect = at.json.find("$schema");
    if (at.json.find("$vocabulary")) note("$vocabulary");
    if (dialect && dialect->text.find("//json-schema.org/") == std::string::npos)
      note("a $schema of another dialect");
    if (begins_resource && at["$ref"] && at.in.version <= draft::v7)
      note("$id beside $ref, in a draft up to 7");
  }

  // The resource of the schema's own keywords.
  resource& enter(const json_value& json, resource& outer, const node& whole) {
    const auto* named = json.find("$schema");
    const auto version = named ? draft_named(named->text) : outer.version;
    if (outer.json == &json) outer.version = version;
    const auto* id = json.find("$id");
    if (!id && (version == draft::v4 || (version == draft::unnamed && outer.json == &json)))
      id = json.find("id");
    if (!id || id->is != kind::string) return outer;
    const auto [uri, anchor] = split_fragment(id->text);
    auto* in = &outer;
    if (!uri.empty()) {
      auto resolved = resolve_uri(outer.uri, uri);
      if (resolved.size() > uri_bytes_max)
        refuse(whole, "its $id is longer than " + std::to_string(uri_bytes_max) + " bytes");
      if (outer.json != &json) in = &resources_.emplace_back(resource{{}, version, &json, &whole});
      in->uri = std::move(resolved);
      by_uri_.emplace(in->uri, in);
    }
    if (!anchor.empty()) in->anchors.emplace(anchor, &whole);
    return *in;
  }

  void add_anchors(const place& at) {
    for (const char* keyword : {"$anchor", "$dynamicAnchor"})
      if (const auto* anchor = at[keyword]) at.in.anchors.emplace(anchor->text, &at.whole);
    for (const char* keyword : {"$dynamicAnchor", "$recursiveAnchor"})
      if (const auto* anchor = at[keyword]; anchor && !dynamic_anchors_.insert(anchor->text).second)
        has_dynamic_targets_ = true;
  }

  // These three return nothing for an absent keyword.
  const node* add_child(const place& at, const std::string& keyword) {
    const auto* json = at[keyword];
    return json ? add_schema(*json, at.in, &at.whole, "/" + keyword) : nullptr;
  }
  std::vector<const node*> add_elements(const place& at, const std::string& keyword) {
    std::vector<const node*> added;
    if (const auto* json = at[keyword])
      for (const auto& element : json->parts)
        added.push_back(
            add_schema(element, at.in, &at.whole, "/" + keyword + "/" + std::to_string(added.size())));
    return added;
  }
  std::map<std::string, const node*> add_members(const place& at, const std::string& keyword) {
    std::map<std::string, const node*> added;
    if (const auto* json = at[keyword])
      for (const auto& member : json->parts)
        if (member.is != kind::array)
          added[member.name] =
              add_schema(member, at.in, &at.whole, "/" + keyword + pointer_step(member.name));
    return added;
  }

  // A $ref comes first.
  std::vector<const node*> add_combinations(const place& at) {
    std::vector<const node*> parts;
    for (const char* keyword : {"$ref", "$dynamicRef", "$recursiveRef"})
      if (const auto* uri = at[keyword]) {
        references_.push_back({&add_node(node::kind::all_of, &at.whole, ""), &at.in, uri});
        parts.push_back(references_.back().from);
      }
    for (const auto* part : add_elements(at, "allOf"))
      parts.push_back(part);
    for (const std::string keyword : {"anyOf", "oneOf"})
      if (at[keyword]) {
        auto& choice =
            add_node(keyword == "anyOf" ? node::kind::any_of : node::kind::one_of, &at.whole, "/" + keyword);
        choice.parts = add_elements(at, keyword);
        parts.push_back(&choice);
      }
    return parts;
  }

  void read_object(const place& at, node& plain) {
    if (at["properties"]) own(plain).properties = add_members(at, "properties");
    if (at["patternProperties"]) own(plain).pattern_properties = add_members(at, "patternProperties");
    if (const auto* rest = add_child(at, "additionalProperties")) own(plain).additional_properties = rest;
    if (const auto* names = at["required"]) own(plain).required = names_in(*names);
    for (const char* keyword : {"dependentSchemas", "dependentRequired", "dependencies"}) {
      const auto* json = at[keyword];
      if (!json) continue;
      own(plain).dependent_schemas.merge(add_members(at, keyword));
      for (const auto& member : json->parts)
        if (member.is == kind::array) own(plain).dependent_required[member.name].merge(names_in(member));
    }
  }

  void read_array(const place& at, node& plain) {
    const auto* items = at["items"];
    if (items && items->is == kind::array) {
      if (at["prefixItems"]) refuse(at.whole, "items must be one schema beside prefixItems");
      own(plain).first_items = add_elements(at, "items");
      own(plain).further_items = add_child(at, "additionalItems");
      return;
    }
    if (at["prefixItems"]) own(plain).first_items = add_elements(at, "prefixItems");
    if (items) own(plain).further_items = add_child(at, "items");
    // The drafts ignore it here, but not all validators do.
    if (const auto* rest = add_child(at, "additionalItems"))
      own(plain).other_schemas["additionalItems"] = rest;
  }

  void read_others(const place& at, node& plain, bool is_combined) {
    if (const auto* negated = add_child(at, "not")) own(plain).negated = negated;
    for (const char* keyword : {"pattern", "format", "contentEncoding", "contentMediaType"})
      if (const auto* value = at[keyword]) own(plain).other_values[keyword] = value->normal_form();
    if (const auto* unique = at["uniqueItems"]; unique && unique->text == "true")
      own(plain).other_values["uniqueItems"] = unique->text;
    for (const char* keyword : {"if", "then", "else", "contains", "propertyNames", "contentSchema"})
      if (const auto* schema = add_child(at, keyword)) own(plain).other_schemas[keyword] = schema;

    // Where no other schema evaluates anything, these two are additionalProperties and items.
    const bool is_alone = !is_combined && !at["if"] && (!plain.own || plain.own->dependent_schemas.empty());
    if (const auto* rest = add_child(at, "unevaluatedProperties"); rest && !own(plain).additional_properties)
      (is_alone ? own(plain).additional_properties : own(plain).other_schemas["unevaluatedProperties"]) =
          rest;
    if (const auto* rest = add_child(at, "unevaluatedItems"); rest && !own(plain).further_items)
      (is_alone && !at["contains"] ? own(plain).further_items
                                   : own(plain).other_schemas["unevaluatedItems"]) = rest;
  }

  const node* target_of(const open_reference& reference) {
    const auto [uri, fragment] = split_fragment(reference.keyword->text);
    const auto described = reference.keyword->name + " " + quoted_excerpt(reference.keyword->text);
    auto* in = reference.in;
    if (!uri.empty()) {
      auto found = by_uri_.find(resolve_uri(in->uri, uri));
      // A reference is named as its $ref is written, whatever the $id around it is.
      if (found == by_uri_.end()) found = by_uri_.find(resolve_uri("", uri));
      if (found == by_uri_.end())
        refuse(*reference.from, described
                                    + " is not in this schema, and no URL or file is opened: register that "
                                    + "schema, and name it as the reference " + quoted_excerpt(uri));
      in = found->second;
    }
    const auto name = percent_decode(fragment, bad_escape::keep).value_or("");
    if (name.empty()) return in->root;
    if (name.starts_with('/'))
      if (const auto* json = follow_pointer(in->json, name))
        return add_schema(*json, *in, in->root, escaped(fragment));
    const auto anchor = in->anchors.find(name);
    if (anchor == in->anchors.end()) refuse(*reference.from, described + " points to nothing");
    return anchor->second;
  }

  schema_graph& graph_;
  std::deque<resource> resources_;
  std::map<std::string, resource*> by_uri_;
  std::unordered_map<const json_value*, const node*> by_json_;
  std::deque<open_reference> references_;
  std::set<std::string> dynamic_anchors_;
  bool has_dynamic_targets_ = false;
};

} // namespace

std::string node::path() const { return parent ? parent->path() + step : step; }

std::vector<const node*> node::applied_in_place() const {
  auto applied = parts;
  if (!own) return applied;
  if (own->negated) applied.push_back(own->negated);
  for (const auto& dependent : own->dependent_schemas)
    applied.push_back(dependent.second);
  for (const auto& [keyword, schema] : own->other_schemas)
    if (keyword == "if" || keyword == "then" || keyword == "else") applied.push_back(schema);
  return applied;
}

result<std::unique_ptr<schema_graph>> read_graph(std::string_view text,
                                                 const std::vector<dependency>& dependencies) {
  auto graph = std::make_unique<schema_graph>();
  graph_reader reader{*graph};
  PESSOA_TRY(const auto json, parse_json(text));
  graph->normal_form = json.normal_form();
  std::deque<json_value> referenced;
  try {
    graph->root = reader.add_document("", json);
    for (const auto& [name, its_text] : dependencies) {
      auto parsed = parse_json(its_text);
      if (!parsed.ok())
        throw invalid_schema{"in the reference " + quoted_excerpt(name) + ", " + parsed.error().message};
      reader.add_document(name, referenced.emplace_back(std::move(parsed).value()));
    }
    reader.resolve_references();
    reader.finish();
  } catch (const invalid_schema& fault) {
    return error{ec::invalid_argument, fault.message};
  }
  if (reader.has_dynamic_targets()) {
    graph->dynamic_text = graph->normal_form;
    for (const auto& document : referenced)
      graph->dynamic_text += document.normal_form();
  }
  return graph;
}

} // namespace pessoa::registry::json_schema
