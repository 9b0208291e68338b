// The columns of schemas, compared with what their decoders print.
#include "schema/base/joined.hpp"
#include "services/registry/formats/schema_columns.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

using namespace pessoa;
using namespace pessoa::registry;

namespace {
namespace columns_test {

using strings = std::vector<std::string>;

// The texts of these tests have single quotes.
std::string requoted(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

schema_ptr parsed(schema_format format, const std::string& text) {
  const auto schema = parse_schema(format, requoted(text));
  INFO((schema ? "" : schema.error().message));
  REQUIRE(schema);
  return *schema;
}

schema_ptr avro(const std::string& fields) {
  return parsed(schema_format::avro, "{'type':'record','name':'R','fields':[" + fields + "]}");
}
schema_ptr proto3(const std::string& body) {
  return parsed(schema_format::protobuf, "syntax = 'proto3'; " + body);
}
schema_ptr json_schema(const std::string& text) { return parsed(schema_format::json, text); }

// Each as "NAME TYPE", with "!" if it is never null, and "= DEFAULT". A last "..." means that it is open.
strings columns(const schema_ptr& schema) {
  const auto described = describe_columns(*schema);
  REQUIRE(described);
  CHECK(types::decode_description(types::encode_description(*described)));
  strings out;
  for (const auto& each : described->columns)
    out.push_back(joined(each.name, ' ', types::to_string(each.type), each.is_nullable ? "" : "!",
                         each.default_json ? " = " + *each.default_json : ""));
  if (described->is_open) out.emplace_back("...");
  return out;
}

std::string avro_column(const std::string& type) {
  return columns(avro("{'name':'a','type':" + type + "}")).at(0).substr(2);
}
std::string json_column(const std::string& schema) {
  return columns(json_schema("{'required':['a'],'properties':{'a':" + schema + "}}")).at(0).substr(2);
}

// The object of all defaults must be what the decoder prints for a record without members.
void check_defaults_against_decoder(const schema_ptr& schema) {
  std::string data, decoded, described;
  REQUIRE(schema->encode("{}", "", data));
  REQUIRE(schema->decode(data, decoded));
  const auto description = describe_columns(*schema).value();
  for (const auto& each : description.columns)
    described +=
        joined(described.empty() ? "{\"" : ",\"", each.name, "\":", each.default_json.value_or("null"));
  CHECK(described + "}" == decoded);
}

TEST_CASE("Avro's types are described as they are printed", "[columns]") {
  const auto logical = [](const char* type, const char* name, const char* more = "") {
    return avro_column(joined("{'type':'", type, "','logicalType':'", name, "'", more, "}"));
  };
  CHECK(avro_column("'int'") == "integer(32)!");
  CHECK(avro_column("['null','long']") == "integer(64)");
  CHECK(avro_column("['float']") == "float(32)!");
  CHECK(avro_column("['long','string']") == "json!");
  CHECK(avro_column("['long','null','string']") == "json");
  CHECK(avro_column("'null'") == "json");
  CHECK(avro_column("{'type':'fixed','name':'F','size':2}") == "bytes!");
  CHECK(avro_column("{'type':'enum','name':'E','symbols':['low','high']}") == "enum(low, high)!");
  CHECK(avro_column("{'type':'map','values':{'type':'array','items':'boolean'}}")
        == "map of list of boolean!");
  CHECK(avro_column("['null','R']") == "json");
  CHECK(logical("bytes", "decimal", ",'precision':10,'scale':2") == "decimal(10,2)!");
  CHECK(logical("bytes", "decimal", ",'precision':5000") == "decimal!");
  CHECK(logical("bytes", "decimal", ",'precision':1,'scale':2") == "bytes!");
  CHECK(logical("bytes", "big-decimal") == "decimal!");
  CHECK(logical("string", "uuid") == "uuid!");
  CHECK(logical("int", "date") == "date!");
  CHECK(logical("long", "time-micros") == "time(6)!");
  CHECK(logical("long", "timestamp-millis") == "timestamp(3) with zone!");
  CHECK(logical("long", "local-timestamp-nanos") == "timestamp(9)!");
  CHECK(logical("fixed", "duration", ",'name':'D','size':12")
        == "record(months integer(64), days integer(64), milliseconds integer(64))!");
}

TEST_CASE("Avro's defaults are described as they are printed", "[columns]") {
  const auto schema = avro(R"({'name':'a','type':'bytes','default':'\u00ff'},
    {'name':'b','type':{'type':'bytes','logicalType':'decimal','precision':5,'scale':2},'default':'\u0004\u00e2'},
    {'name':'c','type':{'type':'int','logicalType':'date'},'default':1},
    {'name':'d','type':'double','default':2}, {'name':'e','type':['null','string'],'default':null},
    {'name':'f','type':{'type':'record','name':'S','fields':[{'name':'g','type':'long','default':7}]},'default':{}})");
  CHECK(columns(schema)
        == strings{R"(a bytes! = "/w==")", R"(b decimal(5,2)! = "12.50")", R"(c date! = "1970-01-02")",
                   "d float(64)! = 2.0", "e text = null", R"(f record(g integer(64))! = {"g":7})"});
  check_defaults_against_decoder(schema);
  CHECK(describe_columns(*schema)->columns.back().type.parts.at(0).default_json == "7");
  CHECK(columns(avro(
            "{'name':'a','aliases':['b'],'type':'int','default':1},{'name':'c','type':'int','default':'x'}"))
        == strings{"a integer(32)!", "c integer(32)!"});
}

TEST_CASE("Protobuf's types and zero values are described as they are printed", "[columns]") {
  const auto schema =
      proto3(R"(import 'google/protobuf/timestamp.proto'; import 'google/protobuf/duration.proto';
    import 'google/protobuf/wrappers.proto'; import 'google/protobuf/struct.proto'; import 'google/type/date.proto';
    import 'confluent/type/decimal.proto';
    message M { enum E { option allow_alias = true; none = 0; high = 9; top = 9; low = -1; }
      sint32 a = 1; uint32 b = 2; fixed64 c = 3; float d = 4; bool e = 5; bytes f = 6; optional string g = 7; E h = 8;
      repeated int64 i = 9; map<int32, Part> j = 10; google.protobuf.Timestamp k = 11; google.protobuf.Duration l = 12;
      google.protobuf.Int32Value m = 13; google.protobuf.Struct n = 14; google.type.Date o = 15;
      confluent.type.Decimal p = 16; M q = 17; oneof r { int32 s = 18; } }
    message Part { string t = 1; })");
  CHECK(columns(schema)
        == strings{"a integer(32)! = 0", "b integer(64)! = 0", "c decimal(20,0)! = 0", "d float(32)! = 0.0",
                   "e boolean! = false", R"(f bytes! = "")", "g text", R"(h enum(low, none, high)! = "none")",
                   "i list of integer(64)! = []", "j map of record(t text)! = {}", "k timestamp(9) with zone",
                   "l interval", "m integer(32)", "n map of json", "o date", "p decimal", "q json",
                   "s integer(32)"});
  check_defaults_against_decoder(schema);
  CHECK(columns(parsed(schema_format::protobuf,
                       "message M { required int32 a = 1; optional int32 b = 2 [default = 5]; }"))
        == strings{"a integer(32)!", "b integer(32)"});
}

TEST_CASE("a JSON Schema gives types, and no defaults", "[columns]") {
  CHECK(json_column("{'type':'integer'}") == "integer(64)!");
  CHECK(json_column("{'type':['number','null']}") == "decimal");
  CHECK(json_column("{'type':'string','default':'x'}") == "text");
  CHECK(json_column("{'enum':['low','high']}") == "text!");
  CHECK(json_column("{'type':['string','integer']}") == "json!");
  CHECK(json_column("{'oneOf':[{'type':'null'},{'type':'string','format':'date-time'}]}")
        == "timestamp with zone");
  CHECK(json_column("{'type':'string','anyOf':[{'format':'date'},{'format':'uuid'}]}") == "json!");
  CHECK(json_column("{'type':'array','items':{'type':'boolean'}}") == "list of boolean!");
  CHECK(json_column("{'type':'array','prefixItems':[{}],'items':{'type':'boolean'}}") == "list of json!");
  CHECK(json_column("{'type':'object','additionalProperties':{'type':'integer'}}") == "map of integer(64)!");
  CHECK(json_column("{'type':'object','properties':{'b':{'$ref':'#/properties/a'}}}") == "record(b json)!");
  CHECK(columns(json_schema(
            "{'allOf':[{'properties':{'a':{'type':'number'}}},{'properties':{'a':{'type':'integer'}}}]}"))
        == strings{"a integer(64)", "..."});
  CHECK(columns(json_schema("{'properties':{'a':true},'additionalProperties':false}")) == strings{"a json"});
}

TEST_CASE("records of several kinds get what is true of all", "[columns]") {
  CHECK(columns(parsed(schema_format::avro, R"(['null',
    {'type':'record','name':'A','fields':[{'name':'id','type':'int','default':1},{'name':'x','type':'int'},{'name':'a','type':'int','default':2}]},
    {'type':'record','name':'B','fields':[{'name':'id','type':'int','default':1},{'name':'x','type':'string'}]}])"))
        == strings{"id integer(32)! = 1", "x json!", "a integer(32)"});
  CHECK(columns(proto3(
            "message Line { int32 id = 1; } message Order { int32 id = 1; Line line = 2; bool paid = 3; }"))
        == strings{"id integer(32)! = 0", "line record(id integer(32))", "paid boolean"});
  CHECK(
      columns(json_schema(
          R"({'oneOf':[{'properties':{'id':{'type':'integer'},'a':{'type':'string'}},'additionalProperties':false},
                                         {'properties':{'id':{'type':'integer'},'b':{'type':'string'}}}]})"))
      == strings{"a json", "id integer(64)", "b text", "..."});
}

TEST_CASE("a schema of other values than objects has no columns", "[columns]") {
  CHECK_FALSE(describe_columns(*parsed(schema_format::avro, "'string'")));
  CHECK_FALSE(
      describe_columns(*parsed(schema_format::avro, "['int',{'type':'record','name':'A','fields':[]}]")));
  CHECK_FALSE(describe_columns(*proto3("enum E { a = 0; }")));
  CHECK_FALSE(describe_columns(*json_schema("{'type':'array'}")));
  CHECK_FALSE(describe_columns(*json_schema("true")));
}

TEST_CASE("types that double at each level have a bounded description", "[columns]") {
  constexpr int levels = 60;
  std::string fields = "{'name':'f0','type':{'type':'record','name':'T0','fields':[]}}", messages,
              definitions = "'0':{}";
  for (int i = 1; i <= levels; ++i) {
    fields += joined(",{'name':'f", i, "','type':{'type':'record','name':'T", i,
                     "','fields':[{'name':'a','default':{},'type':'T", i - 1,
                     "'},{'name':'b','default':{},'type':'T", i - 1, "'}]}}");
    messages += joined("message T", i - 1, " { T", i, " a = 1; T", i, " b = 2; }");
    const auto inner = joined("{'$ref':'#/$defs/", i - 1, "'}");
    definitions += joined(",'", i, "':{'type':'object','properties':{'a':", inner, "},'anyOf':[", inner, ",",
                          inner, "]}");
  }
  for (const auto& schema :
       {avro(fields + ",{'name':'z','type':'int','default':5}"),
        proto3(joined("message M { T0 a = 1; int32 z = 2; }", messages, "message T", levels, " {}")),
        json_schema(joined("{'$defs':{", definitions, "},'properties':{'a':{'$ref':'#/$defs/", levels,
                           "'},'z':{'type':'integer'}}}"))}) {
    const auto described = describe_columns(*schema).value();
    CHECK(types::encode_description(described, true).size() < (size_t{8} << 20U));
    CHECK(described.columns.back().type.kind == types::data_kind::integer);
    if (schema->format() != schema_format::json) CHECK(described.columns.back().default_json);
  }
}

} // namespace columns_test
} // namespace
