#include "schema/setting_units.hpp"
#include "schema/topic_config.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("setting units: durations and sizes become Kafka's numbers", "[cli][units]") {
  CHECK(setting_without_unit("retention.ms", "7d").value() == "604800000");
  CHECK(setting_without_unit("retention.ms", "1.5h").value() == "5400000");
  CHECK(setting_without_unit("retention.bytes", "1GiB").value() == "1073741824");
  CHECK(setting_without_unit("retention.bytes", "1.1 GB").value() == "1100000000");
  CHECK(setting_without_unit("retention.ms", "unlimited").value() == "-1");
  CHECK(setting_without_unit("max.compaction.lag.ms", "unlimited").value() == "9223372036854775807");
}

TEST_CASE("setting units: plain numbers and other settings stay as they are", "[cli][units]") {
  for (auto text : {"", "-1", "+5", "9223372036854775807"})
    CHECK(setting_without_unit("retention.ms", text).value() == text);
  CHECK(setting_without_unit("flush.messages", "5m").value() == "5m");
  CHECK(setting_with_unit("flush.messages", "1000") == "1000");
}

TEST_CASE("setting units: a wrong unit, a fraction and an overflow are refused", "[cli][units]") {
  for (auto text : {"1GiB", "1M", "d", "-1d", "0.5ms", "1.2.3s", "7days", "1h30m", "106751991168d"}) {
    CAPTURE(text);
    CHECK_FALSE(setting_without_unit("retention.ms", text).ok());
  }
  for (auto text : {"7d", "1m", "1Gb", "0.1KiB", "8388608TiB"}) {
    CAPTURE(text);
    CHECK_FALSE(setting_without_unit("retention.bytes", text).ok());
  }
}

TEST_CASE("setting units: a value that is shown can be typed again", "[cli][units]") {
  CHECK(setting_with_unit("retention.ms", "90000") == "90s");
  CHECK(setting_with_unit("segment.bytes", "1073741824") == "1GiB");
  CHECK(setting_without_unit("local.retention.ms", "unlimited").value() == "-1");
  for (auto& [key, value] : topic_config{}.entries())
    CHECK(setting_without_unit(key, setting_with_unit(key, value)).value() == value);
}
