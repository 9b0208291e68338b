#include "services/formats/embedded_json.hpp"
#include "tools/cli/records/assignment_wait.hpp"
#include "tools/cli/records/latest_records.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::cli;
using namespace pessoa::formats;
using Catch::Contains;

TEST_CASE("consume: JSON values are embedded with their digits, on one line", "[cli][consume]") {
  std::string out;
  CHECK(append_embedded_json(out, "{\"b\":1.50,\r\n\"a\":[12345678901234567890123]}"));
  CHECK(out == "{\"b\":1.50,  \"a\":[12345678901234567890123]}");
  for (auto value : {"[]", "-1", "true", R"({"base64":"","other":1})"})
    CHECK(append_embedded_json(out, value));
}

TEST_CASE("consume: values that are not JSON, or would be misread, are not embedded", "[cli][consume]") {
  using namespace std::string_literals;
  auto value = GENERATE(""s, " "s, "text"s, "{"s, "{} {}"s, "007"s, "null"s, "\"quoted\""s, "{}\0x"s,
                        "\xef\xbb\xbf{}"s, "[\"\xff\"]"s, R"({"base64":"AA=="})"s);
  std::string out;
  CHECK_FALSE(append_embedded_json(out, value));
  CHECK(out.empty());
}

TEST_CASE("consume: the newest record of a key is found by offset, and never across partitions",
          "[cli][consume]") {
  latest_records latest;
  REQUIRE(latest.add({"t", 0, 0, 500, "late clock", "old", {}}));
  REQUIRE(latest.add({"t", 0, 1, 100, "late clock", "new", {}}));
  REQUIRE(latest.add({"t", 0, 2, 300, "moved", "new", {}}));
  REQUIRE(latest.add({"t", 1, 7, 100, "deleted", "old", {}}));
  REQUIRE(latest.add({"t", 1, 8, 200, "deleted", std::nullopt, {}}));
  REQUIRE(latest.add({"u", 1, 0, 0, "moved", "other topic", {}}));
  std::string seen;
  latest.for_each([&](const client::received& record) {
    seen.append(*record.key).append("=").append(*record.value).append(";");
    return true;
  });
  CHECK(seen == "late clock=new;moved=new;moved=other topic;");
  CHECK_THAT(latest.add({"t", 1, 9, 200, "moved", "old", {}}).error().message,
             Catch::Contains("is in partitions 0 and 1"));
}

TEST_CASE("consume: a member without partitions names those that have some", "[cli][consume]") {
  client::topic_info topic{"t", "", 1, {{0, 1, 0, {}, {}}, {1, 1, 0, {}, {}}}, {}};
  client::group_description group{{"g", "Stable", "consumer"}, 1, "", {}, {}};
  group.members = {{"me", "", "cli", "here", {}}};
  CHECK(explain_wait(group, "me", {topic}).text.empty());
  group.members.push_back({"slow", "", "app", "there", {{"t", 0}}});
  auto waiting = explain_wait(group, "me", {topic});
  CHECK(waiting.rebalancing);
  CHECK_THAT(waiting.text, Catch::EndsWith("waits for partitions from slow (app on there)"));
  group.members.back().assignment.push_back({"t", 1});
  auto spare = explain_wait(group, "me", {topic});
  CHECK_FALSE(spare.rebalancing);
  CHECK_THAT(spare.text, Contains("no partition left") && Contains("slow (app on there)"));
}
