#include "pessoa/streams/codec.hpp"

#include <catch2/catch.hpp>

namespace pessoa::streams::test {

namespace {

struct sample {
  std::string text;
  bool flag = false;
  int32_t small = 0;
  uint64_t large = 0;
  double real = 0;
  friend bool operator==(const sample&, const sample&) = default;
};
PESSOA_FLAT_JSON(sample, text, flag, small, large, real)

} // namespace

TEST_CASE("flat JSON: it writes what nlohmann reads, and reads what that writes", "[streams]") {
  const sample value{GENERATE(std::string{"plain"}, std::string{"\"\\\n\0\xc3\xbc\xf0\x9f\x98\x80", 10}),
                     true, INT32_MIN, UINT64_MAX, 0.1 + 0.2};
  CHECK(nlohmann::json::parse(codec<sample>::encode(value)).get<sample>() == value);
  nlohmann::json more = value;
  more["ignored"] = {{"text", {1, nullptr, {{"small", "x"}}}}};
  CHECK(codec<sample>::decode(more.dump(2, ' ', true)) == value);
}

TEST_CASE("flat JSON: a record that does not fit is refused with the reason", "[streams]") {
  const std::string rest = R"("flag":true,"large":1,"real":1,"text":"")";
  const auto [bytes, reason] = GENERATE_COPY(Catch::Generators::table<std::string, std::string>({
      {"{" + rest + "}", "\"small\" is missing"},
      {"{" + rest + R"(,"small":2147483648})", "\"small\" does not fit"},
      {"{" + rest + R"(,"small":1.5})", "\"small\" does not fit"},
      {"{" + rest + R"(,"small":null})", "\"small\" does not fit"},
      {"{" + rest + R"(,"small":[1]})", "\"small\" does not fit"},
      {"{" + rest + R"(,"small":1})" + std::string(1, '\0') + "x", "bad JSON at byte"},
      {"{\"text\":\"\xff\"}", "bad JSON at byte"},
      {"{\"x\":" + std::string(100'000, '['), "nested too deeply"},
      {"7", "expected a JSON object"},
      {"", "bad JSON at byte 0"},
  }));
  const auto decode = [&bytes = bytes] { return codec<sample>::decode(bytes); };
  CHECK_THROWS_WITH(decode(), Catch::Contains(reason));
}

} // namespace pessoa::streams::test
