// Avro's decoder refuses any bytes or writes a line of JSON, and it reads all that the encoder writes.
//
// Input: a schema, a line break, and then data or JSON; it is tried as both.
#include "schema/base/text.hpp"
#include "services/registry/formats/json_value.hpp"
#include "services/registry/formats/parsed_schema.hpp"

using namespace pessoa;
using namespace pessoa::registry;

namespace {

// A few bytes can become megabytes, which would take the fuzzer's time.
constexpr size_t checked_bytes_max = 100'000;

bool is_refused(const result<void>& done) {
  if (!done)
    PESSOA_ASSERT(done.error().code == ec::invalid_record && is_utf8(done.error().message), done.error());
  return !done;
}

void encode(const parsed_schema& schema, std::string_view json) {
  std::string data, again;
  if (is_refused(schema.encode(json, {}, data)) || data.size() > checked_bytes_max) return;
  const auto decoded = schema.decode(data, again);
  PESSOA_ASSERT(decoded || decoded.error().message.ends_with("64 MiB"), decoded.error().message);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  const auto end = input.find('\n');
  if (end == std::string_view::npos) return 0;
  const auto schema = parse_schema(schema_format::avro, input.substr(0, end));
  if (!schema) return 0;
  encode(**schema, input.substr(end + 1));
  std::string json;
  if (is_refused((*schema)->decode(input.substr(end + 1), json)) || json.size() > checked_bytes_max) return 0;
  PESSOA_ASSERT(parse_json_value(json) && json.find('\n') == std::string::npos, json);
  encode(**schema, json);
  return 0;
}
