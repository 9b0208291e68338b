#include "schema/base/units.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

using spelling = std::pair<std::string, int64_t>;
using text_and_reason = std::pair<std::string, std::string>;

} // namespace

TEST_CASE("units: a size has a decimal or a binary unit, and is exact", "[schema][units]") {
  const auto row = GENERATE(values<spelling>({{"0", 0},
                                              {"007", 7},
                                              {"12B", 12},
                                              {"1.0", 1},
                                              {"1.1k", 1100},
                                              {"2K", 2000},
                                              {"2kB", 2000},
                                              {"2KB", 2000},
                                              {"2M", 2'000'000},
                                              {"512MB", 512'000'000},
                                              {"2G", 2'000'000'000},
                                              {"1.1 GB", 1'100'000'000},
                                              {"2TB", 2'000'000'000'000},
                                              {".5KiB", 512},
                                              {"5.KiB", 5120},
                                              {"512 MiB", 536'870'912},
                                              {"1.5GiB", 1'610'612'736},
                                              {"0.000000000931322574615478515625GiB", 1},
                                              {"8388607TiB", 9'223'370'937'343'148'032},
                                              {"9007199254740993", 9'007'199'254'740'993},
                                              {"9223372036854775.807kB", INT64_MAX}}));
  CAPTURE(row.first);
  CHECK(parse_size(row.first).value() == row.second);
}

TEST_CASE("units: a wrong size is rejected with a remedy", "[schema][units]") {
  const auto row = GENERATE(values<text_and_reason>({{"", "such as 64KiB"},
                                                     {"MB", "such as"},
                                                     {".MB", "such as"},
                                                     {"-1", "such as"},
                                                     {"+1", "such as"},
                                                     {"1 ", "such as"},
                                                     {"1  MB", "such as"},
                                                     {"1,5MB", "such as"},
                                                     {"1.2.3MB", "such as"},
                                                     {"1e3", "such as"},
                                                     {"7d", "such as"},
                                                     {"1min", "such as"},
                                                     {"1kb", "kB or KiB"},
                                                     {"5m", "MB or MiB"},
                                                     {"5Mi", "MB or MiB"},
                                                     {"1Gb", "GB or GiB"},
                                                     {"1.5", "not a whole number of bytes"},
                                                     {"1.1GiB", "use a smaller unit"},
                                                     {"8388608TiB", "too large"},
                                                     {"9223372036854775808", "too large"},
                                                     {"9223372036854775.808kB", "too large"}}));
  CAPTURE(row.first);
  CHECK_THAT(parse_size(row.first).error().message, Catch::Contains(row.second));
}

TEST_CASE("units: a duration has a unit, and is exact", "[schema][units]") {
  const auto row = GENERATE(values<spelling>({{"0s", 0},
                                              {"250ms", 250},
                                              {"1.5s", 1500},
                                              {"5 s", 5000},
                                              {"5m", 300'000},
                                              {"5min", 300'000},
                                              {".5h", 1'800'000},
                                              {"7d", 604'800'000},
                                              {"106751991167d", 9'223'372'036'828'800'000}}));
  CAPTURE(row.first);
  CHECK(parse_milliseconds(row.first).value() == row.second);
  CHECK(parse_milliseconds(row.first, rounding::nearest).value() == row.second);
}

TEST_CASE("units: a wrong duration is rejected with a remedy", "[schema][units]") {
  for (const auto* text : {"", "0", "10", "s", "-1s", "1M", "1mo", "1sec", "1h30m", "1e3s", "1GiB"}) {
    CAPTURE(text);
    CHECK_THAT(parse_milliseconds(text).error().message, Catch::Contains("such as 250ms"));
  }
  CHECK_THAT(parse_milliseconds("0.5ms").error().message, Catch::Contains("not a whole number"));
  CHECK_THAT(parse_milliseconds("106751991168d").error().message, Catch::Contains("too large"));
}

TEST_CASE("units: a fraction of a millisecond is rounded on request", "[schema][units]") {
  CHECK(parse_milliseconds("0.49ms", rounding::nearest).value() == 0);
  CHECK(parse_milliseconds("0.5ms", rounding::nearest).value() == 1);
  CHECK(parse_milliseconds("0.30000000000000004s", rounding::nearest).value() == 300);
  CHECK_FALSE(parse_milliseconds("9223372036854775807.5ms", rounding::nearest).ok());
}

TEST_CASE("units: a rate may be a fraction, and counts no bytes", "[schema][units]") {
  CHECK(parse_per_second("0.25").value() == 0.25);
  CHECK(parse_per_second("1000/s").value() == 1000);
  CHECK(parse_per_second("2.5k/s").value() == 2500);
  for (const auto* text : {"", "/s", "-1", "1/m", "1e9", "1MB"})
    CHECK_FALSE(parse_per_second(text).ok());
}

TEST_CASE("units: Kafka's plain numbers have no unit", "[schema][units]") {
  for (const auto* text : {"", "-1", "+5", " 5\n", "1.5"})
    CHECK_FALSE(has_unit(text));
  CHECK(has_unit("5s"));
}

TEST_CASE("units: a value is printed in its largest exact unit", "[schema][units]") {
  CHECK(format_size(1 << 30) == "1GiB");
  CHECK(format_size(5000) == "5kB");
  CHECK(format_size(1001) == "1001B");
  CHECK(format_milliseconds(120'000) == "2m");
  CHECK(format_milliseconds(90'001) == "90001ms");
}
