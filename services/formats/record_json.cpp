#include "services/formats/record_json.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_string.hpp"
#include "services/formats/embedded_json.hpp"

#include <charconv>
#include <cstring>

namespace pessoa::formats {

namespace {

void append_field(std::string& out, std::string_view name, int64_t value) {
  char text[24];
  auto end = std::to_chars(text, text + sizeof text, value);
  out.append(name).append(text, static_cast<size_t>(end.ptr - text));
}

// Null and {"base64":...} mean something else in a record, so they are put into a string.
bool append_decoded(std::string& out, const std::optional<byte_view>& data) {
  const auto json = as_text(data.value_or(byte_view{}));
  if (json.starts_with("{\"base64\"")) return append_embedded_json(out, json);
  if (json == "null") return false;
  out.append(json);
  return true;
}

} // namespace

void append_json_bytes(std::string& out, const std::optional<byte_view>& data) {
  if (!data) {
    out.append("null");
  } else if (auto text = as_text(*data); is_utf8(text)) {
    append_json_string(out, text);
  } else {
    out.append("{\"base64\":\"").append(to_base64(text)).append("\"}");
  }
}

void append_json_record(std::string& out, const placed_record& placed, bool embed_json) {
  auto& record = *placed.record;
  out.append("{\"topic\":");
  append_json_string(out, placed.topic);
  append_field(out, ",\"partition\":", placed.partition.value());
  if (placed.partitions > 1) append_field(out, ",\"partitions\":", placed.partitions);
  append_field(out, ",\"offset\":", placed.at.value());
  append_field(out, ",\"timestamp\":", record.time.value());
  out.append(",\"key\":");
  if (!placed.has_decoded_key || !append_decoded(out, record.key)) {
    append_json_bytes(out, record.key);
    if (placed.has_decoded_key) out.append(",\"keyIsJson\":true");
  }
  out.append(",\"value\":");
  const bool is_embedded =
      placed.has_decoded_value
          ? append_decoded(out, record.value)
          : embed_json && record.value && append_embedded_json(out, as_text(*record.value));
  if (!is_embedded) append_json_bytes(out, record.value);
  if (!is_embedded && placed.has_decoded_value) out.append(",\"valueIsJson\":true");
  out.append(",\"headers\":[");
  bool first = true;
  for (auto& header : record.headers) {
    out.append(first ? "{\"key\":" : ",{\"key\":");
    first = false;
    append_json_bytes(out, as_bytes(header.key));
    out.append(",\"value\":");
    append_json_bytes(out, header.value);
    out.push_back('}');
  }
  out.append("]}\n");
}

} // namespace pessoa::formats
