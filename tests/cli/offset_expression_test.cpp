#include "services/formats/offset_expression.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

using namespace pessoa;
using namespace pessoa::formats;
using kind = place::kind;

namespace {

constexpr timestamp now{1'700'000'000'000};

reading_range parsed(std::string_view text) { return parse_offset(text, now).value(); }
std::string refusal(std::string_view text) {
  auto r = parse_offset(text, now);
  REQUIRE_FALSE(r.ok());
  CHECK(r.error().code == ec::invalid_argument);
  return r.error().message;
}

struct time_zone {
  explicit time_zone(const char* zone) {
    if (const char* old = std::getenv("TZ")) before = old;
    ::setenv("TZ", zone, 1);
  }
  ~time_zone() { before ? ::setenv("TZ", before->c_str(), 1) : ::unsetenv("TZ"); }
  std::optional<std::string> before;
};

} // namespace

TEST_CASE("offsets: single places", "[cli][offset]") {
  CHECK(parsed("start").from == place{kind::start, 0});
  CHECK(parsed("beginning").from == place{kind::start, 0});
  CHECK(parsed("end").from == place{kind::end, 0});
  CHECK(parsed("42").from == place{kind::exact, 42});
  CHECK(parsed("+42").from == place{kind::from_start, 42});
  CHECK(parsed("-42").from == place{kind::from_end, 42});
  CHECK(parsed("@1234").from == place{kind::time, 1234});
  CHECK(parsed("@1760000000").from == place{kind::time, 1'760'000'000'000}); // seconds, by their size
  CHECK(parsed("@1760000000000").from == place{kind::time, 1'760'000'000'000});
  CHECK(parsed("@-1h").from == place{kind::time, now.value() - 3'600'000});
  CHECK(parsed("@2023-11-14T22:13:20Z").from == place{kind::time, 1'700'000'000'000});
  CHECK(parsed("@2023-11-14T23:13:20.5+01:00").from == place{kind::time, 1'700'000'000'500});
  CHECK_FALSE(parsed("start").to.has_value());
}

TEST_CASE("offsets: ranges, also of times that contain colons", "[cli][offset]") {
  CHECK(parsed("10:20").from == place{kind::exact, 10});
  CHECK(parsed("10:20").to == place{kind::exact, 20});
  CHECK(parsed(":end").from == place{kind::start, 0});
  CHECK(parsed(":end").to == place{kind::end, 0});
  CHECK(parsed("-5:").from == place{kind::from_end, 5});
  CHECK_FALSE(parsed("-5:").to.has_value());
  auto times = parsed("@2023-11-14T22:13:20Z:@2023-11-14T22:13:21Z");
  CHECK(times.from == place{kind::time, 1'700'000'000'000});
  CHECK(times.to == place{kind::time, 1'700'000'001'000});
  CHECK(parsed("@-1h:end").to == place{kind::end, 0});
}

TEST_CASE("offsets: what cannot mean anything is refused, never guessed", "[cli][offset]") {
  for (auto text : {"",
                    ":",
                    "newest",
                    "+",
                    "-",
                    "--5",
                    "+-5",
                    "1.5",
                    "5x",
                    "@",
                    "@yesterday",
                    "@2023-13-01T00:00:00Z",
                    "@2023-11-31",
                    "@25:00",
                    "@18:60",
                    "@2023-11-14T18",
                    "10:20:30",
                    "99999999999999999999",
                    "@1h:foo",
                    "0x10",
                    " 5"})
    CHECK_THAT(refusal(text), Catch::Contains("is not one of start"));
  CHECK_THAT(refusal("@-1h:500"), Catch::Contains("@-1h:@500"));
}

TEST_CASE("offsets: Kafka's words for start and end are understood", "[cli][offset]") {
  CHECK(parsed("earliest").from == place{kind::start, 0});
  CHECK(parsed("latest").from == place{kind::end, 0});
}

TEST_CASE("offsets: a time without a zone is local, and one without a date is of today", "[cli][offset]") {
  time_zone central_europe{"CET-1CEST,M3.5.0,M10.5.0/3"};
  auto [typed, utc] = GENERATE(table<std::string, std::string>({
      {"@2026-12-25", "@2026-12-24T23:00:00Z"},
      {"@2026-12-25T18:00:00", "@2026-12-25T17:00:00Z"},
      {"@2026-12-25 18:00", "@2026-12-25T17:00:00Z"},
      {"@2026-07-01T18:00:01.5", "@2026-07-01T16:00:01.5Z"},
      {"@2026-12-25T18:00Z", "@2026-12-25T18:00:00Z"},
      {"@2026-12-25T18:00-02:00", "@2026-12-25T20:00:00Z"},
      {"@2026-10-25T02:30", "@2026-10-25T00:30:00Z"}, // occurs twice
      {"@2026-10-25T12:00", "@2026-10-25T11:00:00Z"},
      {"@18:00", "@2023-11-14T17:00:00Z"},
      {"@9:05:30", "@2023-11-14T08:05:30Z"},
  }));
  CAPTURE(typed);
  CHECK(parsed(typed).from == parsed(utc).from);
  CHECK_FALSE(parsed(typed).to);
  CHECK(parsed(typed + ":" + typed).to == parsed(utc).from);
}

TEST_CASE("offsets: today is the local day", "[cli][offset]") {
  time_zone japan{"JST-9"};
  CHECK(parsed("@06:00").from == parsed("@2023-11-14T21:00:00Z").from);
}

TEST_CASE("offsets: a time without its @ is answered with the right spelling", "[cli][offset]") {
  CHECK_THAT(refusal("-1h"), Catch::Contains("write '@-1h'"));
  CHECK_THAT(refusal("2026-12-25"), Catch::Contains("write '@2026-12-25'"));
  CHECK(parsed("18:20").to == place{kind::exact, 20});
}
