#include "services/jobs/cron.hpp"
#include "services/types/time_text.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <set>

using namespace pessoa;
using types::micros_per_day, types::micros_per_minute;

namespace {

using texts = std::vector<std::string>;

int64_t micros_of(const char* text) { return types::parse_calendar_time(text).value().micros; }

std::vector<int64_t> times_between(const std::string& text, const types::time_zone& zone, int64_t after,
                                   int64_t until) {
  const auto line = jobs::cron_line::parse(text).value();
  std::vector<int64_t> out;
  for (; after <= until; after = out.back())
    out.append_range(line.times_after(after, zone));
  std::erase_if(out, [until](int64_t time) { return time > until; });
  return out;
}

texts times(const char* line, const char* zone, const char* after, const char* until) {
  texts out;
  for (const auto time :
       times_between(line, types::time_zone::find(zone).value(), micros_of(after), micros_of(until)))
    out.push_back(types::format_rfc3339(time));
  return out;
}

std::string draw_field(std::mt19937& chance, int size, std::set<int64_t>& values) {
  if (chance() % 4 == 0) {
    for (int each = 0; each < size; ++each)
      values.insert(each);
    return "*";
  }
  std::string out;
  for (auto count = 1 + chance() % 3; count > 0; --count) {
    const auto value = chance() % static_cast<unsigned>(chance() % 2 == 0 ? 4 : size);
    values.insert(static_cast<int64_t>(value));
    out += (out.empty() ? "" : ",") + std::to_string(value);
  }
  return out;
}

} // namespace

TEST_CASE("cron: fields, names and words", "[cron]") {
  CHECK(times("10-40/15 9 * JAN mon-tue", "UTC", "2027-01-04T09:10Z", "2027-01-05T09:20Z")
        == texts{"2027-01-04T09:25:00Z", "2027-01-04T09:40:00Z", "2027-01-05T09:10:00Z"});
  CHECK(times(" */30\t0 0 * * sat-sun ", "UTC", "2027-01-09T00:00Z", "2027-01-15T00:00Z")
        == texts{"2027-01-09T00:00:30Z", "2027-01-10T00:00:00Z", "2027-01-10T00:00:30Z"});
  CHECK(times("@monthly", "Asia/Kolkata", "2027-01-01", "2027-02-02") == texts{"2027-01-31T18:30:00Z"});
  CHECK(times("0 0 29 2 *", "UTC", "2096-03-01", "2105-01-01") == texts{"2104-02-29T00:00:00Z"});
}

TEST_CASE("cron: a day and a weekday are alternatives, unless one begins with a star", "[cron]") {
  CHECK(times("0 0 13 * 5", "UTC", "2027-01-07", "2027-01-16")
        == texts{"2027-01-08T00:00:00Z", "2027-01-13T00:00:00Z", "2027-01-15T00:00:00Z"});
  CHECK(times("0 0 */2 * 5", "UTC", "2027-01-07", "2027-01-23") == texts{"2027-01-15T00:00:00Z"});
}

TEST_CASE("cron: a time that the clocks skip or repeat comes once", "[cron]") {
  CHECK(times("30 1 * * *", "Europe/Lisbon", "2027-03-27", "2027-03-30")
        == texts{"2027-03-27T01:30:00Z", "2027-03-28T01:30:00Z", "2027-03-29T00:30:00Z"});
  CHECK(times("30 1 * * *", "Europe/Lisbon", "2027-10-31", "2027-11-02")
        == texts{"2027-10-31T00:30:00Z", "2027-11-01T01:30:00Z"});
  CHECK(times("30 * * * *", "Europe/Lisbon", "2027-10-31", "2027-10-31T03:00Z")
        == texts{"2027-10-31T00:30:00Z", "2027-10-31T01:30:00Z", "2027-10-31T02:30:00Z"});
}

TEST_CASE("cron: mistakes are named", "[cron]") {
  const auto [line, cause] = GENERATE(table<const char*, const char*>({{"", "give minute"},
                                                                       {"@reboot", "give minute"},
                                                                       {"60 * * * *", "'60' is no minute"},
                                                                       {"0 0 0 * *", "'0' is no day"},
                                                                       {"0 0 L * *", "'l' is no day"},
                                                                       {"0 0 * anf *", "is no month"},
                                                                       {"1,,2 * * * *", "is no minute"},
                                                                       {"*/90 * * * *", "the step"},
                                                                       {"*/0 * * * *", "the step"},
                                                                       {"0 22-2 * * *", "runs backwards"},
                                                                       {"0 0 30 2 *", "such a day"}}));
  const auto parsed = jobs::cron_line::parse(line);
  REQUIRE_FALSE(parsed.ok());
  CHECK_THAT(parsed.error().message, Catch::Contains(cause));
}

// The oracle watches the wall clock, minute by minute.
TEST_CASE("cron: drawn lines agree with a watch across changes of the clocks", "[cron]") {
  const auto [name, change] = GENERATE(table<const char*, const char*>({{"America/New_York", "2027-03-14"},
                                                                        {"America/New_York", "2027-11-07"},
                                                                        {"Australia/Lord_Howe", "2027-04-04"},
                                                                        {"Australia/Lord_Howe", "2027-10-03"},
                                                                        {"America/Havana", "2027-11-07"},
                                                                        {"America/Nuuk", "2027-03-28"},
                                                                        {"Pacific/Apia", "2011-12-30"}}));
  const auto zone = types::time_zone::find(name).value();
  const auto begin = micros_of(change) - 2 * micros_per_day, end = begin + 5 * micros_per_day;
  std::mt19937 chance{1};
  for (int round = 0; round < 30; ++round) {
    std::set<int64_t> minutes, hours, expected;
    auto line = draw_field(chance, 60, minutes) + ' ';
    line += draw_field(chance, 24, hours) + (round % 2 == 0 ? ",23 * * *" : " * * *");
    if (line.contains("*,")) continue;
    if (round % 2 == 0) hours.insert(23);
    const auto fits = [&](int64_t local) {
      return minutes.contains(local / micros_per_minute % 60)
             && hours.contains(local / micros_per_minute / 60 % 24);
    };
    auto shown = begin + zone.offset_at(begin); // the latest time on the wall so far
    for (auto now = begin + micros_per_minute; now <= end; now += micros_per_minute) {
      const auto local = now + zone.offset_at(now);
      if (hours.size() == 24 && fits(local)) expected.insert(now);
      for (auto late = now; hours.size() < 24 && shown < local; late += micros_per_minute)
        if (fits(shown += micros_per_minute)) expected.insert(shown == local ? now : late);
    }
    INFO(name << ": " << line);
    CHECK(times_between(line, zone, begin, end) == std::vector(expected.begin(), expected.end()));
  }
}
