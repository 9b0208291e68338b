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

TEST_CASE("flat JSON: every byte at every place of a string is judged as nlohmann judges it", "[streams]") {
  for (size_t place = 0; place < 40; ++place)
    for (int byte = 0; byte < 256; ++byte) {
      std::string text(40, 'n');
      text[place] = static_cast<char>(byte);
      const auto bytes = R"({"flag":true,"large":1,"real":-1.5e+3,"small":-0,"text":")" + text + "\"}";
      CAPTURE(place, byte);
      if (!nlohmann::json::accept(bytes)) {
        REQUIRE_THROWS_AS(codec<sample>::decode(bytes), std::invalid_argument);
        continue;
      }
      const auto expected = nlohmann::json::parse(bytes).get<sample>();
      REQUIRE(codec<sample>::decode(bytes) == expected);
      REQUIRE(codec<sample>::decode(bytes + '\n') == expected);
      REQUIRE(nlohmann::json::parse(codec<sample>::encode(expected)).get<sample>() == expected);
    }
}

TEST_CASE("flat JSON: short and long records with escapes read the same", "[streams]") {
  for (size_t size = 3950; size < 4100; ++size) {
    const sample value{"\xc3\xbc\"" + std::string(size, 'x'), false, -1, 2, 1e-300};
    REQUIRE(codec<sample>::decode(nlohmann::json(value).dump(-1, ' ', true)) == value);
  }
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
