#include "services/formats/json_input.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_io.hpp"
#include "schema/id_headers.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/json_members.hpp"
#include "services/formats/record_json.hpp"
#include "services/program/values.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace pessoa::formats {

namespace {

std::string plain_json_hint(remedy_wording wording) {
  const auto text = remedy_text(remedy_code::store_objects_as_values, wording);
  return text.empty() ? "" : "; " + text;
}

error invalid_json(std::string message) { return {ec::invalid_record, std::move(message)}; }

// Of members with the same name the last one counts, as in most parsers.
std::vector<json_member> distinct_members(std::string_view object) {
  auto members = json_members(object);
  std::reverse(members.begin(), members.end());
  std::stable_sort(members.begin(), members.end(), [](auto& a, auto& b) { return a.name < b.name; });
  auto end = std::unique(members.begin(), members.end(), [](auto& a, auto& b) { return a.name == b.name; });
  members.erase(end, members.end());
  return members;
}

result<std::optional<std::string>> decode_bytes(std::string_view value, std::string_view field) {
  if (value == "null") return std::optional<std::string>{};
  if (value.starts_with('{') && types::json_first_name(value) == "base64") {
    auto members = json_members(value);
    bool is_binary =
        members.back().text.starts_with('"')
        && std::all_of(members.begin(), members.end(), [](auto& m) { return m.name == "base64"; });
    if (is_binary) {
      auto data = parse_base64(json_text(members.back().text));
      if (!data) return invalid_json(std::string{field} + " holds invalid base64");
      return data;
    }
  }
  return std::optional{json_text(value)};
}

result<std::vector<json_record::header>> decode_headers(std::string_view value) {
  std::vector<json_record::header> headers;
  if (value.starts_with('{')) {
    for (auto& member : json_members(value)) {
      PESSOA_TRY(auto content, decode_bytes(member.text, "a header's value"));
      headers.push_back({std::move(member.name), std::move(content)});
    }
    return headers;
  }
  if (!value.starts_with('['))
    return invalid_json("headers is neither an object nor a list of {\"key\",\"value\"}");
  for (auto entry : json_elements(value)) {
    auto members = entry.starts_with('{') ? distinct_members(entry) : std::vector<json_member>{};
    if (members.size() != 2 || members[0].name != "key" || members[1].name != "value")
      return invalid_json("a header is not {\"key\":...,\"value\":...}");
    PESSOA_TRY(auto key, decode_bytes(members[0].text, "a header's key"));
    if (!key) return invalid_json("a header's key is null");
    PESSOA_TRY(auto content, decode_bytes(members[1].text, "a header's value"));
    headers.push_back({std::move(*key), std::move(content)});
  }
  return headers;
}

result<timestamp> decode_timestamp(std::string_view value) {
  auto text = json_text(value);
  if (auto millis = program::parse_integer(text, -1, INT64_MAX, "")) return timestamp{*millis};
  auto time = program::parse_rfc3339(text);
  if (!time)
    return invalid_json(
        "timestamp " + pessoa::quoted(text)
        + " is neither whole milliseconds since 1970 nor an RFC 3339 time with a zone, such as "
          "2026-12-25T10:00:00Z");
  if (time->value() < 0) return invalid_json("timestamp " + pessoa::quoted(text) + " is before 1970");
  return *time;
}

bool names_schema(std::string_view member, bool of_key) {
  return of_key ? member == "keySchemaId" || member == "keySchemaGuid"
                : member == "valueSchemaId" || member == "valueSchemaGuid";
}

// The console's export has a decoded part as JSON inside a string, and names its schema in another member. The part becomes
// what it is in the output of `consume --decode -f json`, but a string that could be taken for other JSON keeps its quotes.
void unwrap_decoded_part(json_record& record, bool is_key) {
  auto& text = is_key ? record.key : record.value;
  auto& is_string = is_key ? record.has_string_key : record.has_string_value;
  if (!text || !is_string || text->find('\0') != std::string::npos || !json_io::is_valid(*text)) return;
  drop_id_header(record.headers, is_key);
  auto content = text->starts_with('"') && text->ends_with('"') ? json_text(*text) : "null";
  is_string = content != "null" && !content.starts_with('{') && !content.starts_with('[');
  if (is_string) text = std::move(content);
}

result<void> decode_member(json_record& record, const json_member& member, remedy_wording wording) {
  auto& name = member.name;
  if (name == "value") {
    PESSOA_TRY(record.value, decode_bytes(member.text, name));
    record.has_string_value = member.text.starts_with('"');
  } else if (name == "key") {
    PESSOA_TRY(record.key, decode_bytes(member.text, name));
    record.has_string_key = member.text.starts_with('"');
  } else if (name == "headers") {
    if (member.text == "null") return {};
    PESSOA_TRY(record.headers, decode_headers(member.text));
  } else if (name == "timestamp") {
    if (member.text == "null") return {};
    PESSOA_TRY(record.time, decode_timestamp(member.text));
  } else if (name == "partition") {
    if (member.text == "null") return {};
    auto index = program::parse_integer(member.text, 0, INT32_MAX, "a partition");
    if (!index) return invalid_json(index.error().message);
    record.partition = static_cast<int32_t>(*index);
  } else if (name == "partitions") {
    const auto count = program::parse_integer(member.text, 1, INT32_MAX, "a number of partitions");
    if (!count) return invalid_json(count.error().message);
    record.exported_partitions = static_cast<int32_t>(*count);
  } else if (name == "offset") {
    record.exported_partitions = record.exported_partitions.value_or(0);
  } else if (name == "keyError" || name == "valueError") {
    return invalid_json("the export could not decode this record, as its " + name
                        + " says; copy it from an export that is not decoded");
  } else if (name != "topic" && name != "keyIsJson" && name != "valueIsJson" && name != "keyWarning"
             && name != "valueWarning" && !names_schema(name, true) && !names_schema(name, false)) {
    auto guess = nearest(name, {"topic", "partition", "offset", "timestamp", "key", "value", "headers"});
    return invalid_json("unknown field " + pessoa::quoted(name)
                        + (guess.empty() ? "" : " (did you mean " + guess + "?)") + plain_json_hint(wording));
  }
  return {};
}

bool has_member(const std::vector<json_member>& members, std::string_view name) {
  return std::ranges::count(members, name, &json_member::name) > 0;
}

// kcat lists the names and the values of headers in turn.
result<std::vector<json_record::header>> decode_kcat_headers(std::string_view list) {
  std::vector<json_record::header> headers;
  const auto elements = json_elements(list);
  for (size_t i = 0; i < elements.size(); i += 2) {
    if (i + 1 == elements.size() || !elements[i].starts_with('"'))
      return invalid_json("headers is not a list of names and values in turn, as kcat prints it");
    PESSOA_TRY(auto content, decode_bytes(elements[i + 1], "a header's value"));
    headers.push_back({json_text(elements[i]), std::move(content)});
  }
  return headers;
}

result<json_record> decode_kcat_envelope(std::vector<json_member> members, remedy_wording wording) {
  json_record record;
  for (auto& member : members) {
    if (member.name == "tstype" || member.name == "broker") continue;
    if (member.name.ends_with("_error") || member.name.ends_with("_schema_id"))
      return invalid_json("kcat has decoded this record, as its " + pessoa::quoted(member.name)
                          + " shows; dump the topic without kcat's -s");
    if (member.name == "payload") member.name = "value";
    if (member.name == "ts") member.name = "timestamp";
    if (member.name == "headers" && member.text.starts_with('[')) {
      PESSOA_TRY(record.headers, decode_kcat_headers(member.text));
    } else {
      PESSOA_CHECK(decode_member(record, member, wording));
    }
  }
  return record;
}

result<std::string_view> find_key_field(std::string_view object, std::string_view path,
                                        remedy_wording wording) {
  auto members = json_members(object);
  auto dot = path.find('.');
  for (auto name : {path, path.substr(0, dot)}) {
    auto has_name = [&](const json_member& m) { return m.name == name; };
    auto found = std::find_if(members.begin(), members.end(), has_name);
    if (found == members.end()) continue;
    if (std::any_of(found + 1, members.end(), has_name))
      return invalid_json("the key field " + pessoa::quoted(name) + " occurs twice");
    if (name == path) return found->text;
    if (found->text.starts_with('{')) return find_key_field(found->text, path.substr(dot + 1), wording);
  }
  std::vector<std::string_view> names;
  for (auto& member : members)
    names.push_back(member.name);
  return invalid_json("there is no field " + pessoa::quoted(path) + " "
                      + remedy_text(remedy_code::for_key_field, wording) + "; " + suggest_field(path, names));
}

} // namespace

result<json_record> parse_json_record(std::string_view text, remedy_wording wording) {
  PESSOA_TRY(auto object, validate_json_object(text));
  auto members = distinct_members(object);
  if (!has_member(members, "value") && has_member(members, "payload") && has_member(members, "topic")
      && has_member(members, "partition") && has_member(members, "offset"))
    return decode_kcat_envelope(std::move(members), wording);
  if (!has_member(members, "value"))
    return invalid_json("there is no \"value\" (null stands for none) in " + pessoa::quoted(object)
                        + plain_json_hint(wording));
  json_record record;
  for (auto& member : members)
    PESSOA_CHECK(decode_member(record, member, wording));
  for (const auto& [name, flag] : members) {
    if (name == "keyIsJson" && flag == "true") record.has_string_key = false;
    if (name == "valueIsJson" && flag == "true") record.has_string_value = false;
  }
  for (const bool is_key : {true, false})
    if (std::any_of(members.begin(), members.end(),
                    [is_key](const json_member& m) { return names_schema(m.name, is_key); }))
      unwrap_decoded_part(record, is_key);
  return record;
}

result<json_record> parse_json_value(std::string_view text, const std::optional<std::string>& key_field,
                                     remedy_wording wording) {
  PESSOA_TRY(auto object, validate_json_object(text));
  json_record record;
  if (key_field) {
    PESSOA_TRY(auto key, find_key_field(object, *key_field, wording));
    if (key != "null") record.key = json_text(key);
    record.has_string_key = key.starts_with('"');
  }
  record.value = object;
  return record;
}

std::string suggest_field(std::string_view wanted, const std::vector<std::string_view>& names) {
  constexpr size_t listed_max = 8;
  if (names.empty()) return "the object is empty";
  if (auto guess = nearest(wanted, names); !guess.empty())
    return "did you mean " + pessoa::quoted(guess) + "?";
  std::vector<std::string> listed;
  for (size_t i = 0; i < std::min(names.size(), listed_max); ++i)
    listed.push_back(pessoa::quoted(names[i]));
  return "the names are " + program::join(listed, ", ") + (names.size() > listed_max ? ", ..." : "");
}

} // namespace pessoa::formats
