#include "tools/console/api/arguments.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

namespace pessoa::console {

namespace {

constexpr size_t json_body_bytes_max = 64U << 10U;
constexpr size_t plan_body_bytes_max = 1U << 20U; // a plan has an offset for each partition
constexpr int json_body_depth_max = 4;

error must_be(const std::string& name, std::string_view what) {
  return {ec::invalid_argument, joined(name, " must be ", what)};
}

bool is_integer_within(const program::json& value, int64_t min, int64_t max) {
  return value.is_number_unsigned() && value.get<uint64_t>() >= static_cast<uint64_t>(min)
         && value.get<uint64_t>() <= static_cast<uint64_t>(max);
}

bool holds_only_text(const program::json& container) {
  return std::all_of(container.begin(), container.end(),
                     [](const program::json& each) { return each.is_string(); });
}

} // namespace

result<void> check_name(const std::string& name, const name_list& known, std::string_view kind) {
  if (std::ranges::count(known, name) > 0) return {};
  const auto meant = nearest(name, known);
  return error{ec::invalid_argument, joined("there is no ", kind, ' ', pessoa::quoted(name),
                                            !meant.empty()  ? "; did you mean " + meant + '?'
                                            : known.empty() ? ""
                                                            : "; there are " + program::join(known, ", "))};
}

std::optional<std::string> text_parameter(const request& from, const std::string& name) {
  const auto found = from.query.find(name);
  return found == from.query.end() ? std::nullopt : std::optional{found->second};
}

result<std::optional<int64_t>> integer_parameter(const request& from, const std::string& name, int64_t min,
                                                 int64_t max) {
  const auto text = text_parameter(from, name);
  if (!text) return std::optional<int64_t>{};
  PESSOA_TRY(const auto number, program::parse_integer(*text, min, max, "a value of " + name));
  return std::optional{number};
}

result<bool> flag_parameter(const request& from, const std::string& name) {
  const auto text = text_parameter(from, name).value_or("false");
  if (text != "true" && text != "false") return must_be(name, "true or false");
  return text == "true";
}

result<std::vector<int64_t>> partition_parameters(const request& from) {
  std::vector<int64_t> indexes;
  for (const auto& [name, value] : from.query)
    if (name == "partition") {
      PESSOA_TRY(indexes.emplace_back(),
                 program::parse_integer(value, 0, partitions_per_topic_max - 1, "a partition"));
    }
  return indexes;
}

result<types::time_zone> find_time_zone(const std::string& name) {
  return name.empty() ? types::time_zone{} : types::time_zone::find(name);
}

result<json_body> json_body::parse(const request& from, const name_list& fields) {
  json_body out;
  bool too_deep = false;
  const auto within_depth = [&too_deep](int depth, program::json::parse_event_t, program::json&) {
    return !(too_deep |= depth > json_body_depth_max);
  };
  if (from.body.size() <= (std::ranges::contains(fields, "plan") ? plan_body_bytes_max : json_body_bytes_max))
    out.fields_ = json_io::try_parse<program::json>(from.body, within_depth);
  if (too_deep || !out.fields_.is_object())
    return must_be("the body",
                   "a JSON object of at most 64 KiB, with the fields " + program::join(fields, ", "));
  for (const auto& field : out.fields_.items())
    PESSOA_CHECK(check_name(field.key(), fields, "field"));
  return out;
}

const program::json* json_body::find(const std::string& name) const {
  const auto found = fields_.find(name);
  return found == fields_.end() ? nullptr : &*found;
}

result<std::string> json_body::text(const std::string& name,
                                    const std::optional<std::string>& fallback) const {
  const auto* value = find(name);
  if ((value == nullptr || value->is_null()) && fallback) return *fallback;
  if (value == nullptr || !value->is_string()) return must_be(name, "a string");
  return value->get<std::string>();
}

result<bool> json_body::flag(const std::string& name) const {
  const auto* value = find(name);
  if (value != nullptr && !value->is_boolean()) return must_be(name, "true or false");
  return value != nullptr && value->get<bool>();
}

result<double> json_body::positive_number(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr || !value->is_number() || value->get<double>() <= 0)
    return must_be(name, "a number above 0");
  return value->get<double>();
}

result<std::optional<int32_t>> json_body::integer(const std::string& name, int32_t min, int32_t max) const {
  const auto* value = find(name);
  if (value == nullptr) return std::optional<int32_t>{};
  if (!is_integer_within(*value, min, max))
    return must_be(name, joined("a whole number from ", min, " to ", max));
  return std::optional{value->get<int32_t>()};
}

result<std::optional<int64_t>> json_body::whole_number(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr) return std::optional<int64_t>{};
  if (!is_integer_within(*value, 0, INT64_MAX)) return must_be(name, "a whole number");
  return std::optional{value->get<int64_t>()};
}

result<std::vector<std::string>> json_body::texts(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr) return std::vector<std::string>{};
  if (!value->is_array() || !holds_only_text(*value)) return must_be(name, "an array of strings");
  return value->get<std::vector<std::string>>();
}

result<std::vector<int64_t>> json_body::partitions(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr) return std::vector<int64_t>{};
  const auto is_partition = [](const program::json& each) {
    return is_integer_within(each, 0, partitions_per_topic_max - 1);
  };
  if (!value->is_array() || !std::all_of(value->begin(), value->end(), is_partition))
    return must_be(name, "an array of partition numbers");
  return value->get<std::vector<int64_t>>();
}

result<std::vector<int64_t>> json_body::offsets(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr) return std::vector<int64_t>{};
  const auto is_offset = [](const program::json& each) {
    return each.is_number_unsigned() && each.get<uint64_t>() <= uint64_t{INT64_MAX};
  };
  if (!value->is_array() || value->empty() || !std::all_of(value->begin(), value->end(), is_offset))
    return must_be(name, "an array of one or more offsets");
  return value->get<std::vector<int64_t>>();
}

result<std::map<std::string, std::string>> json_body::text_map(const std::string& name) const {
  const auto* value = find(name);
  if (value == nullptr) return std::map<std::string, std::string>{};
  if (!value->is_object() || !holds_only_text(*value))
    return must_be(name, "an object whose values are strings");
  return value->get<std::map<std::string, std::string>>();
}

} // namespace pessoa::console
