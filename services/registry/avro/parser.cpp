// Reads an Avro schema's text into types, and rewrites it into its normal form on the way.
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "services/registry/avro/columns.hpp"
#include "services/registry/avro/decoder.hpp"
#include "services/registry/avro/encoder.hpp"
#include "services/registry/avro/outline.hpp"
#include "services/registry/avro/resolution.hpp"
#include "services/registry/avro/wording.hpp"
#include "services/registry/formats/doubts.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/parsers.hpp"
#include "services/registry/formats/schema_columns.hpp"

#include <nlohmann/json.hpp>

#include <charconv>
#include <cmath>
#include <deque>

namespace pessoa::registry {

namespace avro {

namespace {

using json = nlohmann::json;

// A long namespace is copied into each name that it qualifies.
constexpr size_t name_bytes_max = size_t{16} << 20U;

struct logical_rule {
  std::string_view name;
  kind on;
  logical_kind is;
  int32_t scale = 0;
  size_t size = 0;
};
constexpr logical_rule logical_rules[] = {
    {"big-decimal", kind::bytes, logical_kind::big_decimal},
    {"uuid", kind::string, logical_kind::uuid},
    {"uuid", kind::fixed, logical_kind::uuid, 0, 16},
    {"duration", kind::fixed, logical_kind::duration, 0, 12},
    {"date", kind::int32, logical_kind::date},
    {"time-millis", kind::int32, logical_kind::time, 3},
    {"time-micros", kind::int64, logical_kind::time, 6},
    {"timestamp-millis", kind::int64, logical_kind::instant, 3},
    {"timestamp-micros", kind::int64, logical_kind::instant, 6},
    {"timestamp-nanos", kind::int64, logical_kind::instant, 9},
    {"local-timestamp-millis", kind::int64, logical_kind::local_timestamp, 3},
    {"local-timestamp-micros", kind::int64, logical_kind::local_timestamp, 6},
    {"local-timestamp-nanos", kind::int64, logical_kind::local_timestamp, 9},
};

// Without the library's prefix, and without its quotation, which may end within a character.
std::string_view reason_in(const json::parse_error& fault) {
  std::string_view text = fault.what();
  if (const auto dash = text.find(" - "); dash != text.npos) text.remove_prefix(dash + 3);
  return text.substr(0, text.find("; last read"));
}

const std::string* text_at(const json& object, const char* key) {
  const auto found = object.find(key);
  return found == object.end() ? nullptr : found->get_ptr<const std::string*>();
}

std::optional<int32_t> count_at(const json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end() || !found->is_number_unsigned() || found->get<uint64_t>() > INT32_MAX)
    return std::nullopt;
  return found->get<int32_t>();
}

// One that is unknown or invalid is ignored, as the specification says.
void set_logical_type(type& of, const json& node) {
  const auto* name = text_at(node, "logicalType");
  if (name == nullptr) return;
  for (const auto& rule : logical_rules)
    if (rule.name == *name && rule.on == of.is && rule.size == of.size) {
      of.logical = rule.is;
      of.scale = rule.scale;
    }
  if (*name != "decimal" || (of.is != kind::bytes && of.is != kind::fixed)) return;
  const auto precision = count_at(node, "precision").value_or(0);
  const auto scale = node.contains("scale") ? count_at(node, "scale") : 0;
  if (precision == 0 || !scale || *scale > precision) return;
  if (of.is == kind::fixed && precision > (8 * static_cast<double>(of.size) - 1) * std::log10(2.0)) return;
  of.logical = logical_kind::decimal;
  of.precision = precision;
  of.scale = *scale;
}

std::optional<kind> kind_named(std::string_view name, kind last) {
  const auto index = static_cast<size_t>(std::ranges::find(kind_names, name) - kind_names.begin());
  return index <= static_cast<size_t>(last) ? std::optional{static_cast<kind>(index)} : std::nullopt;
}

// Java takes the letters of all scripts, so every character from U+00C0 on passes.
bool is_name(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto fits = [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || is_digit(c)
           || (static_cast<uint8_t>(c) >= 0x80 && c != '\xc2');
  };
  return !name.empty() && !is_digit(name[0]) && std::ranges::all_of(name, fits);
}

std::string_view namespace_of(std::string_view full_name) {
  const auto dot = full_name.rfind('.');
  return full_name.substr(0, dot == std::string_view::npos ? 0 : dot);
}

// A full name as the normal form has it. A dot in front keeps one without a namespace from meaning something else.
std::string spelled(const std::string& full_name, std::string_view space) {
  const bool is_clear = full_name.find('.') != std::string::npos
                        || (space.empty() && !kind_named(full_name, kind::map) && full_name != "error");
  return is_clear ? full_name : "." + full_name;
}

// Java reads the default of a float or a double also from a string.
void unquote_real(json_value& value) {
  double number = 0;
  const std::string_view text = value.text;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), number);
  if (value.is == json_kind::string && failure == std::errc{} && end == text.end() && std::isfinite(number))
    value.is = json_kind::number;
}

template <class Integer>
bool is_integer(const json_value& value) {
  Integer number = 0;
  const std::string_view text = value.text;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), number);
  return value.is == json_kind::number && failure == std::errc{} && end == text.end();
}

// As lenient as Java: any branch of a union may fit, and any string fits an enum or a fixed.
class default_check {
public:
  [[nodiscard]] bool is_exhausted() const { return steps_ > comparison_steps_max; }

  bool fits(const type& of, const json_value& value) {
    ++steps_;
    if (is_exhausted()) return false;
    switch (of.is) {
    case kind::null:
      return value.is == json_kind::null;
    case kind::boolean:
      return value.is == json_kind::boolean;
    case kind::int32:
      return is_integer<int32_t>(value);
    case kind::int64:
      return is_integer<int64_t>(value);
    case kind::float32:
    case kind::float64:
      return value.is == json_kind::number;
    case kind::record:
      return value.is == json_kind::object && fits_record(of, value);
    case kind::array:
    case kind::map:
      return value.is == (of.is == kind::array ? json_kind::array : json_kind::object)
             && std::ranges::all_of(value.children, [&](const auto& item) { return fits(*of.items, item); });
    case kind::choice:
      return std::ranges::any_of(of.branches, [&](const auto* branch) { return fits(*branch, value); });
    default:
      return value.is == json_kind::string;
    }
  }

private:
  bool fits_record(const type& of, const json_value& value) {
    return std::ranges::all_of(of.fields, [&](const field& wanted) {
      ++steps_;
      // The members are sorted: they come from nlohmann's text.
      const auto member = std::ranges::lower_bound(value.children, wanted.name, {}, &json_value::name);
      return member != value.children.end() && member->name == wanted.name ? fits(*wanted.of, *member)
                                                                           : wanted.default_value.has_value();
    });
  }

  size_t steps_ = 0;
};

// Reads one text after the other; later ones can use the names of earlier ones.
class parser {
public:
  explicit parser(std::deque<type>& types) : types_(types) {}

  result<const type*> parse_text(std::string_view text, json& document) {
    if (text.find('\0') != std::string_view::npos)
      return invalid("the schema is not JSON: it has a zero byte");
    try {
      document = json_io::parse<json>(text);
    } catch (const json::parse_error& e) {
      return invalid("the schema is not JSON at " + explain_json_fault(text, e.byte - 1, reason_in(e)));
    } catch (const json::out_of_range&) {
      return invalid("the schema has a number that is too large");
    }
    mistake_ = {};
    const auto first = types_.size();
    PESSOA_TRY(const auto* root, parse(document, {}));
    // Only now, since a default can be of a record that was not yet complete.
    for (auto index = first; index < types_.size(); ++index)
      check_defaults(types_[index]);
    return root;
  }

  // The first one in the last text. It does not keep records from being decoded.
  [[nodiscard]] const result<void>& mistake() const { return mistake_; }

private:
  [[nodiscard]] error invalid(const std::string& reason) const {
    if (path_.empty()) return {ec::invalid_argument, reason};
    return {ec::invalid_argument, path_.substr(path_.starts_with('.') ? 1 : 0) + ": " + reason};
  }

  result<void> check_name(std::string_view name) const {
    if (is_name(name)) return {};
    return invalid(in_quotes(name) + " is not a name: use letters, digits and '_', and no digit first");
  }

  result<std::string> qualified(const std::string& name, std::string_view space) {
    name_bytes_ += space.size();
    if (name_bytes_ > name_bytes_max) return invalid("the full names are too long: use a shorter namespace");
    if (name.starts_with('.') && name.rfind('.') == 0) return name.substr(1);
    return space.empty() || name.find('.') != std::string::npos ? name : std::string{space} + "." + name;
  }

  type& add(kind is) {
    return types_.emplace_back(type{.is = is, .name = std::string{kind_names.at(static_cast<size_t>(is))}});
  }

  result<const type*> parse_name(json& node, std::string_view space) {
    const auto& name = node.get_ref<const std::string&>();
    if (const auto primitive = kind_named(name, kind::string)) return &add(*primitive);
    PESSOA_TRY(const auto full_name, qualified(name, space));
    auto found = named_.find(full_name);
    if (found == named_.end()) found = named_.find(name);
    if (found == named_.end())
      return invalid("the type " + in_quotes(full_name)
                     + " is unknown: define it before its first use, or add a reference to its schema");
    node = spelled(found->first, space);
    return found->second;
  }

  result<const type*> parse_union(json& node, std::string_view space) {
    auto& made = add(kind::choice);
    std::set<std::pair<bool, std::string_view>> seen;
    for (auto& item : node) {
      PESSOA_TRY(const auto* branch, parse(item, space));
      if (branch->is == kind::choice) return invalid("a union cannot hold a union: list all branches in one");
      if (!seen.emplace(branch->is_named(), branch->name).second)
        return invalid("the union has the " + describe(*branch) + " twice");
      made.branches.push_back(branch);
    }
    return &made;
  }

  result<std::set<std::string>> parse_aliases(json& node, std::string_view space) {
    std::set<std::string> aliases;
    const auto list = node.find("aliases");
    if (list == node.end()) return aliases;
    if (!list->is_array() || !std::ranges::all_of(*list, &json::is_string))
      return invalid(R"("aliases" must be an array of strings)");
    for (const auto& alias : *list) {
      PESSOA_TRY(auto full_name, qualified(alias.get_ref<const std::string&>(), space));
      aliases.insert(std::move(full_name));
    }
    list->clear();
    for (const auto& alias : aliases)
      list->push_back(spelled(alias, space));
    if (aliases.empty()) node.erase(list);
    return aliases;
  }

  result<void> parse_field(json& node, type& record) {
    const auto* name = text_at(node, "name");
    if (name == nullptr) return invalid(R"(a field needs a "name")");
    PESSOA_CHECK(check_name(*name));
    const auto outer = path_.size();
    path_ += member_step(*name);
    if (!record.positions.emplace(*name, record.fields.size()).second)
      return invalid("the record has this field twice");
    if (!node.contains("type")) return invalid(R"(a field needs a "type")");
    field made{.name = *name};
    PESSOA_TRY(made.of, parse(node["type"], namespace_of(record.name)));
    if (node.contains("order")) {
      const auto* order = text_at(node, "order");
      const auto lower = order == nullptr ? "" : lower_case(*order);
      if (lower != "ascending" && lower != "descending" && lower != "ignore")
        return invalid(R"("order" must be ascending, descending or ignore)");
      // Java's serializers leave the default out.
      if (lower == "ascending")
        node.erase("order");
      else
        node["order"] = lower;
    }
    PESSOA_TRY(made.aliases, parse_aliases(node, {}));
    if (node.contains("default")) {
      auto value = parse_json_value(json_io::print(node["default"]));
      if (!value) return invalid("the default is invalid: " + value.error().message);
      made.default_value = std::move(*value);
    }
    record.fields.push_back(std::move(made));
    path_.resize(outer);
    return {};
  }

  void check_defaults(type& record) {
    for (auto& member : record.fields) {
      if (!member.default_value) continue;
      auto& value = *member.default_value;
      if (member.of->is == kind::float32 || member.of->is == kind::float64) {
        if (value.text == "NaN" || value.text == "Infinity" || value.text == "-Infinity") continue;
        unquote_real(value);
      }
      if (!mistake_ || defaults_.fits(*member.of, value)) continue;
      path_ = member_step(record.short_name()) + member_step(member.name);
      const auto* remedy =
          value.is == json_kind::null ? R"(: for a default of null, use a union with "null")" : "";
      mistake_ =
          invalid(defaults_.is_exhausted() ? "checking the defaults takes too many steps: use simpler ones"
                                           : "the default does not fit the " + describe(*member.of) + remedy);
      path_.clear();
    }
  }

  // Earlier versions of Java did not check namespaces, so there are some such as "my-server.2024".
  result<void> check_namespace(std::string_view space) {
    for (auto& part : split_at(space, '.')) {
      if (is_name(part)) continue;
      if (mistake_) mistake_ = check_name(part);
      std::ranges::replace(part, '-', '_');
      if (!is_name("_" + part)) return check_name(part);
    }
    return {};
  }

  result<void> parse_fields(json& node, type& made) {
    const auto fields = node.find("fields");
    if (fields == node.end() || !fields->is_array()) return invalid(R"(a record needs an array "fields")");
    for (auto& item : *fields)
      PESSOA_CHECK(parse_field(item, made));
    return {};
  }

  result<void> parse_symbols(const json& node, type& made) const {
    const auto symbols = node.find("symbols");
    if (symbols == node.end() || !symbols->is_array() || !std::ranges::all_of(*symbols, &json::is_string))
      return invalid(R"(an enum needs an array of strings "symbols")");
    for (const auto& item : *symbols) {
      const auto& symbol = item.get_ref<const std::string&>();
      PESSOA_CHECK(check_name(symbol));
      if (!made.positions.emplace(symbol, made.symbols.size()).second)
        return invalid("the enum has the symbol " + in_quotes(symbol) + " twice");
      made.symbols.push_back(symbol);
    }
    const auto* fallback = text_at(node, "default");
    made.has_default_symbol = fallback != nullptr;
    if (fallback != nullptr && !made.positions.contains(*fallback))
      return invalid("the enum's default " + in_quotes(*fallback) + " is none of its symbols");
    return {};
  }

  result<void> parse_full_name(json& node, type& made, std::string_view space) {
    const auto* name = text_at(node, "name");
    if (name == nullptr) return invalid("the " + made.name + R"( needs a "name")");
    const auto* own_space = text_at(node, "namespace");
    PESSOA_TRY(made.name, qualified(*name, own_space != nullptr ? *own_space : space));
    PESSOA_CHECK(check_name(made.short_name()));
    if (made.short_name() != made.name) PESSOA_CHECK(check_namespace(namespace_of(made.name)));
    if (kind_named(made.name, kind::string))
      return invalid(in_quotes(made.name) + " is a primitive type: choose another name");
    node["name"] = spelled(made.name, space);
    node.erase("namespace");
    PESSOA_TRY(made.aliases, parse_aliases(node, namespace_of(made.name)));
    return {};
  }

  result<const type*> parse_named(json& node, kind is, std::string_view space) {
    auto& made = add(is);
    PESSOA_CHECK(parse_full_name(node, made, space));
    const auto outer = path_.size();
    if (outer == 0) path_ = member_step(made.short_name());
    if (is == kind::enumeration) PESSOA_CHECK(parse_symbols(node, made));
    if (is == kind::fixed) {
      const auto size = count_at(node, "size");
      if (!size) return invalid(R"(a fixed needs a "size" from 0 to 2147483647)");
      made.size = static_cast<size_t>(*size);
      set_logical_type(made, node);
    }
    const auto [known, is_new] = named_.emplace(made.name, &made);
    const auto& first = *known->second;
    // Java lets an enum or a fixed be repeated.
    if (!is_new
        && (is == kind::record || first.is != is || first.symbols != made.symbols || first.size != made.size
            || first.logical != made.logical || first.scale != made.scale
            || first.precision != made.precision))
      return invalid("the type " + in_quotes(made.name)
                     + " is defined twice: the second time, write only its name");
    if (is == kind::record) PESSOA_CHECK(parse_fields(node, made));
    path_.resize(outer);
    return &made;
  }

  result<const type*> parse_object(json& node, std::string_view space) {
    const auto* name = text_at(node, "type");
    if (name == nullptr) return invalid(R"(a schema's object needs a "type" that is a string)");
    const auto is = *name == "error" ? kind::record : kind_named(*name, kind::map);
    if (is >= kind::record && is <= kind::fixed) return parse_named(node, *is, space);
    if (is >= kind::array) {
      const auto* key = is == kind::array ? "items" : "values";
      if (!node.contains(key)) return invalid(joined("the ", *name, " needs \"", key, '"'));
      auto& made = add(*is);
      PESSOA_TRY(made.items, parse(node[key], space));
      return &made;
    }
    PESSOA_TRY(const auto* found, parse_name(node["type"], space));
    if (is) set_logical_type(types_.back(), node);
    if (node.size() == 1) node = json(node["type"]);
    return found;
  }

  result<const type*> parse(json& node, std::string_view space) {
    if (node.is_string()) return parse_name(node, space);
    if (node.is_array()) return parse_union(node, space);
    if (node.is_object()) return parse_object(node, space);
    return invalid("a type is a name, an object or an array, not " + json_io::print(node)
                   + (node.is_null() ? R"(: write "null" in quotes)" : ""));
  }

  std::deque<type>& types_;
  std::map<std::string, const type*> named_;
  std::string path_;
  size_t name_bytes_ = 0;
  default_check defaults_;
  result<void> mistake_;
};

class avro_schema final : public parsed_schema {
public:
  result<void> parse(std::string_view text, const std::vector<dependency>& dependencies) {
    parser reader{types_};
    json document;
    // A schema that defines several types can be referenced under each of their names.
    std::set<std::string_view> seen;
    for (const auto& referenced : dependencies) {
      if (!seen.insert(referenced.text).second) continue;
      if (const auto parsed = reader.parse_text(referenced.text, document); !parsed)
        return error{ec::invalid_argument,
                     "in the reference " + in_quotes(referenced.name) + ": " + parsed.error().message};
      normal_forms_.push_back(json_io::print(document));
    }
    PESSOA_TRY(root_, reader.parse_text(text, document));
    normal_forms_.push_back(json_io::print(document));
    mistake_ = reader.mistake();
    return {};
  }

  [[nodiscard]] schema_format format() const override { return schema_format::avro; }
  [[nodiscard]] std::string normal_form() const override { return normal_forms_.back(); }
  [[nodiscard]] schema_outline outline(leeway allowed) const override {
    return outline_of(normal_forms_, allowed);
  }
  [[nodiscard]] result<void> check_strictly() const override { return mistake_; }
  [[nodiscard]] bool has_local_timestamps() const override {
    return std::ranges::count(types_, logical_kind::local_timestamp, &type::logical) > 0;
  }
  [[nodiscard]] std::vector<std::string> why_cannot_read(const parsed_schema& writer) const override {
    return avro::why_cannot_read(*root_, *dynamic_cast<const avro_schema&>(writer).root_);
  }
  result<void> decode(std::string_view data, std::string& text) const override {
    return avro::decode(*root_, data, text);
  }
  [[nodiscard]] std::vector<std::string> member_names(std::string_view /*message*/) const override {
    auto names = root_->field_names();
    for (const auto* branch : root_->branches)
      std::ranges::copy(branch->field_names(), std::back_inserter(names));
    return names;
  }

  [[nodiscard]] const type& root() const { return *root_; }

private:
  result<void> append_encoded(std::string_view text, std::string_view /*message*/, std::string& data,
                              record_checks checks) const override {
    return avro::encode(*root_, text, data, checks);
  }

  std::deque<type> types_;
  const type* root_ = nullptr;
  std::vector<std::string> normal_forms_; // of the references, and then its own
  result<void> mistake_;
};

} // namespace

} // namespace avro

result<schema_ptr> parse_avro(std::string_view text, const std::vector<dependency>& dependencies) {
  auto schema = std::make_shared<avro::avro_schema>();
  PESSOA_CHECK(schema->parse(text, dependencies));
  return schema_ptr{std::move(schema)};
}

std::vector<std::string> changed_avro_scales(const parsed_schema& next, const parsed_schema& former) {
  return avro::changed_scales(dynamic_cast<const avro::avro_schema&>(next).root(),
                              dynamic_cast<const avro::avro_schema&>(former).root());
}

std::optional<types::record_description> describe_avro_columns(const parsed_schema& schema) {
  return avro::columns_of(dynamic_cast<const avro::avro_schema&>(schema).root());
}

} // namespace pessoa::registry
