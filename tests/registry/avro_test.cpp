// Avro: which schemas are valid, equal and compatible, and its data as JSON and back.
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

using namespace pessoa;
using namespace pessoa::registry;
using Catch::Contains;

namespace {
namespace avro_test {

using strings = std::vector<std::string>;

// The JSON of these tests has single quotes.
std::string json(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

std::string repeated(const std::string& text, int count) {
  std::string out;
  for (int i = 0; i < count; ++i)
    out += text;
  return out;
}

std::string field(const std::string& name, const std::string& type, const std::string& more = {}) {
  return "{'name':'" + name + "','type':" + type + (more.empty() ? "" : ",") + more + "}";
}

std::string record(const std::string& name, const std::string& fields, const std::string& more = {}) {
  return "{'type':'record','name':'" + name + "','fields':[" + fields + "]" + (more.empty() ? "" : ",") + more
         + "}";
}

std::string array(const std::string& items) { return "{'type':'array','items':" + items + "}"; }

std::string logical(const std::string& type, const std::string& name, const std::string& more = {}) {
  return "{'type':'" + type + "','logicalType':'" + name + "'" + (more.empty() ? "" : ",") + more + "}";
}

schema_ptr parsed(const std::string& text, const std::vector<dependency>& dependencies = {}) {
  auto schema = parse_schema(schema_format::avro, json(text), dependencies);
  if (!schema) FAIL(schema.error().message);
  return *schema;
}

std::string why_invalid(const std::string& text, const std::vector<dependency>& dependencies = {}) {
  const auto schema = parse_schema(schema_format::avro, json(text), dependencies);
  const auto checked = schema ? (*schema)->check_strictly() : schema.error();
  return checked ? "valid" : checked.error().message;
}

strings reasons(const std::string& reader, const std::string& writer) {
  return parsed(reader)->why_cannot_read(*parsed(writer));
}

// The data in hex, or the error.
std::string encoded(const std::string& schema, const std::string& value) {
  std::string data;
  const auto done = parsed(schema)->encode(json(value), {}, data);
  if (!done) CHECK(done.error().code == ec::invalid_record);
  return done ? to_hex(data) : done.error().message;
}

// The JSON, or the error.
std::string decoded(const std::string& schema, const std::string& hex) {
  std::string data, text;
  for (size_t at = 0; at < hex.size(); at += 2)
    data += static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16));
  const auto done = parsed(schema)->decode(data, text);
  if (!done) CHECK(done.error().code == ec::invalid_record);
  return done ? text : done.error().message;
}

struct example {
  std::string schema, given, expected;
};

const std::string money = logical("bytes", "decimal", "'precision':6,'scale':2");
const std::string millis = logical("long", "timestamp-millis"), nanos = logical("long", "timestamp-nanos");
const std::string color = "{'type':'enum','name':'Color','symbols':['RED','GREEN']}";
const std::string pair = "{'type':'fixed','name':'Pair','size':2}";
const std::string duration = logical("fixed", "duration", "'name':'D','size':12");
const std::string list = record("List", field("next", "['null','List']"));
const std::string order = record("Order", field("id", "'long'") + ","
                                              + field("items", array(record("Item", field("price", money)))));

TEST_CASE("avro: an invalid schema is refused with the place and the reason") {
  const std::pair<std::string, std::string> cases[] = {
      {"{'type':", "not JSON at line 1, column 9"},
      {std::string{"'int'\0x", 7}, "zero byte"},
      {"'int' // a comment", "not JSON"},
      {"{'type':'int','a':1e999}", "too large"},
      {"[null,'int']", "write \"null\" in quotes"},
      {"{'type':{'type':'int'}}", "\"type\" that is a string"},
      {"'Missing'", "\"Missing\" is unknown"},
      {"{'type':'array'}", "needs \"items\""},
      {"['int',['long']]", "cannot hold a union"},
      {"['long'," + millis + "]", "the long twice"},
      {"{'type':'fixed','name':'F','size':-1}", "F: a fixed needs a \"size\""},
      {"{'type':'enum','name':'E','symbols':['A','A']}", "\"A\" twice"},
      {"{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "none of its symbols"},
      {record("my-server.Value", ""), "\"my-server\" is not a name"},
      {record("int", ""), "is a primitive type"},
      {record("R", "", "'aliases':[1]"), "array of strings"},
      {record("R", "7"), "R: a field needs a \"name\""},
      {record("R", field("1a", "'int'")), "\"1a\" is not a name"},
      {record("R", field("a", "'int'") + "," + field("a", "'int'")), "R.a: the record has this field twice"},
      {record("R", field("a", "'int'", "'order':'up'")), "\"order\" must be"},
      {record("R", field("a", record("R", ""))), "R.a: the type \"R\" is defined twice"},
      {record("n.R", field("a", record("S", field("b", "'T'")))), "R.a.b: the type \"n.T\" is unknown"},
      {record("R", field("a", "'string'", "'default':null")),
       "R.a: the default does not fit the string: for a default of null"},
      {record("R", field("a", "'int'", "'default':2147483648")), "does not fit"},
      {record("R", field("a", "'long'", "'default':1.0")), "does not fit"},
      {record("R", field("a", list, "'default':{}")), "does not fit"},
      {record("R", field("a", array("'int'"), "'default':[1,'2']")), "does not fit"},
      {record(repeated("n", 100'000) + ".R", "", "'aliases':[" + repeated("'a',", 200) + "'a']"),
       "full names are too long"},
  };
  for (const auto& [text, expected] : cases)
    CHECK_THAT(why_invalid(text), Contains(expected));
}

TEST_CASE("avro: schemas that Java takes are valid") {
  for (const auto& text : {
           std::string{"[]"},
           record("Größe", field("größe", "'int'")),
           record("R", field("a", "['null','int']", "'default':1")),
           record("R",
                  field("a", "'double'", "'default':'NaN'") + "," + field("b", "'float'", "'default':'1.5'")),
           record("R", field("a", color) + "," + field("b", color) + "," + field("c", "{'type':'Color'}")),
           record("R", field("a", record("n.S", field("b", "['null','R']")))),
           record("R", field("a", array("'R'"), "'default':[{'b':1}]") + "," + field("b", "'int'")),
       })
    CHECK(why_invalid(text) == "valid");
}

TEST_CASE("avro: a stored schema with mistakes that other registries accept still has its records") {
  const auto stored = record("my-server.2024.R", field("a", "'string'", "'default':null"));
  CHECK(decoded(stored, "0261") == json("{'a':'a'}"));
  CHECK(encoded(stored, "{'a':'a'}") == "0261");
  CHECK_THAT(encoded(stored, "{}"), Contains("its default is unusable"));
  CHECK(why_invalid("['null','my-server.2024.R']", {{"R", json(stored)}}) == "valid");
  CHECK_FALSE(parse_schema(schema_format::avro, json(record("a b.R", ""))));
}

TEST_CASE("avro: the normal form ignores spelling, and nothing else") {
  const auto form = [](const std::string& text) { return parsed(text)->normal_form(); };
  CHECK(form("{ 'type' : 'string' }") == form("'string'"));
  CHECK(form(record("R", field("a", color, "'order':'ascending','aliases':[]") + "," + field("b", "'Color'"),
                    "'namespace':'n','aliases':['B','A']"))
        == form(record("n.R", field("a", color) + "," + field("b", "{'type':'n.Color'}"),
                       "'aliases':['n.A','n.B']")));

  std::vector<std::string> forms;
  for (const auto& member :
       {field("a", "'long'"), field("a", "'long'", "'default':1"), field("a", "'long'", "'default':2"),
        field("a", "'long'", "'doc':'A'"), field("a", "'long'", "'order':'ignore'"), field("a", millis),
        field("a", "{'type':'long','connect.version':1}"), field("a", record("S", "")),
        field("a", record("S", "", "'namespace':''"))}) {
    const auto normal = form(record("n.R", member));
    CHECK(std::ranges::count(forms, normal) == 0);
    CHECK(form(normal) == normal);
    forms.push_back(normal);
  }
}

TEST_CASE("avro: a schema uses the types of its references, also in a union of events") {
  const auto paid = json(record("shop.Paid", field("color", color))),
             sent = json(record("shop.Sent", field("box", "'Color'")));
  const auto events =
      parsed("['shop.Paid','shop.Sent']", {{"shop.Paid", paid}, {"shop.Color", paid}, {"shop.Sent", sent}});
  std::string data = "id", text = "key ";
  REQUIRE(events->encode(json("{'box':'GREEN'}"), {}, data));
  CHECK(data == "id\2\2");
  REQUIRE(events->decode(data.substr(2), text));
  CHECK(text == json("key {'box':'GREEN'}"));
  CHECK_THAT(why_invalid("'shop.Sent'", {{"shop.Sent", sent}}),
             Contains("in the reference \"shop.Sent\": Sent.box: the type \"shop.Color\" is unknown"));
}

TEST_CASE("avro: primitive types are promoted as the specification says") {
  const strings names{"null", "boolean", "int", "long", "float", "double", "bytes", "string"};
  const strings promotions{"int long",    "int float",    "int double",   "long float",
                           "long double", "float double", "bytes string", "string bytes"};
  for (const auto& writer : names)
    for (const auto& reader : names) {
      CAPTURE(writer, reader);
      CHECK(reasons("'" + reader + "'", "'" + writer + "'").empty()
            == (writer == reader || std::ranges::count(promotions, writer + " " + reader) == 1));
    }
}

TEST_CASE("avro: resolution names each path and reason") {
  const auto old = record("R", field("a", "'int'") + "," + field("b", "'int'"));
  const example cases[] = {
      {record("n.R", field("b", "'long'") + "," + field("c", "'int'", "'default':0")), old, ""},
      {record("S", field("c", "['null','int']", "'aliases':['a']"), "'aliases':['R']"), old, ""},
      {"{'type':'enum','name':'Color','symbols':['RED'],'default':'RED'}", color, ""},
      {"'double'", "['int','float']", ""},
      {list, list, ""},
      {"[" + record("n.R", field("c", "'int'")) + "," + old + "]", old, ""},
      {record("S", ""), old, "S: the reader's record S cannot read the writer's record R: keep the name"},
      {record("R", field("c", "'int'")), old,
       "R.c: the writer lacks this field, and the reader has no default"},
      {record("R", field("a", "'int'", "'aliases':['b']")), old, "R.a: the reader's field matches both"},
      {"{'type':'enum','name':'Color','symbols':['RED']}", color,
       "Color: the reader's enum Color lacks the symbol \"GREEN\""},
      {"{'type':'fixed','name':'Pair','size':3}", pair, "has 3 bytes, and the writer's has 2"},
      {"['null','int']", "['null','long']", "union of null, int has no branch for the writer's long"},
      {"'int'", "['null','int']", "int cannot read the writer's null"},
      {"['null'," + record("Order", field("items", array(record("Item", field("price", "'int'"))))) + "]",
       order, "union.items[].price: the reader's int cannot read the writer's bytes"},
  };
  for (const auto& [reader, writer, expected] : cases) {
    const auto found = reasons(reader, writer);
    CAPTURE(reader, found);
    REQUIRE(found.size() == (expected.empty() ? 0 : 1));
    if (!expected.empty()) CHECK_THAT(found[0], Contains(expected));
  }
  CHECK(reasons(record("R", field("a", "'null'") + "," + field("b", "'null'") + "," + field("c", "'null'")),
                old)
            .size()
        == 3);
}

TEST_CASE("avro: a branch that fails inside a cycle is not taken for compatible elsewhere") {
  const auto inner = [](const std::string& last) {
    return record("a.A", field("b", record("a.B", field("a", "['null','a.A']"))) + "," + field("n", last));
  };
  const auto writer = record("R", field("first", inner("'long'")) + "," + field("second", "'a.B'"));
  const auto reader = record("R", field("first", "[" + inner("'int'") + "," + record("b.A", "") + "]") + ","
                                      + field("second", "'a.B'"));
  CHECK(reasons(reader, writer) == strings{"R.second.a.n: the reader's int cannot read the writer's long"});
}

TEST_CASE("avro: long chains of types need no stack, and a comparison ends") {
  const auto chain = [](const std::string& first) {
    auto fields = field("f0", record("T0", field("a", first)));
    for (int i = 1; i < 8000; ++i)
      fields += "," + field(joined("f", i), record(joined("T", i), field("a", joined("'T", i - 1, "'"))));
    return json(record("Chain", fields));
  };
  const auto ints = chain("'int'"), longs = chain("'long'");
  const auto older = parsed("'T7999'", {{"Chain", ints}}), newer = parsed("'T7999'", {{"Chain", longs}});
  CHECK(newer->why_cannot_read(*older).empty());
  CHECK_THAT(older->why_cannot_read(*newer).at(0), Contains(".a.a...: the reader's int cannot read"));

  std::string branches = "'null'";
  for (int i = 0; i < 1001; ++i)
    branches += "," + record(joined("T", i), "");
  CHECK_THAT(reasons("[" + branches + "]", "[" + branches + "]").at(0), Contains("more than 1000000 steps"));
}

TEST_CASE("avro: values and their bytes") {
  const example cases[] = {
      {"'null'", "null", ""},
      {"'boolean'", "true", "01"},
      {"'int'", "-2147483648", "ffffffff0f"},
      {"'long'", "9223372036854775807", "feffffffffffffffff01"},
      {"'float'", "0.1", "cdcccc3d"},
      {"'float'", "'-Infinity'", "000080ff"},
      {"'double'", "-0.0", "0000000000000080"},
      {"'double'", "'NaN'", "000000000000f87f"},
      {"'string'", "'é\\n\\u0000'", "08c3a90a00"},
      {"'bytes'", "'AP8='", "00ff"},
      {"'bytes'", "'" + repeated("AAAA", 30) + "'", repeated("00", 90)},
      {"['null','bytes']", "'AP8='", "020400ff"},
      {color, "'GREEN'", "02"},
      {pair, "'AP8='", "00ff"},
      {array("'null'"), "[null,null,null,null,null]", "0a00"},
      {"{'type':'map','values':'int'}", "{'b':1,'a':2}", "0402620202610400"},
      {order, "{'id':1,'items':[{'price':'-1.29'},{'price':'0.05'},{'price':'1.28'}]}",
       "020604ff7f020504008000"},
      {logical("fixed", "decimal", "'name':'F','size':3,'precision':6"), "'-128'", "ffff80"},
      {logical("bytes", "decimal", "'precision':40,'scale':1"), "'-34028236692093846346337460743176821145.6'",
       "ff" + repeated("00", 16)},
      {logical("bytes", "big-decimal"), "'1.50'", "04009604"},
      {logical("bytes", "big-decimal"), "'15e3'", "020f05"},
      {logical("fixed", "uuid", "'name':'U','size':16"), "'123e4567-e89b-12d3-a456-426614174000'",
       "123e4567e89b12d3a456426614174000"},
      {duration, "{'months':1,'days':2,'milliseconds':4294967295}", "0100000002000000ffffffff"},
      {logical("int", "date"), "'1969-12-31'", "01"},
      {logical("int", "date"), "2147483647", "feffffff0f"},
      {logical("int", "time-millis"), "'00:00:00.05'", "64"},
      {logical("long", "time-micros"), "-1", "01"},
      {millis, "'1969-12-31T23:59:59.999Z'", "01"},
      {millis, "-9223372036854775808", "ffffffffffffffffff01"},
      {nanos, "'1677-09-21T00:12:43.145224192Z'", "ffffffffffffffffff01"},
      {logical("long", "local-timestamp-micros"), "'1970-01-01T00:00:00'", "00"},
      // Invalid logical types are ignored.
      {logical("long", "date"), "1", "02"},
      {logical("bytes", "decimal", "'precision':2,'scale':3"), "'AQ=='", "01"},
      {logical("fixed", "decimal", "'name':'F','size':1,'precision':3"), "'AQ=='", "01"},
      // The first branch that needs no conversion.
      {"['int','long']", "2147483648", "028080808010"},
      {"['int','double']", "1.0", "02000000000000f03f"},
      {"['float','double']", "0.5", "000000003f"},
      {"['float','double']", "1.0000000000000002", "02010000000000f03f"},
      {"['double','long']", "9223372036854775807", "02feffffffffffffffff01"},
      {"['long','string']", "'1'", "020231"},
      {"[" + color + ",'string']", "'A'", "020241"},
  };
  for (const auto& [schema, value, hex] : cases) {
    CAPTURE(schema);
    CHECK(encoded(schema, value) == hex);
    CHECK(decoded(schema, hex) == json(value));
  }
  CHECK(decoded(array("'int'"), "03040204020600") == "[1,2,3]");
  CHECK(decoded(array("'null'"), "0206030000") == "[null,null,null,null,null,null]");

  const auto widest = logical("bytes", "decimal", "'precision':20000,'scale':1"),
             nines = "'-" + repeated("9", 9999) + ".9'";
  CHECK(decoded(widest, encoded(widest, nines)) == json(nines));
  CHECK_THAT(encoded(widest, "'1e9999'"), Contains("does not fit 10000 digits"));
  CHECK_THAT(decoded(widest, repeated("11", 5000)), Contains("more than 10000 digits"));
}

TEST_CASE("avro: encoding takes other exact spellings, and fills in defaults") {
  const example cases[] = {
      {"'int'", " 1.20e1 ", "12"},
      {"['null','long']", "'9007199254740993'", "9007199254740993"},
      {"'float'", "1e-60", "0.0"},
      {"['double','long']", "5", "5"},
      {"['float','double']", "1073741825", "1073741825.0"},
      {"[" + record("Created", field("id", "'int'") + "," + field("note", "'null'", "'default':null")) + ","
           + record("Deleted", field("id", "'int'")) + "]",
       "{'id':7}", "{'id':7}"},
      {"['null','float']", "0.123456789", "0.12345679"},
      {money, "12.5", "'12.50'"},
      {money, "'-0.000'", "'0.00'"},
      {millis, "1500", "'1970-01-01T00:00:01.5Z'"},
      {millis, "'2026-01-05 11:00:05.250000+01:00'", "'2026-01-05T10:00:05.25Z'"},
      {logical("long", "local-timestamp-nanos"), "'2026-01-05T10:00:05.123456789Z'",
       "'2026-01-05T10:00:05.123456789'"},
      {logical("int", "date"), "'2026-01-05T00:00:00Z'", "'2026-01-05'"},
      {record("R", field("a", money, "'default':'\\u00ff'") + ","
                       + field("b", "['null'," + millis + "]", "'default':0") + ","
                       + field("c", record("S", field("d", pair, "'default':'ab'")), "'default':{'other':1}")
                       + "," + field("e", "'double'", "'default':'1.5'") + "," + field("f", "'int'")),
       "{'f':1}", "{'a':'-0.01','b':'1970-01-01T00:00:00Z','c':{'d':'YWI='},'e':1.5,'f':1}"},
  };
  for (const auto& [schema, value, expected] : cases) {
    const auto hex = encoded(schema, value);
    CAPTURE(schema, hex);
    CHECK(decoded(schema, hex) == json(expected));
  }
}

TEST_CASE("avro: encoding never rounds, cuts or drops") {
  const example cases[] = {
      {"'int'", "", "not JSON"},
      {"'int'", "1 2", "not JSON at byte 3"},
      {"'int'", std::string{"1\0 2", 4}, "byte 2 is zero"},
      {"'int'", "1.5", "not a whole number"},
      {"'int'", "2147483648", "out of range for an int"},
      {"'long'", "9223372036854775808", "out of range for 64 bits"},
      {"'float'", "1e39", "out of range for a float"},
      {"'double'", "1e999", "too large"},
      {"'string'", "1", "a number does not fit the string"},
      {"'string'", "'\xff'", "not UTF-8"},
      {"'string'", "'\\udc00'", "not UTF-8"},
      {"'bytes'", "'AP8'", "not base64"},
      {pair, "'AA=='", "has 2 bytes, not 1"},
      {color, "'BLUE'", "no symbol \"BLUE\""},
      {"['null','int']", "'1'", "a string does not fit the union of null, int"},
      {"{'type':'map','values':'int'}", "{'a b':1,'a b':2}", "[\"a b\"]: the member is repeated"},
      {order, "{'id':1}", "items: the field is missing"},
      {order, "{'id':1,'id':1}", "id: the member is repeated"},
      {order, "{'id':1,'items':[],'note':null}", "note: the record Order has no such field"},
      {"[" + list + "," + order + "]", "{'id':1,'items':[{'price':1},{'price':1.005}]}",
       "items[1].price: \"1.005\" has more than 2 digits behind"},
      {money, "10000", "does not fit 6 digits"},
      {money, "'1e99999999'", "exponent"},
      {millis, "'2026-01-05T10:00:05.0001Z'", "more than 3 digits"},
      {millis, "'2026-01-05T10:00:05'", "not a time with a zone"},
      {nanos, "'2263-01-01T00:00:00Z'", "out of range"},
      {logical("long", "local-timestamp-millis"), "'2026-01-05T10:00:05+01:00'", "not a time without a zone"},
      {logical("int", "date"), "'2026-01-05T10:00:00Z'", "not a date"},
      {logical("int", "date"), "'2026-02-30'", "not a date"},
      {logical("int", "time-millis"), "'23:59:60'", "not a time of day"},
      {logical("string", "uuid"), "'123'", "not a UUID"},
      {duration, "{'months':1,'days':2,'days':3}", "exactly the numbers"},
      {record("R", field("a", color, "'default':'BLUE'")), "{}",
       "a: the field is missing, and its default is unusable"},
      {record("R", field("a", logical("bytes", "big-decimal"), "'default':''")), "{}",
       "its default is unusable"},
      {record("R", field("a", "'R'", "'default':{}")), "{}", "nested more than 64 levels"},
      {list, repeated("[", 100'000), "nested more than 64 levels"},
  };
  for (const auto& [schema, value, expected] : cases)
    CHECK_THAT(encoded(schema, value), Contains(expected));
}

TEST_CASE("avro: damaged data is refused") {
  const example cases[] = {
      {"'int'", "", "ends too early"},
      {"'int'", "0000", "1 byte is left"},
      {"'int'", "8080808010", "out of range for an int"},
      {"'long'", repeated("ff", 10), "more than 64 bits"},
      {"'boolean'", "02", "neither 0 nor 1"},
      {"'string'", "01", "a length is -1"},
      {"'string'", "feffffffffffffffff01", "needs 9223372036854775807 bytes"},
      {"'string'", "02ff", "not UTF-8"},
      {color, "04", "has no index 2"},
      {"['null','int']", "01", "has no index -1"},
      {order, "0204020108", "items[1].price: the data ends too early"},
      {array("'int'"), "01040200", "a block claims 2 bytes, and has 1"},
      {array("'null'"), "ffffffffffffffffff0100", "too many"},
      {array("'null'"), "8080801000", "more than 64 MiB"},
      {list, repeated("02", 64) + "00", "nested more than 64 levels"},
  };
  for (const auto& [schema, hex, expected] : cases)
    CHECK_THAT(decoded(schema, hex), Contains(expected));
  const auto deepest = repeated("02", 63) + "00";
  CHECK(encoded(list, decoded(list, deepest)) == deepest);
}

TEST_CASE("avro: unions and defaults that multiply do not take exponential time") {
  // Each level finds out only in its last field that it has taken the wrong branch.
  const auto twins = record(
      "A", field("next", "['null','A',"
                             + record("B", field("next", "['null','A','B']") + "," + field("tag", "'string'"))
                             + "]")
               + "," + field("tag", "'int'"));
  const auto nested = [](const std::string& core) {
    return repeated("{'next':", 60) + core + repeated(",'tag':''}", 59) + ",'tag':1}";
  };
  CHECK(decoded(twins, encoded(twins, nested("null"))) == json(nested("null")));
  CHECK_THAT(encoded(twins, nested("1")), Contains("next.next: a number does not fit"));
  CHECK_THAT(why_invalid(record(
                 "R", field("a", twins, "'default':" + repeated("{'next':", 40) + "1" + repeated("}", 40)))),
             Contains("too many steps"));

  auto fields =
      field("f0", record("T0", field(repeated("x", 1000), "'null'", "'default':null")), "'default':{}");
  for (int i = 1; i < 40; ++i) {
    const auto half = joined("'T", i - 1, "'");
    fields += ","
              + field(joined("f", i),
                      record(joined("T", i),
                             field("a", half, "'default':{}") + "," + field("b", half, "'default':{}")),
                      "'default':{}");
  }
  CHECK_THAT(encoded(record("R", fields), "{}"), Contains("too many steps"));
  CHECK_THAT(decoded(record("R", fields), ""), Contains("more than 64 MiB"));
}

} // namespace avro_test
} // namespace
