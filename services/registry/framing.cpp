#include "services/registry/framing.hpp"

#include "services/registry/avro/logical_values.hpp"

namespace pessoa::registry {

namespace {

constexpr size_t frame_bytes = 5, guid_frame_bytes = 17;

} // namespace

record_part record_part::of(const client::received& record, bool is_key) {
  const auto& bytes = is_key ? record.key : record.value;
  record_part out{bytes.value_or(""), record.topic, record.partition, record.offset, is_key};
  // JSON needs no schema, and may be the result of a worker that has kept its input's headers.
  if (!bytes || (bytes->starts_with("{\"") && bytes->ends_with('}'))) return out;
  for (const auto& header : record.headers)
    if (header.key == out.header_name()) out.id_header = header.value;
  return out;
}

std::optional<std::string_view> read_schema_name(const record_part& part, schema_name& name) {
  const auto bytes = part.id_header.value_or(part.bytes);
  name.id = framed_id(bytes).value_or(0);
  if (name.id == 0 && (bytes.size() < guid_frame_bytes || bytes.front() != '\1')) return std::nullopt;
  name.is_key = part.is_key;
  name.topic = part.topic;
  name.guid.clear();
  if (name.id == 0) name.guid = avro::format_uuid(bytes.substr(1, guid_frame_bytes - 1));
  return bytes.substr(name.id == 0 ? guid_frame_bytes : frame_bytes);
}

std::optional<int32_t> framed_id(std::string_view bytes) {
  if (bytes.size() < frame_bytes || bytes.front() != '\0') return std::nullopt;
  uint32_t id = 0;
  for (const char byte : bytes.substr(1, frame_bytes - 1))
    id = id << 8U | static_cast<uint8_t>(byte);
  if (id == 0 || id > INT32_MAX) return std::nullopt;
  return static_cast<int32_t>(id);
}

} // namespace pessoa::registry
