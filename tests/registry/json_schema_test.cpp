// JSON Schema: which schemas are valid, equal and compatible, and its data as one line.
#include "schema/base/joined.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/json_schema/name_pattern.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace {
namespace json_schema_test {

using namespace pessoa;
using namespace pessoa::registry;
using Catch::Contains;

// The JSON of these tests has single quotes.
std::string json(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

schema_ptr parsed(const std::string& text, const std::vector<dependency>& references = {}) {
  const auto schema = parse_schema(schema_format::json, json(text), references);
  if (!schema.ok()) FAIL(text << ": " << schema.error().message);
  return schema.value();
}

std::string refusal_of(const std::string& text, const std::vector<dependency>& references = {}) {
  const auto schema = parse_schema(schema_format::json, json(text), references);
  if (schema.ok()) FAIL(text << " is accepted");
  CHECK(schema.error().code == ec::invalid_argument);
  return schema.error().message;
}

std::string reasons(const std::string& writer, const std::string& reader) {
  std::string all;
  for (const auto& reason : parsed(reader)->why_cannot_read(*parsed(writer)))
    all += reason + "\n";
  return all;
}

// The second reads the first, and the reverse fails for this reason.
void check_widens(const std::string& narrow, const std::string& wide, const std::string& reason) {
  INFO(narrow << " and " << wide);
  CHECK(reasons(narrow, narrow).empty());
  CHECK(reasons(wide, wide).empty());
  CHECK(reasons(narrow, wide) == "");
  CHECK_THAT(reasons(wide, narrow), Contains(json(reason)));
}

void check_unrelated(const std::string& one, const std::string& other) {
  INFO(one << " and " << other);
  CHECK(!reasons(one, other).empty());
  CHECK(!reasons(other, one).empty());
}

std::string closed(const std::string& properties, const std::string& more = "") {
  return "{'type':'object','additionalProperties':false,'properties':{" + properties + "}" + more + "}";
}

TEST_CASE("json schema: a known keyword with a wrong value is refused with its path") {
  for (const auto& [text, reason] : std::vector<std::pair<std::string, std::string>>{
           {"", "not JSON"},
           {"{} {}", "more follows"},
           {"{'a':1,'\\u0061':2}", "repeated"},
           {"{'maximum':1e1000000}", "exponent"},
           {"'string'", "an object, true or false"},
           {"{'type':'record'}", "#: type must be"},
           {"{'type':[]}", "type must be"},
           {"{'properties':{'a/b':{'required':true}}}", "#/properties/a~1b: required must be"},
           {"{'properties':{'a':'string'}}", "properties must be"},
           {"{'items':[{'minLength':-1}]}", "#/items/0: minLength"},
           {"{'$defs':{'a':{'maxItems':1.5}}}", "#/$defs/a: maxItems"},
           {"{'multipleOf':0}", "above 0"},
           {"{'oneOf':[]}", "one or more"},
           {"{'$ref':'#/$defs/a'}", "points to nothing"},
           {"{'$ref':'#/title','title':'t'}", "an object, true or false"},
           {"{'$ref':'other.json'}", "no URL or file is opened"},
           {"{'$ref':'#'}", "circle"},
           {"{'anyOf':[{'type':'null'},{'not':{'$ref':'#'}}]}", "circle"}})
    CHECK_THAT(refusal_of(text), Contains(reason));
  CHECK(parsed("{'x-own':{'type':7},'default':{'$ref':'nowhere'},'properties':{'type':{},'$ref':true}}"));
  CHECK(parsed("{'$schema':'http://json-schema.org/draft-07/schema#','deprecated':'since May'}"));
}

TEST_CASE("json schema: references resolve by pointer, anchor, id and name") {
  for (const auto* text : {"{'$ref':'#/$defs/a~1b%20c','$defs':{'a/b c':{'type':'null'}}}",
                           "{'$ref':'a b%','$defs':{'a':{'$id':'./a b%','type':'null'}}}",
                           "{'$ref':'#/components/0','components':[{'type':'null'}]}",
                           "{'$ref':'#n','$defs':{'a':{'$anchor':'n','type':'null'}}}",
                           "{'$schema':'http://json-schema.org/draft-04/"
                           "schema#','$ref':'#n','definitions':{'a':{'id':'#n','type':'null'}}}",
                           "{'$id':'https://example.com/a/b','$ref':'../c','$defs':{'a':{'$id':'/"
                           "c','$ref':'#/$defs/a','$defs':{'a':{'type':'null'}}}}}"})
    check_widens(text, "{'type':['null','string']}", "type string");

  const auto text =
      json("{'$id':'https://example.com/money','$defs':{'a':{'$ref':'#/$defs/b'},'b':{'type':'null'}}}");
  for (const std::string uri : {"money.json", "./money.json", "https://example.com/money"}) {
    const auto user =
        parsed("{'$id':'https://example.com/order','$ref':'" + uri + "#/$defs/a'}", {{"money.json", text}});
    CHECK_THAT(user->why_cannot_read(*parsed("true")).at(0), Catch::StartsWith("money.json#/$defs/b: "));
  }
  CHECK_THAT(refusal_of("{}", {{"other", "{"}}), Contains(json("reference 'other'")));
}

TEST_CASE("json schema: the normal form ignores spelling, and rounds no number") {
  const auto form = [](const std::string& text) { return parsed(text)->normal_form(); };
  CHECK(form("{ 'b':[1.0, 1e2, -0, 0.50],\n'a':'\\u00e9\\ud83d\\ude00\\/' }")
        == json("{'a':'é😀/','b':[1,100,0,0.5]}"));
  CHECK(form("{'const':18446744073709551616}") != form("{'const':18446744073709551617}"));
  CHECK(form("{'const':0.1}") != form("{'const':0.10000000000000000001}"));
  CHECK(form("{'const':10e400}") == form("{'const':1e401}"));
  CHECK(form("{'title':'a'}") != form("{'title':'b'}"));
}

TEST_CASE("json schema: types, values and bounds may widen") {
  check_widens("false", "true", "allows no value");
  check_widens("{'type':'integer'}", "{'type':'number'}",
               "#: the writer allows the type number, and the reader only integer");
  check_widens("{'const':'a'}", "{'enum':['b','a']}", "the value 'b'");
  check_widens("{'enum':[1.0]}", "{'type':'integer'}", "only the values");
  check_widens("{'const':true}", "{'type':'boolean'}", "the value false");
  check_widens("{'maximum':9007199254740992}", "{'maximum':9007199254740993}", "maximum 9007199254740992");
  check_widens("{'minimum':-1.5}", "{'minimum':-12}", "minimum -1.5");
  check_widens("{'minimum':0}", "{}", "minimum 0, and the writer none");
  check_widens("{'exclusiveMinimum':0}", "{'minimum':0}", "0 (exclusive)");
  check_widens("{'maximum':5,'exclusiveMaximum':true}", "{'maximum':5,'exclusiveMaximum':6}",
               "5 (exclusive)");
  check_widens("{'minLength':1}", "{'minLength':0}", "minLength 1");
  check_widens("{'multipleOf':0.3}", "{'multipleOf':0.05}", "multipleOf 0.3");
  check_unrelated("{'multipleOf':4}", "{'multipleOf':10}");
  check_widens("{'type':'null'}", "{'maxLength':1,'pattern':'a','required':['b']}", "the type");
}

TEST_CASE("json schema: properties depend on whether the object is open") {
  check_widens("{'properties':{'a':{'type':'string'}}}", "{'properties':{}}",
               "'additionalProperties': false");
  check_widens(closed(""), closed("'a':{'type':'string'}"), "the property 'a', which the reader lacks");
  check_widens(closed("'a':{}", ",'required':['a']"), closed("'a':{}"), "requires the property 'a'");
  CHECK(reasons(closed(""), closed("'a':{'default':1}", ",'required':['a']")).empty());
  CHECK(reasons("{}", "{'properties':{'a':{'title':'anything'}}}").empty());
  check_widens(closed("'a':" + closed("'b':{'type':'integer'}")),
               closed("'a':" + closed("'b':{'type':'number'}")), "#/properties/a/properties/b: ");
  check_widens("{'additionalProperties':{'type':'integer'}}",
               "{'properties':{'a':{'type':'number'}},'additionalProperties':{'type':'integer'}}",
               "#/additionalProperties: ");
  check_widens(closed("'n_1':{'type':'null'}"),
               closed("", ",'patternProperties':{'^n_\\\\d+$':{'type':'null'}}"), "patternProperties");
  check_unrelated(closed("'x':{'type':'null'}"),
                  closed("", ",'patternProperties':{'^(a|b)':{'type':'null'}}"));
  check_widens("{'dependencies':{'a':['b','c']}}", "{'dependentRequired':{'a':['b']}}", "'c' beside 'a'");
  check_widens("{'dependencies':{'a':{'minProperties':2}}}", "{}", "#/dependencies/a: ");
  check_widens("{'unevaluatedProperties':false}",
               "{'properties':{'a':{'type':'null'}},'unevaluatedProperties':false}", "reader lacks");
  check_widens("{'allOf':[{}],'unevaluatedProperties':false}",
               "{'allOf':[{'properties':{'a':{}}}],'unevaluatedProperties':false}",
               "leaves to its unevaluatedProperties");
}

TEST_CASE("json schema: patterns of names are matched, or known to be unknown") {
  using json_schema::matches_pattern;
  CHECK(matches_pattern("^[a-z_]+\\d?\\.x*$", "a_b1.") == true);
  CHECK(matches_pattern("b.", "abcd") == true);
  CHECK(matches_pattern("^b", "ab") == false);
  CHECK(matches_pattern("^[^0-9]+$", "a1") == false);
  CHECK(matches_pattern("^a+$", "") == false);
  for (const auto* pattern : {"a|b", "(a)", "a{2}", "\\p", "[a", "a\\", "é"})
    CHECK(!matches_pattern(pattern, "a").has_value());
}

TEST_CASE("json schema: items are compared by position in every draft") {
  check_widens("{'items':{'type':'null'}}", "{}", "#/items: ");
  check_widens("{'items':[{'type':'null'}],'additionalItems':false}",
               "{'prefixItems':[{'type':'null'},{'type':'string'}],'items':false}", "#/additionalItems: ");
  check_widens("{'uniqueItems':true}", "{'uniqueItems':false}", "uniqueItems");
  check_widens("{'contains':{'type':'null'}}", "{'contains':{'type':'null'},'minContains':0}",
               "minContains 1");
  check_widens("{'prefixItems':[false]}",
               "{'$schema':'http://json-schema.org/draft-07/schema#','prefixItems':[false]}",
               "#/prefixItems/0");
}

TEST_CASE("json schema: combinations are compared by their parts, in any order") {
  check_widens("{'type':['string','null']}",
               "{'oneOf':[{'type':'null'},{'type':'integer'},{'type':'string'}]}", "type integer");
  check_widens("{'allOf':[{'minimum':1},{'maximum':2}]}", "{'allOf':[{'maximum':3},{'minimum':1}]}",
               "#/allOf/1: the reader has maximum 2");
  check_widens("{'oneOf':[{'minimum':1},{'maximum':2}]}", "{'anyOf':[{'minimum':1},{'maximum':2}]}",
               "several branches");
  check_widens("{'oneOf':[{'const':1},{'const':2}]}", "{'oneOf':[{'const':3},{'const':2},{'const':1}]}",
               "no branch takes all that the writer allows at #/oneOf/0");
  check_widens("{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", "excludes more");
  const std::string beside = "'$ref':'#/$defs/a','maxLength':1,'$defs':{'a':{'type':'string'}}}";
  check_widens("{" + beside, "{'$schema':'http://json-schema.org/draft-07/schema#'," + beside, "maxLength");
}

TEST_CASE("json schema: other constraints may go, but not come or change") {
  check_widens("{'format':'date'}", "{}", "format 'date'");
  check_unrelated("{'pattern':'a'}", "{'pattern':'a|b'}");
  check_unrelated("{'propertyNames':{'maxLength':1}}", "{'propertyNames':{'maxLength':2}}");
  check_unrelated("{'if':{'minimum':1},'then':{'maximum':5}}", "{'if':{'minimum':2},'then':{'maximum':5}}");
  const auto overriding = [](const std::string& type) {
    return "{'$ref':'list','$defs':{'item':{'$dynamicAnchor':'T','type':'" + type
           + "'},"
             "'list':{'$id':'list','items':{'$dynamicRef':'#T'},'$defs':{'any':{'$dynamicAnchor':'T'}}}}}";
  };
  check_unrelated(overriding("null"), overriding("string"));
  CHECK(reasons(overriding("null"), overriding("null")).empty());
}

TEST_CASE("json schema: a change is found behind recursion and long chains of references") {
  // The first branch fails only after `b` has relied on it; the property `second` must not keep that answer.
  const auto tangled = [](const std::string& type) {
    return "{'properties':{'first':{'anyOf':[{'$ref':'#/$defs/a'},{'type':'object'}]},'second':{'$ref':'#/"
           "$defs/b'}},'$defs':{"
           "'a':{'type':'object','properties':{'b':{'$ref':'#/$defs/b'},'z':{'type':'"
           + type
           + "'}}},"
             "'b':{'properties':{'a':{'$ref':'#/$defs/a'}}}}}";
  };
  check_widens(tangled("integer"), tangled("number"), "#/$defs/a/properties/z: ");

  const auto chain = [](const std::string& type) {
    std::string text = "{'$ref':'#/$defs/0','$defs':{";
    for (int link = 0; link < 20'000; ++link)
      text += joined("'", link, "':{'items':{'$ref':'#/$defs/", link + 1, "'}},");
    return text + "'20000':{'type':'" + type + "'}}}";
  };
  CHECK_THAT(reasons(chain("number"), chain("integer")), Catch::StartsWith("#/$defs/20000: "));
}

TEST_CASE("json schema: a comparison ends after a million steps, as incompatible") {
  const auto constants = [](int first) {
    std::string text = "{'anyOf':[{'const':0}";
    for (int value = first; value < first + 1000; ++value)
      text += joined(",{'const':", value, "}");
    return text + "]}";
  };
  CHECK(reasons(constants(1), constants(1)).empty());
  CHECK_THAT(reasons(constants(1), constants(5000)), Contains("more than 1000000 steps"));
}

TEST_CASE("json schema: data becomes one line with the same tokens, and only its type is checked") {
  const auto schema = parsed("{'type':['object','array'],'required':['c']}");
  std::string refused;
  CHECK_THAT(schema->encode("123", "", refused).error().message, Contains("array, object"));
  const auto text =
      json(" {\r\n\t'b' : [ 1.50, -0, 1E+400, 18446744073709551617 ] , 'a' : ' \\n\\u00e9é' }\n");
  std::string decoded = ">", encoded = ">";
  REQUIRE(schema->decode(text, decoded).ok());
  REQUIRE(schema->encode(text, "", encoded).ok());
  CHECK(decoded == json(">{'b':[1.50,-0,1E+400,18446744073709551617],'a':' \\n\\u00e9é'}"));
  CHECK(encoded == decoded);
  CHECK(schema->decode(std::string(64, '[') + std::string(64, ']'), decoded).ok());
  for (const auto& bad : std::vector<std::string>{"",
                                                  "01",
                                                  "1.",
                                                  "-",
                                                  "1e",
                                                  "NaN",
                                                  "tru",
                                                  "[1,]",
                                                  "{'a'}",
                                                  "{'a':1,}",
                                                  "1 2",
                                                  "'a",
                                                  "'\n'",
                                                  "'\\x'",
                                                  "'\\u12'",
                                                  "'\\ud83d'",
                                                  "'\\ude00'",
                                                  "'\xff'",
                                                  std::string{"1\0", 2},
                                                  std::string(65, '[') + std::string(65, ']')}) {
    INFO(bad);
    const auto refused = schema->decode(json(bad), decoded);
    REQUIRE(!refused.ok());
    CHECK(refused.error().code == ec::invalid_record);
    CHECK(!schema->encode(json(bad), "", encoded).ok());
  }
}

} // namespace json_schema_test
} // namespace
