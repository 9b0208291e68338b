#include "protocol/metadata/column_rules.hpp"

#include "protocol/archive/catalog_format.hpp"
#include "schema/error_reasons.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct described_cluster : moves_fixture {
  described_cluster() : moves_fixture{1} { place({1}); }

  decision publish(const stored_columns& columns, bool replaces = false) {
    return operate(publish_columns_request{key.topic, columns, replaces});
  }
  [[nodiscard]] const stored_columns& stored() const { return image.find(key.topic)->columns.get(); }
};

} // namespace

TEST_CASE_METHOD(described_cluster, "columns: a publisher changes and removes its own description",
                 "[protocol]") {
  CHECK(publish({"query a", "User:app", "1"}).records.size() == 1);
  const auto digest = image.find(key.topic)->columns.digest();
  CHECK(digest != 0);
  CHECK(publish({"query a", "User:app", "1"}).records.empty());
  publish({"query a", "User:app", "2"});
  CHECK(stored().json == "2");
  CHECK(image.find(key.topic)->columns.digest() != digest);
  publish({"query a", "User:app", ""});
  CHECK(image.find(key.topic)->columns.digest() == 0);
  CHECK(publish({"query b", "User:other", ""}).records.empty());
}

TEST_CASE_METHOD(described_cluster, "columns: another publisher's description stays unless it is replaced",
                 "[protocol]") {
  const stored_columns first{"query a", "User:app", "1"};
  publish(first);
  const auto second =
      GENERATE(stored_columns{"query b", "User:app", "2"}, stored_columns{"query a", "User:other", "2"},
               stored_columns{"query b", "User:app", ""});
  CHECK(publish(second).refused.reason == error_reason::described_by_another);
  CHECK(publish({second.publisher, second.owner, first.json}).refused.code == ec::none);
  CHECK(stored() == first);
  publish(second, true);
  CHECK(stored().json == second.json);
}

TEST_CASE_METHOD(described_cluster,
                 "columns: a description from before the cluster was secured gets an owner", "[protocol]") {
  publish({"query a", "", "1"});
  publish({"query a", "User:app", "1"});
  CHECK(stored().owner == "User:app");
}

TEST_CASE_METHOD(described_cluster, "columns: one description and all together have a limit", "[protocol]") {
  const std::string largest(columns_bytes_max, 'x');
  CHECK(publish({"query a", "", largest + "x"}).refused.code == ec::invalid_argument);
  CHECK(publish({"", "", "1"}).refused.code == ec::invalid_argument);
  CHECK(publish({"query\033[2J", "", "1"}).refused.code == ec::invalid_argument);
  for (size_t i = 0; i < cluster_columns_bytes_max / columns_bytes_max; ++i) {
    const auto created = operate(create_topic_request{.name = "t" + std::to_string(i), .config = {}});
    REQUIRE(operate(publish_columns_request{*created.outcome.topic, {"query a", "", largest}}).records.size()
            == 1);
  }
  CHECK(publish({"query a", "", "1"}).refused.code == ec::invalid_argument);
  operate(delete_topic_request{"t0", {}});
  CHECK(publish({"query a", "", "1"}).records.size() == 1);
}

TEST_CASE_METHOD(described_cluster, "columns: a topic that is created again has no description",
                 "[protocol]") {
  publish({"query a", "", "1"});
  operate(delete_topic_request{"log", {}});
  operate(create_topic_request{.name = "log", .config = {}});
  CHECK(image.find("log")->columns.empty());
  CHECK(publish({"query a", "", "1"}).refused.code == ec::unknown_topic_id);
}

TEST_CASE("columns: a catalog keeps descriptions, and its version rises only with one", "[protocol]") {
  constexpr size_t version_at = 4;
  catalog content;
  content.topics = {{topic_id{{1}}, "a", 1, 1}, {topic_id{{2}}, "b", 1, 1}};
  CHECK(encode_catalog(content).at(version_at) == 1);
  content.topics[1].columns = shared_columns{{"query b", "User:app", "{}"}};
  CHECK(encode_catalog(content).at(version_at) == 2);
  CHECK(decode_catalog(encode_catalog(content)).value() == content);
}
