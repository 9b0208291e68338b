#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"
#include "services/types/time_zone.hpp"

#include <catch2/catch.hpp>

using namespace pessoa::types;

namespace {

std::string read_time(const std::string& text, const time_zone& zone = {}) {
  const auto time = zone.parse_time(text);
  return time ? format_rfc3339(*time) : "none";
}

} // namespace

TEST_CASE("sql text: only all of a text is a number") {
  for (const char* text : {"7", "-21.53", "+7", "07", ".5", "7.", "1e3", "1.5E-3"})
    CHECK(split_number(text));
  for (const char* text :
       {"", "21,53", "1,234.50", "$5.00", "n/a", "12 ms", " 7", ".", "-", "1e", "NaN", "0x10"})
    CHECK_FALSE(split_number(text));
}

TEST_CASE("sql text: the usual spellings of a time are one moment") {
  const auto* text = GENERATE("2026-01-05T10:00:05.25Z", "2026-01-05 10:00:05.25+00",
                              "2026-01-05T11:00:05.250+0100", "2026-01-05t04:30:05.25-05:30",
                              "2026-01-05 10:00:05,250", "2026-01-05 10:00:05.25 UTC", "1767607205.25",
                              "1767607205250", "1767607205250000", "1767607205250000999", "1.76760720525e9");
  CHECK(read_time(text) == "2026-01-05T10:00:05.25Z");
}

TEST_CASE("sql text: an implausible time is none") {
  const auto* text =
      GENERATE("", "0", "99999999", "20260105", "-1767607205", "1e30", "2026-02-30", "05.01.2026",
               "2026-01-05T24:00:00Z", "2026-01-05T10", "2026-01-05 10:00:05 CET", "0000-01-01");
  CHECK(read_time(text) == "none");
}

TEST_CASE("sql text: a zone applies only to times without one, and follows its clock changes") {
  const auto lisbon = time_zone::find("Europe/Lisbon").value();
  CHECK(read_time("2026-07-01", lisbon) == "2026-06-30T23:00:00Z");
  CHECK(read_time("2026-07-01T00:00Z", lisbon) == "2026-07-01T00:00:00Z");
  CHECK(read_time("2026-03-29 01:30", lisbon) == "2026-03-29T01:30:00Z");
  CHECK(read_time("2026-10-25 01:30", lisbon) == "2026-10-25T01:30:00Z");
  CHECK(read_time("2026-07-01", time_zone::find("-03:00").value()) == "2026-07-01T03:00:00Z");
  CHECK_FALSE(lisbon.take_notice());
  for (const char* name : {"", "Lisbon", "../zoneinfo/UTC", "localtime"})
    CHECK_FALSE(time_zone::find(name));
}

TEST_CASE("sql text: an interval has amounts with units") {
  for (const char* text : {"1 day 02:00:00", "26h", "1560 MINUTES", "1.5 days -10 hours", "26:00"})
    CHECK(parse_interval(text).value_or(interval_value{}).micros == 26 * micros_per_hour);
  for (const char* text : {"", "5", "3000000000 months", "hour", "1 day ago", "999999999999 weeks"})
    CHECK_FALSE(parse_interval(text));
}

TEST_CASE("sql text: an interval is rounded to microseconds as in PostgreSQL") {
  for (const auto& [text, micros] : {std::pair{"0.5 us", 0},
                                     {"1.5 us", 1},
                                     {"-2.5 us", -2},
                                     {"0.0000009 s", 1},
                                     {"0:00:00.0000009", 1},
                                     {"0:00:00.0000025", 2},
                                     {"0:00:00.9999999", 1'000'000}})
    CHECK(parse_interval(text).value_or(interval_value{-1}).micros == micros);
  CHECK(parse_interval("-0.375 years").value_or(interval_value{}).months == -4);
}
