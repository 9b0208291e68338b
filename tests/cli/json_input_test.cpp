#include "tests/cli/input_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::formats;
using namespace pessoa::cli::testing;
using Catch::Contains;

namespace {

std::string error_of(const result<json_record>& parsed) {
  REQUIRE_FALSE(parsed.ok());
  return parsed.error().message;
}

} // namespace

TEST_CASE("json input: a value or key that is not a string keeps its bytes", "[cli][json]") {
  std::string json =
      GENERATE(R"({"id":1})", R"({ "b": 1.10, "a": [1e5, "\u00e9\"}"] })", "[]", "{}", "42", "-0.50",
               "12345678901234567890123", "true", R"({"base64":"/w==","name":"x"})", R"({"base64":1})");
  auto record = parse_json_record(R"({"key" : )" + json + R"( , "value":)" + json + "}").value();
  CHECK(record.key == json);
  CHECK(record.value == json);
}

TEST_CASE("json input: escaped names, repeated members and a byte-order mark keep their meaning",
          "[cli][json]") {
  CHECK(parse_json_record(R"({"\u0076alue":"a\\"})").value().value == "a\\");
  CHECK(parse_json_record(R"({"value":{"base64":"?"},"value":"last"})").value().value == "last");
  CHECK(parse_json_record("\xef\xbb\xbf {\"value\":\"a\"} ").value().value == "a");
}

TEST_CASE("json input: headers may be an object, and keep its order", "[cli][json]") {
  auto headers =
      parse_json_record(R"({"value":"","headers":{"z":"web","n":7,"z":null,"b":{"base64":"/w=="}}})")
          .value()
          .headers;
  std::string shown;
  for (auto& header : headers)
    shown += header.key + "=" + header.value.value_or("NULL") + " ";
  CHECK(shown == "z=web n=7 z=NULL b=\xff ");
}

TEST_CASE("json input: a timestamp is milliseconds or an RFC 3339 time with a zone", "[cli][json]") {
  auto parse = [](const std::string& time) {
    return parse_json_record(R"({"value":"","timestamp":)" + time + "}");
  };
  CHECK(parse(R"("2026-12-25T10:00:00Z")").value().time == timestamp{1798192800000});
  CHECK(parse(R"("2026-12-25T11:00:00.25+01:00")").value().time == timestamp{1798192800250});
  CHECK(parse(R"("1798192800000")").value().time == timestamp{1798192800000});
  CHECK(parse("1798222000").value().time == timestamp{1798222000});
  CHECK(parse("null").value().time == no_timestamp);
  CHECK_THAT(error_of(parse(R"("2026-12-25T10:00:00")")), Contains("with a zone"));
  CHECK_THAT(error_of(parse(R"("1969-12-31T23:59:59.999Z")")), Contains("before 1970"));
}

TEST_CASE("json input: a plain object is rejected with a hint at --key-field", "[cli][json]") {
  CHECK_THAT(error_of(parse_json_record(R"({"id":1,"customer":"ana"})")), Contains("--key-field"));
  CHECK_THAT(error_of(parse_json_record(R"({"sensor":1,"value":2})")), Contains("--key-field"));
}

TEST_CASE("json input: a number beyond the range of a double is an error, not an exception", "[cli][json]") {
  CHECK_THAT(error_of(parse_json_record(R"({"value":1e999})")), Contains("write it as a string"));
}

TEST_CASE("json input: the key field gives the key, and the object stays as it is", "[cli][json]") {
  std::string object = R"({"id": 1.10, "who":"\u00e9", "to":{"city":"Porto","a":1}, "to.a":2, "none":null})";
  auto key = [&](const char* field) { return parse_json_value(object, field).value().key; };
  CHECK(parse_json_value(object, "id").value().value == object);
  CHECK(key("id") == "1.10");
  CHECK(key("who") == "\xc3\xa9");
  CHECK(key("to.city") == "Porto");
  CHECK(key("to.a") == "2");
  CHECK(key("none") == std::nullopt);
  CHECK(parse_json_value(object, std::nullopt).value().key == std::nullopt);
  CHECK_THAT(error_of(parse_json_value(object, "to.ciyt")), Contains("did you mean 'city'?"));
  CHECK_THAT(error_of(parse_json_value(object, "customer")), Contains("'id', 'who'"));
  CHECK_THAT(error_of(parse_json_value(R"({"id":1,"id":2})", "id")), Contains("twice"));
}

TEST_CASE("input: every format stops reading a record at the size limit", "[cli][input]") {
  auto [format, head, filler] = GENERATE(table<std::string, std::string, char>({
      {"%v\\n", "", 'x'},
      {"%k\\n%v\\n", "k\n", 'x'},
      {"json", R"({"value":")", 'x'},
      {"json", R"({"value":{"a":")", '\\'},
      {"json", R"({"value":)", '['},
      {"json", "", 'x'},
      {"jsonl", R"({"a":")", '\\'},
      {"csv", "a,b\n1,", 'x'},
      {"csv", "a,b\n1,\"", '\n'},
  }));
  CAPTURE(format, head);
  long_source source{head, filler, 400'000'000};
  CHECK_THAT(read_input(format, source).error, Contains("longer than"));
  CHECK(source.filled() < message_bytes_max + (5 << 20));
}

TEST_CASE("input: a JSON record within the limit is read although its text is above it", "[cli][input]") {
  long_source binary{R"({"value":{"base64":")", 'A', message_bytes_max / 3 * 4, "\"}}"};
  CHECK(read_input("json", binary).values.at(0).size() == message_bytes_max / 3 * 3);
  long_source escaped{R"({"value":")", '\\', 80 << 20, "\"}"};
  CHECK(read_input("json", escaped).values.at(0).size() == 40 << 20);
}
