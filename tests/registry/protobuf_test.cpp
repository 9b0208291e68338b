// Protobuf: which schemas are valid, equal and compatible, and its data as JSON and back.
#include "schema/base/crypto.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

using namespace pessoa;
using namespace pessoa::registry;
using Catch::Contains;

namespace {
namespace protobuf_test {

using dependencies = std::vector<dependency>;

const std::string proto3 = "syntax = 'proto3'; ", proto2 = "syntax = 'proto2'; ";

std::string times(int count, const std::string& text) {
  std::string out;
  while (count-- > 0)
    out += text;
  return out;
}

// "08 96 01"
std::string bytes(const std::string& hex) {
  std::string out;
  for (size_t at = 0; at < hex.size(); at += 3)
    out += static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16));
  return out;
}

// A field with a length.
std::string sized(int number, const std::string& content) {
  std::string out(1, static_cast<char>(number << 3 | 2));
  auto size = content.size();
  for (; size >= 0x80; size >>= 7U)
    out += static_cast<char>(size | 0x80U);
  return out + static_cast<char>(size) + content;
}

schema_ptr parsed(const std::string& text, const dependencies& references = {}) {
  const auto schema = parse_schema(schema_format::protobuf, text, references);
  INFO(text << "\n" << (schema ? "" : schema.error().message));
  REQUIRE(schema);
  return *schema;
}

std::string refusal(const std::string& text, const dependencies& references = {}) {
  const auto schema = parse_schema(schema_format::protobuf, text, references);
  if (schema) return "accepted";
  CHECK(schema.error().code == ec::invalid_argument);
  return schema.error().message;
}

schema_ptr message(const std::string& fields) {
  std::string imports;
  for (const auto* path :
       {"google/protobuf/timestamp", "google/protobuf/duration", "google/protobuf/wrappers",
        "google/protobuf/struct", "google/type/date", "google/type/timeofday", "confluent/type/decimal"})
    imports += std::string{"import '"} + path + ".proto'; ";
  return parsed(proto3 + imports + "message M { " + fields + " } enum E { ZERO = 0; ONE = 1; }");
}

// The JSON of these tests has single quotes. Both return the error's message in place of a result.
std::string decoded_frame(const schema_ptr& schema, const std::string& data) {
  std::string json;
  if (const auto done = schema->decode(data, json); !done) {
    CHECK(done.error().code == ec::invalid_record);
    json = done.error().message;
  }
  std::ranges::replace(json, '"', '\'');
  return json;
}

std::string encoded_frame(const schema_ptr& schema, std::string json, const std::string& name = {}) {
  std::ranges::replace(json, '\'', '"');
  std::string data;
  const auto done = schema->encode(json, name, data);
  CHECK((done || done.error().code == ec::invalid_record));
  return done ? data : done.error().message;
}

std::string decoded(const schema_ptr& schema, const std::string& data) {
  return decoded_frame(schema, '\0' + data);
}

std::string encoded(const schema_ptr& schema, const std::string& json) {
  const auto data = encoded_frame(schema, json);
  return data.substr(data.starts_with('\0') ? 1 : 0);
}

void check_both_ways(const schema_ptr& schema, const std::string& json, const std::string& hex) {
  CHECK(decoded(schema, bytes(hex)) == json);
  CHECK(to_hex(encoded(schema, json)) == to_hex(bytes(hex)));
}

std::string reasons(const schema_ptr& writer, const schema_ptr& reader) {
  std::string out;
  for (const auto& reason : reader->why_cannot_read(*writer))
    out += reason + "\n";
  return out;
}

std::string change(const std::string& before, const std::string& after) {
  return reasons(message(before), message(after));
}

TEST_CASE("protobuf: invalid schemas are refused with the place", "[protobuf]") {
  CHECK_THAT(refusal(proto3 + "\nmessage M { int32 a = ; }"), Contains("line 2, column 23"));
  CHECK_THAT(refusal(proto3 + "message M { N a = 1; }"), Contains("M.a") && Contains("not defined"));
  CHECK_THAT(refusal(" \n"), Contains("empty"));
  CHECK_THAT(refusal(proto3 + "message M { message E { option map_entry = true; } }"),
             Contains("M.E") && Contains("no map uses it"));
  CHECK_THAT(refusal("abcd"), Contains("neither Protobuf text nor"));
  CHECK_THAT(refusal("// new\nedition = \"2023\"; message M {}"), Contains("editions are not supported"));
  CHECK_THAT(refusal(to_base64(sized(12, "editions"))), Contains("editions are not supported"));
  CHECK_THAT(refusal(to_base64(sized(4, sized(1, "a\xff\x1b")))), Contains("a\\xff\\x1b"));
  CHECK(refusal("\xef\xbb\xbfmessage M { optional int32 edition = 1; }") == "accepted");
}

TEST_CASE("protobuf: imports come from references and built-in files only", "[protobuf]") {
  const auto user = proto3 + "import 'a.proto'; message M { A a = 1; }";
  CHECK_THAT(refusal(user), Contains("\"a.proto\" is unknown") && Contains("add a reference"));
  CHECK_THAT(refusal(user, {{"a.proto", "message A {"}}), Contains("in the reference \"a.proto\""));
  const auto descriptor = *parsed(proto3 + "message A { int32 n = 1; }")->converted_text(true);
  check_both_ways(parsed(user, {{"a.proto", descriptor}}), "{'a':{'n':1}}", "0a 02 08 01");

  const auto unknown = proto3 + "import 'google/type/cash.proto'; import 'google/type/season.proto'; ";
  const auto schema = parsed(unknown + "message M { google.type.Cash m = 1; google.type.Season n = 2; }");
  check_both_ways(schema, "{'m':'EAc=','n':3}", "0a 02 10 07 10 03");
  check_both_ways(schema, "{'m':null,'n':null}", "");
  CHECK_THAT(refusal(unknown + "message M { Mony m = 1; }"), Contains("\"Mony\" is not defined"));
}

TEST_CASE("protobuf: limits hold before the library's parser runs", "[protobuf]") {
  const auto nested = [](int depth) { return times(depth, "message M {") + times(depth, "}"); };
  const auto deepest = parsed(nested(31)); // the library takes no more
  CHECK(parsed(*deepest->converted_text(true))->normal_form() == deepest->normal_form());
  for (const auto& text : {nested(nesting_max + 1), nested(60'000), "option (a) = {" + times(9999, "a<"),
                           times(9999, "message M { optional X x = 1 [default = ], default = }];"),
                           "option (a)" + times(9999, ".a") + " = 1;", "package a" + times(64, ".a") + ";"})
    CHECK_THAT(refusal(text), Contains("nested more than 64"));
  CHECK(refusal("// " + times(99, "{") + "\noption java_package = '" + times(99, "{") + "';") == "accepted");

  for (const int depth : {nesting_max + 1, 5000}) {
    auto descriptor = sized(1, "M");
    for (int level = 1; level < depth; ++level)
      descriptor = sized(1, "M") + sized(3, descriptor);
    CHECK_THAT(refusal(to_base64(sized(4, descriptor))), Contains("64 levels"));
  }
  CHECK_THAT(refusal(to_base64(sized(8, bytes("ba 3e 00")))), Contains("uninterpreted"));
  CHECK_THAT(refusal(proto3 + "message M {" + times(9999, "optional M a = 1;") + "}"),
             Contains("column 59: \"a\" is already defined"));
  CHECK_THAT(refusal("message " + times(2000, "M") + " {}"), Contains("full name"));
  CHECK_THAT(refusal("message M { reserved 1" + times(9999, ",1") + "; }"), Contains("too many reserved"));
}

TEST_CASE("protobuf: the normal form ignores spelling", "[protobuf]") {
  const auto form = [](const std::string& text) {
    return parsed(proto3 + "package p; import 'confluent/meta.proto'; " + text)->normal_form();
  };
  const auto plain = form("message M { M next_one = 1; }");
  CHECK(form("/* a */ message M {\n .p.M next_one = 0x1 [json_name = 'nextOne']; }") == plain);
  CHECK(form("message M { M next_one = 1 [json_name = 'next']; }") != plain);
  CHECK(form("message M { M next_one = 1 [deprecated = true]; }") != plain);
  CHECK(form("message A {} message B {}") != form("message B {} message A {}"));
  CHECK(form("option (confluent.file_meta).tags = 't'; option (confluent.file_meta).doc = 'd';")
        == form("option (confluent.file_meta) = { doc: 'd', tags: ['t'] };"));

  const auto field = sized(1, "a_b") + bytes("18 01 20 01 28 05") + sized(10, "aB");
  const auto generated =
      sized(1, "m.proto") + sized(4, sized(1, "M") + sized(2, field)) + sized(12, "proto3");
  CHECK(parsed(to_base64(generated) + "\n")->normal_form()
        == parsed(proto3 + "message M { int32 a_b = 1; }")->normal_form());
}

TEST_CASE("protobuf: either spelling converts to the other", "[protobuf]") {
  const auto text = GENERATE(proto3 + R"(package a.b;
    import public "google/type/cash.proto"; import "confluent/meta.proto"; option go_package = "x\n\"";
    message M {
      map<string, M> first = 1; message N { enum E { option allow_alias = true; A = 0; B = 0 [deprecated = true];
                                                     reserved 5 to max; reserved "C"; } }
      optional N n = 2 [json_name = "é", (confluent.field_meta) = { params: [{key: "b"}, {key: "a"}] }];
      oneof o { string s = 4; google.type.Cash m = 3; } map<int64, N.E> second = 5; message O {}
      repeated int32 r = 6 [packed = false]; reserved 9, 20 to max; }
    service S { rpc Call(stream M) returns (M.N) { option deprecated = true; } })",
                             proto2 + R"(
    message M { message A {} required bytes b = 1 [default = "\0\377"]; optional double d = 2 [default = -inf];
      repeated group G = 3 { optional E e = 1 [default = Y]; } message B {} oneof o { group H = 4 {} }
      extensions 100 to 199; extend M { optional string x = 100 [default = "a'b"]; } }
    enum E { X = 1; Y = -2; } extend M { repeated group I = 101 {} })");
  const auto original = parsed(text);
  CHECK(!original->converted_text(false));
  const auto serialized = parsed(original->converted_text(true).value());
  CHECK(!serialized->converted_text(true));
  CHECK(serialized->normal_form() == original->normal_form());
  CHECK(parsed(serialized->converted_text(false).value())->normal_form() == original->normal_form());
}

TEST_CASE("protobuf: compatible changes", "[protobuf]") {
  CHECK(change("int32 a = 1; M b = 2;", "M renamed = 2; string added = 3;").empty());
  CHECK(change("int32 a = 1; sint32 b = 2; fixed64 c = 3; string d = 4; map<int32, M> e = 5;",
               "E a = 1; sint64 b = 2; sfixed64 c = 3; repeated bytes d = 4; map<int64, M> f = 5;")
            .empty());
  CHECK(change("int32 a = 1;", "optional int32 a = 1;").empty());
  CHECK(change("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }").empty());
  CHECK(change("oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;").empty());
  CHECK(change("message A {} message B {} enum F { X = 0; }", "message B {} message A {}").empty());
}

TEST_CASE("protobuf: incompatible changes have a path and a reason", "[protobuf]") {
  CHECK(change("int32 a = 1;", "sint32 a = 1;")
        == "M.a: field 1 is sint32 in the reader's schema and int32 in the writer's\n");
  CHECK(change("message N {}", "") == "M.N: the reader's schema lacks this message\n");
  CHECK_THAT(change("bytes a = 1;", "M a = 1;"), Contains("M.a"));
  CHECK_THAT(change("message N {} N a = 1;", "message N {} M a = 1;"), Contains("M.N in the writer's"));
  CHECK_THAT(change("map<int32, M> a = 1;", "map<string, M> a = 1;"), Contains("map<string, M>"));
  CHECK_THAT(change("int32 a = 1;", "repeated int32 a = 1;"), Contains("repeated in the reader's"));
  CHECK_THAT(change("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; }"),
             Contains("M.b: field 2 belongs"));
  CHECK_THAT(change("M a = 1; M b = 2;", "oneof o { M a = 1; M b = 2; }"), Contains("both a and b"));
  CHECK_THAT(change("oneof o { M a = 1; } M b = 2;", "oneof o { M a = 1; M b = 2; }"),
             Contains("both a and b"));
  CHECK_THAT(reasons(parsed("package a;"), parsed("package b;")), Contains("package: it is \"b\""));

  const auto with = parsed("message M { required int32 a = 1; }"), without = parsed("message M {}");
  CHECK_THAT(reasons(without, with), Contains("required, and the writer's schema lacks it"));
  CHECK_THAT(reasons(with, without), Contains("required, and the reader's schema lacks it"));
  CHECK_THAT(reasons(parsed("message M { optional int32 a = 1; }"), with),
             Contains("required in the reader's"));

  const auto user = proto3 + "import 'a'; message M { A a = 1; A again = 2; }";
  CHECK(reasons(parsed(user, {{"a", "message A { optional A next = 1; optional float n = 2; }"}}),
                parsed(user, {{"a", "message A { optional A next = 1; optional double n = 2; }"}}))
        == "A.n: field 2 is double in the reader's schema and float in the writer's\n");
}

TEST_CASE("protobuf: values as JSON and back", "[protobuf]") {
  const auto [type, json, hex] = GENERATE(table<std::string, std::string, std::string>({
      {"int32", "0", ""},
      {"int32", "-1", "08 ff ff ff ff ff ff ff ff ff 01"},
      {"uint64", "18446744073709551615", "08 ff ff ff ff ff ff ff ff ff 01"},
      {"sint64", "-9223372036854775808", "08 ff ff ff ff ff ff ff ff ff 01"},
      {"sint32", "-2", "08 03"},
      {"sfixed32", "-2", "0d fe ff ff ff"},
      {"fixed64", "1", "09 01 00 00 00 00 00 00 00"},
      {"float", "0.1", "0d cd cc cc 3d"},
      {"float", "'-Infinity'", "0d 00 00 80 ff"},
      {"double", "-0.0", "09 00 00 00 00 00 00 00 80"},
      {"bool", "true", "08 01"},
      {"string", "'é\\n'", "0a 03 c3 a9 0a"},
      {"bytes", "'/w=='", "0a 01 ff"},
      {"E", "'ZERO'", ""},
      {"E", "7", "08 07"},
      {"optional int32", "null", ""},
      {"optional int32", "0", "08 00"},
      {"M", "{'a':null}", "0a 00"},
      {"repeated int32", "[]", ""},
      {"repeated E", "['ONE','ZERO']", "0a 02 01 00"},
      {"repeated string", "['','a']", "0a 00 0a 01 61"},
      {"map<sint32, bool>", "{'-1':false,'1':true}", "0a 04 08 01 10 00 0a 04 08 02 10 01"},
      {"map<bool, string>", "{'true':''}", "0a 04 08 01 12 00"},
      {"google.protobuf.Int64Value", "0", "0a 00"},
      {"google.protobuf.Timestamp", "'1970-01-01T00:00:00Z'", "0a 00"},
      {"google.protobuf.Timestamp", "'1969-12-31T23:59:59.000000001Z'",
       "0a 0d 08 ff ff ff ff ff ff ff ff ff 01 10 01"},
      {"google.protobuf.Timestamp", "4398046511104.000000001", "0a 0a 08 80 80 80 80 80 80 01 10 01"},
      {"google.protobuf.Timestamp", "{'seconds':0,'nanos':1073741824}", "0a 06 10 80 80 80 80 04"},
      {"google.protobuf.Duration", "'-0.000000001s'", "0a 0b 10 ff ff ff ff ff ff ff ff ff 01"},
      {"google.protobuf.Struct", "{'k':[null,true]}",
       "0a 11 0a 0f 0a 01 6b 12 0a 32 08 0a 02 08 00 0a 02 20 01"},
      {"google.type.Date", "'2024-02-29'", "0a 07 08 e8 0f 10 02 18 1d"},
      {"google.type.Date", "{'year':0,'month':2,'day':29}", "0a 04 10 02 18 1d"},
      {"google.type.TimeOfDay", "'10:00:05.000000001'", "0a 06 08 0a 18 05 20 01"},
      {"confluent.type.Decimal", "'-12.50'", "0a 06 0a 02 fb 1e 18 02"},
  }));
  INFO(type);
  check_both_ways(message(type + " a = 1;"), "{'a':" + json + "}", hex);
}

TEST_CASE("protobuf: members are in the schema's order, and data by field number", "[protobuf]") {
  check_both_ways(message("oneof o { int32 c = 3; string b = 2; } int32 a = 1;"), "{'c':0,'b':null,'a':1}",
                  "08 01 18 00");
  check_both_ways(
      parsed("message M { repeated int32 r = 2; optional group G = 1 { required int32 n = 1; } }"),
      "{'r':[1,2],'g':{'n':0}}", "0b 08 00 0c 10 01 10 02");
}

TEST_CASE("protobuf: decoding takes all that the wire format allows", "[protobuf]") {
  CHECK(decoded(message("int32 a = 1;"), bytes("08 01 12 01 00 1b 08 05 1c 08 02")) == "{'a':2}");
  CHECK(decoded(message("repeated int32 a = 1;"), bytes("08 01 0a 02 02 03 08 04")) == "{'a':[1,2,3,4]}");
  CHECK(
      decoded(message("map<string, int32> a = 1;"), bytes("0a 05 0a 01 62 10 01 0a 00 0a 05 10 02 0a 01 62"))
      == "{'a':{'':0,'b':2}}");
  const auto choice = message("message N { int32 x = 1; int32 y = 2; } oneof o { N a = 1; int32 b = 2; }");
  CHECK(decoded(choice, bytes("0a 02 08 01 0a 02 10 02")) == "{'a':{'x':1,'y':2},'b':null}");
  CHECK(decoded(choice, bytes("0a 02 08 01 10 09 0a 02 10 02")) == "{'a':{'x':0,'y':2},'b':null}");
}

TEST_CASE("protobuf: bad data has a path, and its size and depth are bounded", "[protobuf]") {
  const auto schema = message("repeated M m = 1; string s = 2;");
  CHECK(decoded(schema, bytes("0a 00 0a 03 12 01 ff")) == "m[1].s: the string is not UTF-8");
  CHECK_THAT(decoded(schema, bytes("10 01")), Contains("s: the data has wire type 0"));
  CHECK_THAT(decoded(schema, bytes("12 ff ff ff ff 0f")), Contains("ends within"));
  CHECK_THAT(decoded(schema, bytes("00")), Contains("tag is invalid"));
  CHECK_THAT(decoded(schema, bytes("1b 24")), Contains("a group ends"));
  CHECK_THAT(decoded(schema, times(99'999, "\x1b")), Contains("nested more than 64"));
  CHECK(decoded(parsed("message M { required int32 a = 1; }"), "") == "a: this required field is missing");

  const auto chain = message("M a = 1;");
  std::string data;
  for (int depth = 1; depth < nesting_max; ++depth)
    data = sized(1, data);
  CHECK(encoded(chain, decoded(chain, data)) == data);
  CHECK_THAT(decoded(chain, sized(1, data)), Contains("nested more than 64"));
  CHECK_THAT(
      decoded(message("repeated M m = 1; int32 " + times(70'000, "n") + " = 2;"), times(1000, sized(1, ""))),
      Contains("the JSON has more than"));
}

TEST_CASE("protobuf: message indexes choose the message", "[protobuf]") {
  const auto schema = parsed(proto3
                             + "package p; message A {} "
                               "message B { map<int32, A> m = 1; message C { int32 c = 1; } }");
  CHECK(encoded_frame(schema, "{'c':1}", "B.C") == bytes("04 02 02 08 01"));
  CHECK(encoded_frame(schema, "{}", "p.B") == bytes("02 02"));
  CHECK(decoded_frame(schema, bytes("04 02 02 08 01")) == "{'c':1}");
  CHECK(decoded_frame(schema, bytes("02 00")) == "{}");
  CHECK(decoded_frame(schema, bytes("04 00 00")) == "p.A has no message with the index 0");
  CHECK_THAT(decoded_frame(schema, bytes("01")), Contains("indexes are malformed"));
  CHECK_THAT(decoded_frame(schema, ""), Contains("ends within"));
  CHECK(schema->check_message(""));
  CHECK_THAT(schema->check_message("C").error().message, Contains("name one of p.A, p.B, p.B.C"));
  CHECK_THAT(parsed("enum E { A = 0; }")->check_message("").error().message, Contains("no message"));
}

TEST_CASE("protobuf: serializers differ in whether indexes count maps", "[protobuf]") {
  const auto schema =
      message("map<int32, int32> m = 1; message A { int32 a = 1; } message B { int32 b = 1; }");
  CHECK(decoded_frame(schema, bytes("04 00 00 08 01")) == "{'a':1}");
  CHECK_THAT(decoded_frame(schema, bytes("04 00 02 08 01")), Contains("name M.A or M.B"));
  CHECK(decoded_frame(schema, bytes("04 00 04 08 01")) == "{'b':1}");
  CHECK_THAT(schema->check_message("M.A").error().message, Contains("take M.A for M.B"));
  CHECK(schema->check_message("M.B"));
  CHECK_THAT(decoded_frame(message("map<int32, int32> m = 1;"), bytes("04 00 00")),
             Contains("the map entry M.MEntry"));
}

TEST_CASE("protobuf: encoding takes other spellings", "[protobuf]") {
  const auto [type, other, usual] = GENERATE(table<std::string, std::string, std::string>({
      {"int64", "'9007199254740993'", "9007199254740993"},
      {"int32", "1.20e1", "12"},
      {"float", "1e-60", "0.0"},
      {"E", "1", "'ONE'"},
      {"confluent.type.Decimal", "0.10000000000000000001", "'0.10000000000000000001'"},
      {"google.protobuf.Timestamp", "'2026-01-05 11:00:05.25+01:00'", "'2026-01-05T10:00:05.25Z'"},
      {"google.protobuf.Timestamp", "-0.5", "'1969-12-31T23:59:59.5Z'"},
      {"google.protobuf.Duration", "1.5", "'1.5s'"},
      {"google.type.Date", "'1960-01-05T00:00:00Z'", "'1960-01-05'"},
  }));
  const auto schema = message(type + " my_field = 1;");
  CHECK(decoded(schema, encoded(schema, "{'myField':" + other + "}")) == "{'my_field':" + usual + "}");
}

TEST_CASE("protobuf: encoding drops and rounds nothing", "[protobuf]") {
  const auto [type, json, reason] = GENERATE(table<std::string, std::string, std::string>({
      {"int32", "2147483648", "no whole number from -2147483648 to 2147483647"},
      {"uint64", "-1", "no whole number from 0"},
      {"int64", "1.5", "no whole number"},
      {"int32", "'1'", "expected a whole number"},
      {"int32", "null", "declare it as optional"},
      {"float", "1e39", "too large"},
      {"bytes", "'a'", "base64"},
      {"E", "'TWO'", "a value of E"},
      {"repeated M", "[{},{'b':1}]", "a[1].b: M has no such field"},
      {"M", "{'a':null,'a':{}}", "a.a: this member is repeated"},
      {"map<int32, M>", "{'1':{},'01':{}}", "this key is repeated"},
      {"google.protobuf.Timestamp", "'2026-01-05T10:00:05.0000000001Z'", "a time such as"},
      {"google.protobuf.Timestamp", "'2026-01-05T10:00:05'", "a time such as"},
      {"google.type.Date", "'2026-01-05T10:00:00Z'", "a date such as"},
  }));
  CHECK_THAT(encoded(message(type + " a = 1;"), "{'a':" + json + "}"),
             Catch::StartsWith("a") && Contains(reason));
}

TEST_CASE("protobuf: encoding keeps oneofs and required fields", "[protobuf]") {
  CHECK_THAT(encoded(message("oneof o { M a = 1; M b = 2; }"), "{'a':{},'b':{}}"),
             Contains("b: a is set too"));
  CHECK(encoded(parsed("message M { required int32 a = 1; }"), "{'a':null}")
        == "a: this required field is missing");
}

} // namespace protobuf_test
} // namespace
