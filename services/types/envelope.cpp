#include "services/types/envelope.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/topic_config.hpp"
#include "services/types/binary_decimal.hpp"
#include "services/types/json_parts.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace pessoa::types {

// A type of Kafka Connect, as far as its values are rewritten.
struct connect_type {
  enum class kind : uint8_t { plain, decimal, scaled_decimal, date, time, timestamp, json, record, list };
  kind is = kind::plain;
  int64_t unit = 0;                // of a time: per second; of a decimal: its scale
  std::vector<connect_type> parts; // a list has one without a name
  std::string field = {};          // its name in the record that has it

  [[nodiscard]] const connect_type* find(std::string_view name) const {
    const auto found = std::ranges::find(parts, name, &connect_type::field);
    return found == parts.end() ? nullptr : &*found;
  }
};

namespace {

constexpr int64_t nanos_per_second = 1'000'000'000, seconds_in_a_day = 86'400;
constexpr int schema_depth_max = 32;
constexpr int32_t usual_digits_max = 38; // of a decimal in Iceberg
constexpr std::string_view schema_start = R"({"schema":)";
// In place of a large value that the database's log lacks: as text, as bytes, and as an array of numbers.
constexpr std::string_view placeholders[] = {R"("__debezium_unavailable_value")",
                                             R"("X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==")",
                                             "[95,95,100,101,98,101,122,105,117,109,95,117,110,"};

using connect_kind = connect_type::kind;

struct named_type {
  std::string_view name;
  connect_kind is;
  int64_t unit = 0;
};
constexpr named_type named_types[] = {
    {"org.apache.kafka.connect.data.Decimal", connect_kind::decimal},
    {"org.apache.kafka.connect.data.Date", connect_kind::date},
    {"org.apache.kafka.connect.data.Time", connect_kind::time, 1000},
    {"org.apache.kafka.connect.data.Timestamp", connect_kind::timestamp, 1000},
    {"io.debezium.data.VariableScaleDecimal", connect_kind::scaled_decimal},
    {"io.debezium.data.Json", connect_kind::json},
    {"io.debezium.time.Date", connect_kind::date},
    {"io.debezium.time.Time", connect_kind::time, 1000},
    {"io.debezium.time.MicroTime", connect_kind::time, micros_per_second},
    {"io.debezium.time.NanoTime", connect_kind::time, nanos_per_second},
    {"io.debezium.time.Timestamp", connect_kind::timestamp, 1000},
    {"io.debezium.time.MicroTimestamp", connect_kind::timestamp, micros_per_second},
    {"io.debezium.time.NanoTimestamp", connect_kind::timestamp, nanos_per_second}};

// Empty if it is missing.
std::string_view text_of_member(const std::vector<json_member>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &json_member::name);
  return found == members.end() ? std::string_view{} : found->text;
}

std::vector<json_member> members_if_object(std::string_view json) {
  return json.starts_with('{') ? json_members(json) : std::vector<json_member>{};
}

std::optional<int64_t> whole_number_in(std::string_view text) {
  int64_t out = 0;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), out);
  return failure == std::errc{} && end == text.end() ? std::optional{out} : std::nullopt;
}

// The schemas of a struct's fields, by name.
std::vector<std::pair<std::string, std::vector<json_member>>>
fields_of(const std::vector<json_member>& schema) {
  std::vector<std::pair<std::string, std::vector<json_member>>> out;
  if (const auto fields = text_of_member(schema, "fields"); fields.starts_with('['))
    for (const auto each : json_elements(fields)) {
      auto field = members_if_object(each);
      auto name = json_text(text_of_member(field, "field"));
      out.emplace_back(std::move(name), std::move(field));
    }
  return out;
}

connect_type read_connect_type(const std::vector<json_member>& schema, int depth) {
  const auto name = json_text(text_of_member(schema, "name"));
  if (const auto* known = std::ranges::find(named_types, name, &named_type::name);
      known != std::end(named_types)) {
    const auto scale =
        json_text(text_of_member(members_if_object(text_of_member(schema, "parameters")), "scale"));
    return {
        known->is, known->is == connect_kind::decimal ? whole_number_in(scale).value_or(0) : known->unit, {}};
  }
  connect_type out;
  if (depth == schema_depth_max) return out;
  if (const auto items = text_of_member(schema, "items"); !items.empty()) {
    out.is = connect_kind::list;
    out.parts.push_back(read_connect_type(members_if_object(items), depth + 1));
  } else {
    out.is = connect_kind::record;
    for (const auto& [field_name, field] : fields_of(schema))
      out.parts.emplace_back(read_connect_type(field, depth + 1)).field = field_name;
  }
  std::erase_if(out.parts, [](const auto& each) { return each.is == connect_kind::plain; });
  return out.parts.empty() ? connect_type{} : out;
}

std::string fraction_text(int64_t count, int64_t per_second) {
  if (count == 0) return {};
  auto out = fmt::format(".{:09}", count * (nanos_per_second / per_second));
  out.erase(out.find_last_not_of('0') + 1);
  return out;
}

// MySQL's TIME is a duration, which may be negative or longer than a day.
std::string clock_text(int64_t count, int64_t per_second) {
  const auto seconds = std::abs(count / per_second);
  return fmt::format("{}{:02}:{:02}:{:02}{}", count < 0 ? "-" : "", seconds / 3600, seconds / 60 % 60,
                     seconds % 60, fraction_text(std::abs(count % per_second), per_second));
}

// None outside the years 1 to 9999.
std::optional<std::string> day_text(int64_t days) {
  if (days < time_micros_min / micros_per_day || days > time_micros_max / micros_per_day) return std::nullopt;
  return format_rfc3339(days * micros_per_day).substr(0, std::string_view{"2026-01-05"}.size());
}

std::optional<std::string> moment_text(const connect_type& type, int64_t count) {
  if (type.is == connect_kind::date) return day_text(count);
  if (type.is == connect_kind::time) return clock_text(count, type.unit);
  const auto per_day = type.unit * seconds_in_a_day;
  return day_text(floor_div(count, per_day)).transform([&](const std::string& day) {
    return joined(day, 'T', clock_text((count % per_day + per_day) % per_day, type.unit));
  });
}

// With decimal.format=NUMERIC it is a number already.
std::optional<std::string> decimal_text(std::string_view value, std::optional<int64_t> scale) {
  if (split_number(value)) return std::string{value};
  if (!value.starts_with('"')) return std::nullopt;
  const auto bytes = parse_base64(json_text(value));
  if (!bytes || !scale || std::abs(*scale) > decimal_digits_max) return std::nullopt;
  auto text = format_decimal(*bytes, static_cast<int32_t>(*scale));
  return text ? std::optional{std::move(*text)} : std::nullopt;
}

std::optional<std::string> scalar_json(const connect_type& type, std::string_view value) {
  if (type.is == connect_kind::decimal) return decimal_text(value, type.unit);
  if (type.is == connect_kind::scaled_decimal) {
    const auto parts = members_if_object(value);
    return decimal_text(text_of_member(parts, "value"), whole_number_in(text_of_member(parts, "scale")));
  }
  if (type.is == connect_kind::json) {
    auto text = json_text(value);
    if (!is_json(text)) return std::nullopt;
    // Valid JSON has line breaks only between its tokens.
    std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
    return text;
  }
  const auto count = whole_number_in(value);
  return (count ? moment_text(type, *count) : std::nullopt).transform([](const std::string& text) {
    return joined('"', text, '"');
  });
}

result<void> append_rewritten(std::string& out, const connect_type* type, std::string_view value,
                              std::string_view name) {
  const bool has_columns =
      type != nullptr && (type->is == connect_kind::plain || type->is == connect_kind::record);
  if (!has_columns && std::ranges::any_of(placeholders, [value](auto each) { return value.contains(each); }))
    return {ec::invalid_record, joined("the database's log lacks the value of its column ",
                                       pessoa::quoted(name), "; in PostgreSQL, set REPLICA IDENTITY FULL")};
  if (type == nullptr || value == "null") {
    out += value;
  } else if (type->is == connect_kind::list && value.starts_with('[')) {
    out += '[';
    for (const auto each : json_elements(value)) {
      if (!out.ends_with('[')) out += ',';
      PESSOA_CHECK(append_rewritten(out, type->find(""), each, name));
    }
    out += ']';
  } else if (has_columns) {
    if (!value.starts_with('{'))
      return {ec::invalid_record, joined("its ", pessoa::quoted(name), " is no object")};
    out += '{';
    for (const auto& member : json_members(value)) {
      if (!out.ends_with('{')) out += ',';
      append_json_string(out, member.name);
      out += ':';
      PESSOA_CHECK(append_rewritten(out, type->find(member.name), member.text, member.name));
    }
    out += '}';
  } else if (const auto json = type->is == connect_kind::list ? std::nullopt : scalar_json(*type, value)) {
    out += *json;
  } else {
    return {ec::invalid_record,
            joined("the value ", pessoa::quoted(value), " of its column ", pessoa::quoted(name),
                   " does not fit the type that Debezium gives it, or is outside the years 1 to 9999")};
  }
  return {};
}

std::vector<json_member> schema_in(std::string_view part) {
  return members_if_object(is_json(part) ? text_of_member(members_if_object(part), "schema") : "");
}

data_type describe_field(const std::vector<json_member>& field) {
  switch (const auto rewritten = read_connect_type(field, 0); rewritten.is) {
  case connect_kind::decimal: {
    const auto parameters = members_if_object(text_of_member(field, "parameters"));
    const auto digits = whole_number_in(json_text(text_of_member(parameters, "connect.decimal.precision")));
    if (!digits || *digits > usual_digits_max || rewritten.unit < 0 || rewritten.unit > *digits)
      return {.kind = data_kind::decimal};
    return {.kind = data_kind::decimal,
            .precision = usual_digits_max,
            .scale = static_cast<int32_t>(rewritten.unit)};
  }
  case connect_kind::scaled_decimal:
    return {.kind = data_kind::decimal};
  case connect_kind::date:
    return {.kind = data_kind::date};
  case connect_kind::time:
  case connect_kind::timestamp:
    return {.kind = rewritten.is == connect_kind::time ? data_kind::time : data_kind::timestamp,
            .precision = rewritten.unit == nanos_per_second ? 9 : 6};
  case connect_kind::plain:
    break;
  default:
    return {};
  }
  const auto name = json_text(text_of_member(field, "name")), type = json_text(text_of_member(field, "type"));
  if (name == "io.debezium.time.ZonedTimestamp") return {.kind = data_kind::timestamp, .has_zone = true};
  if (name == "io.debezium.data.Uuid") return {.kind = data_kind::uuid};
  if (type.starts_with("int")) return {.kind = data_kind::integer};
  if (type == "float" || type == "double") return {.kind = data_kind::floating};
  if (type == "boolean") return {.kind = data_kind::boolean};
  if (type == "bytes") return {.kind = data_kind::bytes};
  return {.kind = type == "string" ? data_kind::text : data_kind::json};
}

} // namespace

record_description describe_change_event(std::string_view key, std::string_view value) {
  record_description out{.is_open = true, .has_envelope = true};
  for (const auto& [part, schema] : fields_of(schema_in(value)))
    if (part == "after")
      for (const auto& [name, field] : fields_of(schema))
        out.columns.push_back({name, describe_field(field)});
  std::vector<key_member> members;
  for (const auto& [name, field] : fields_of(schema_in(key))) {
    const auto column = std::ranges::find(out.columns, name, &described_column::name);
    members.push_back({name, column == out.columns.end() ? "" : name});
    if (column != out.columns.end()) column->is_nullable = text_of_member(field, "optional") != "false";
  }
  if (!members.empty()) out.key = std::move(members);
  return out;
}

// Keys or values. Nearly all records of a topic have the schema of the one before.
class envelope_reader::part {
public:
  struct content {
    std::string_view payload;
    const connect_type* type = nullptr;
  };

  // Requires: valid JSON.
  content open(std::string_view json) {
    if (!json.starts_with('{')) return {json, &untyped_};
    const auto members = json_members(json);
    const auto schema = text_of_member(members, "schema"), payload = text_of_member(members, "payload");
    if (members.size() != 2 || payload.empty() || !(schema.starts_with('{') || schema == "null"))
      return {json, &untyped_};
    if (schema != schema_) {
      schema_ = schema;
      type_ = read_connect_type(members_if_object(schema), 0);
    }
    return {payload, &type_};
  }

  // Requires: an object.
  result<std::string_view> rewrite(const connect_type* type, std::string_view object) {
    text_.clear();
    PESSOA_CHECK(append_rewritten(text_, type != nullptr ? type : &untyped_, object, "row"));
    return std::string_view{text_};
  }

private:
  std::string schema_, text_;
  connect_type type_, untyped_;
};

envelope_reader::envelope_reader() : key_(std::make_unique<part>()), value_(std::make_unique<part>()) {}
envelope_reader::envelope_reader(envelope_reader&&) noexcept = default;
envelope_reader& envelope_reader::operator=(envelope_reader&&) noexcept = default;
envelope_reader::~envelope_reader() = default;

// Partitions and compaction go by a key's bytes, so a row's events would lose their order, and its deletion its effect.
result<void> envelope_reader::check_key_schema(std::string_view key) {
  const auto schema = key.starts_with(schema_start) ? key.substr(0, key.rfind(R"(},"payload":)")) : "";
  if (!key_schema_) key_schema_ = schema;
  if (key_schema_ == schema) return {};
  return {ec::invalid_record,
          "its key has another schema than others of the topic, as after a change of the primary key, so "
          "a row can have two keys; delete the topic, and let Debezium take a new snapshot"};
}

result<std::optional<std::string_view>> envelope_reader::row_of(std::optional<std::string_view> key,
                                                                std::string_view value) {
  using row = std::optional<std::string_view>;
  if (value.starts_with('\0'))
    return error{ec::invalid_record, "its value begins with a schema id, so the reader must decode it"};
  const auto opened = is_json(value) ? value_->open(value) : part::content{};
  if (opened.payload == "null") return row{};
  const auto event = members_if_object(opened.payload);
  const auto operation = json_text(text_of_member(event, "op"));
  const auto after = text_of_member(event, "after");
  if (!key && (operation == "u" || operation == "d"))
    return error{ec::invalid_record, "it changes a row, and has no key; give the table a primary key, or set "
                                     "Debezium's message.key.columns"};
  if (key) PESSOA_CHECK(check_key_schema(*key));
  if (operation == "d") return row{};
  if (operation == "t")
    return error{ec::invalid_record, "its table was truncated, and the topic keeps the rows; delete the "
                                     "topic, and let Debezium take a new snapshot"};
  if ((operation != "c" && operation != "u" && operation != "r") || !after.starts_with('{'))
    return error{ec::invalid_record,
                 "its value is no change event of Debezium, with \"op\" and a row in \"after\", "
                 "although the topic's description says so"};
  PESSOA_TRY(const auto text, value_->rewrite(opened.type->find("after"), after));
  return row{text};
}

result<std::string_view> envelope_reader::key_of(std::string_view key) {
  if (!key.starts_with(schema_start) || !is_json(key)) return key;
  const auto opened = key_->open(key);
  return opened.payload.starts_with('{') ? key_->rewrite(opened.type, opened.payload) : opened.payload;
}

} // namespace pessoa::types
