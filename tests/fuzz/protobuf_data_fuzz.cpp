// Data that decodes can be encoded, JSON that encodes can be decoded, and a second round changes nothing.
//
// Input: tried as message indexes with data, and as JSON.
#include "schema/base/text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

using namespace pessoa;
using namespace pessoa::registry;

namespace {

constexpr std::string_view newer = R"(syntax = "proto3";
  import "old.proto"; import "confluent/type/decimal.proto"; import "google/protobuf/duration.proto";
  import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto";
  import "google/protobuf/wrappers.proto"; import "google/type/date.proto"; import "google/type/money.proto";
  import "google/type/timeofday.proto";
  enum E { X = 0; Y = -1; }
  message M {
    int32 a = 1; optional sint64 b = 2; repeated float c = 3; string d = 4; bytes e = 5; repeated M f = 6;
    map<string, M> g = 7; map<sint32, E> h = 8; oneof o { uint64 i = 9; M j = 10; bool k = 11; } Old l = 12;
    google.protobuf.Timestamp m = 13; google.protobuf.Duration n = 14; confluent.type.Decimal p = 15;
    google.protobuf.Struct q = 16; google.protobuf.DoubleValue r = 17; google.type.Date s = 18;
    google.type.TimeOfDay t = 19; repeated google.type.Money u = 20; map<bool, fixed64> v = 21;
  })";
constexpr std::string_view older = R"(message Old {
    required sfixed32 a = 1; repeated group G = 2 { optional Old b = 1; repeated uint32 c = 2; } })";

const parsed_schema& the_schema() {
  static const auto schema = parse_schema(schema_format::protobuf, newer, {{"old.proto", older}}).value();
  return *schema;
}

void check_data(std::string_view data) {
  std::string json, encoded, again;
  if (!the_schema().decode(data, json)) return;
  PESSOA_ASSERT(is_utf8(json) && json.find('\n') == std::string::npos);
  the_schema().encode(json, {}, encoded).value();
  the_schema().decode(encoded, again).value();
  PESSOA_ASSERT(again == json, json, again);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  check_data(input);
  std::string encoded, json;
  if (!the_schema().encode(input, {}, encoded)) return 0;
  // Default values add a level.
  const auto decoded = the_schema().decode(encoded, json);
  PESSOA_ASSERT(decoded || decoded.error().message.ends_with("levels deep"), input);
  check_data(encoded);
  return 0;
}
