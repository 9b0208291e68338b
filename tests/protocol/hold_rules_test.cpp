#include "protocol/metadata/hold_rules.hpp"

#include "schema/internal_topics.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct hold_fixture : moves_fixture {
  using action = change_hold_request::action;

  hold_fixture() : moves_fixture{1} { create("orders"); }

  topic_id create(const std::string& name, uint64_t restore_source = 0) {
    return operate(create_topic_request{.name = name, .config = {}, .restore_source = restore_source})
        .outcome.topic.value();
  }
  metadata_index begin_hold() {
    operate(change_hold_request{});
    return image.last();
  }
  [[nodiscard]] bool is_held(std::string_view name) const {
    return image.find(name)->settings.held_for_backup;
  }
};

} // namespace

TEST_CASE_METHOD(hold_fixture, "hold: a topic is held until every backup has released it",
                 "[protocol][backup]") {
  create(std::string{offsets_topic});
  create("restoring", 7);
  const auto first = begin_hold(), second = begin_hold();
  create("later");
  CHECK((is_held("orders") && !is_held("later") && !is_held("restoring") && !is_held(offsets_topic)));
  operate(change_hold_request{action::add_new_topics, first});
  operate(alter_topic_request{.name = "later", .config = {{"retention.ms", "1000"}}});
  CHECK(is_held("later"));
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);

  const auto deleted = image.find("later")->id;
  operate(delete_topic_request{"later", std::nullopt});
  operate(change_hold_request{action::renew, first, {image.find("orders")->id, deleted}});
  CHECK(is_held("orders"));
  operate(change_hold_request{action::end, second});
  CHECK_FALSE(is_held("orders"));
  CHECK(operate(change_hold_request{action::renew, second}).refused.code == ec::not_found);
}

TEST_CASE_METHOD(hold_fixture, "hold: it ends a lease after its last renewal", "[protocol][backup]") {
  const auto hold = begin_hold();
  hold_leases leases;
  const instant began{};
  const auto renewed = began + hold_leases::lease - std::chrono::seconds{1};
  CHECK(leases.expire(image, began).empty());
  operate(change_hold_request{action::renew, hold});
  CHECK(leases.expire(image, renewed).empty());
  CHECK(leases.next_deadline() == renewed + hold_leases::lease);
  const auto ending = leases.expire(image, renewed + hold_leases::lease);
  REQUIRE(ending.size() == 1);
  must(ending.front());
  CHECK_FALSE(is_held("orders"));
  CHECK((leases.expire(image, renewed + hold_leases::lease).empty() && !leases.next_deadline()));
}
