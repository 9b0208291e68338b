#include "protocol/metadata/ownership_rules.hpp"

#include "protocol/archive/catalog_format.hpp"
#include "protocol/metadata/topic_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct owned_cluster : moves_fixture {
  using action = ownership_action;
  owned_cluster() : moves_fixture{1} { place({1}); }

  void upgrade() {
    if (image.feature_level() < level_with_safe_defaults)
      image.apply(feature_level_raised{level_with_safe_defaults}, image.last() + 1).value();
  }
  ec change(action what, const std::string& owner = {}) {
    upgrade();
    return operate(change_ownership_request{key.topic, what, owner}).refused.code;
  }
  [[nodiscard]] topic_ownership stored(std::string_view name = "log") const {
    return image.find(name)->settings.ownership;
  }
};

} // namespace

TEST_CASE_METHOD(owned_cluster, "owners: a claim keeps rivals out, and counts once it is confirmed",
                 "[protocol]") {
  CHECK(change(action::confirm, "source a") == ec::not_found);
  CHECK(change(action::ask, "source a") == ec::none);
  CHECK(stored() == topic_ownership{});
  CHECK(change(action::claim, "source a") == ec::none);
  CHECK(stored().settled_owner().empty());
  for (const auto what : {action::ask, action::claim, action::confirm, action::share})
    CHECK(change(what, "source b") == ec::topic_owned);
  CHECK(change(action::withdraw, "source b") == ec::none);
  CHECK(change(action::confirm, "source a") == ec::none);
  CHECK(change(action::claim, "source a") == ec::none);
  CHECK(stored() == topic_ownership{"source a", false, true});
  CHECK(change(action::share, "source a") == ec::none);
  CHECK(stored() == topic_ownership{"", false, true});
}

TEST_CASE_METHOD(owned_cluster, "owners: a failed check does not undo a hand-over", "[protocol]") {
  change(action::claim, "source a");
  change(action::withdraw, "source a");
  CHECK(stored().owner.empty());
  change(action::claim, "source a");
  change(action::hand_over, "source a");
  change(action::withdraw, "source a");
  CHECK(stored().settled_owner() == "source a");
}

TEST_CASE_METHOD(owned_cluster, "owners: an owned topic stays committed-only, whatever its settings",
                 "[protocol]") {
  CHECK(change(action::hand_over, "shop") == ec::invalid_argument);
  CHECK(change(action::claim) == ec::invalid_argument);
  change(action::hand_over, "query totals");
  CHECK(change(action::serve_as_asked) == ec::invalid_argument);
  operate(alter_topic_request{.name = "log", .config = {{"retention.ms", "5000"}}, .replaces_config = true});
  CHECK(image.find("log")->settings.retention_ms == 5000);
  CHECK(stored() == topic_ownership{"query totals", false, true});
  change(action::hand_over);
  CHECK(stored().committed_only);
  CHECK(change(action::serve_as_asked) == ec::none);
  CHECK(stored() == topic_ownership{});
}

TEST_CASE_METHOD(owned_cluster, "owners: a topic that is created again has none", "[protocol]") {
  change(action::hand_over, "source a");
  operate(delete_topic_request{"log", {}});
  operate(create_topic_request{.name = "log", .config = {}, .committed_only = true});
  CHECK(stored() == topic_ownership{"", false, true});
  CHECK(change(action::claim, "source a") == ec::unknown_topic_id);
}

TEST_CASE("owners: a cluster of release 0.6 creates topics, and stores no owner", "[protocol]") {
  metadata_image image;
  node_registered old;
  old.node = node_id{1};
  old.directory = directory_id{{1}};
  old.feature_level = 5;
  for (const auto& record :
       metadata_records{cluster_created{cluster_id{{1}}, "old"}, old, feature_level_raised{5}})
    image.apply(record, image.last() + 1).value();
  seeded_random random{1};
  const auto created =
      create_topic({.name = "log", .config = {}, .committed_only = true}, image, random).value();
  REQUIRE(created.size() == 1);
  image.apply(created.front(), image.last() + 1).value();
  CHECK(change_ownership({image.find("log")->id, ownership_action::claim, "source a"}, image).error().code
        == ec::unsupported_version);
}

TEST_CASE("owners: a transactional id belongs to one owner", "[protocol]") {
  CHECK(is_transactional_id_of("source shop", "connect.shop.0"));
  CHECK_FALSE(is_transactional_id_of("source shop", "connect.shops.0"));
  CHECK_FALSE(is_transactional_id_of("source shop", "shop.orders.0"));
  CHECK_FALSE(is_transactional_id_of("source shop", "connect.shop.eu.0"));
  CHECK_FALSE(is_transactional_id_of("source shop", "connect.shop.1.0"));
  CHECK_FALSE(is_transactional_id_of("source shop", "connect.shop."));
  CHECK(is_transactional_id_of("source shop.eu", "connect.shop.eu.12"));
  CHECK(is_transactional_id_of("query shop", "shop.orders.0"));
  CHECK(is_transactional_id_of("query shop", "shop.shop.orders.repartition.0"));
  CHECK_FALSE(is_transactional_id_of("query shop", "shop.0"));
  CHECK_FALSE(is_transactional_id_of("query shop", "shop.eu.loader"));
  CHECK(is_transactional_id_of("query shop", "shop.view.changelog.0"));
  CHECK_FALSE(is_transactional_id_of("query shop", "connect.shop.0"));
}

TEST_CASE("owners: a catalog keeps them, and its version rises only with one", "[protocol]") {
  constexpr size_t version_at = 4;
  catalog content;
  content.topics = {{topic_id{{1}}, "a", 1, 1}, {topic_id{{2}}, "b", 1, 1}};
  CHECK(encode_catalog(content).at(version_at) == 1);
  content.topics[1].ownership = {"source shop", false, true};
  CHECK(encode_catalog(content).at(version_at) == 3);
  CHECK(decode_catalog(encode_catalog(content)).value() == content);
}
