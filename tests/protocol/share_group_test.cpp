// A queue at its coordinator.
#include "schema/feature_level.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"
#include "tests/protocol/group_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

struct share_world : group_world {
  share_world() {
    topics.set("t", 2);
    REQUIRE(join("m").error == group_error::none);
  }

  p::consumer_group_heard join(const std::string& member, const std::string& group = "q") {
    return ask<p::consumer_group_heard>(
        p::share_request{group, p::share_heartbeat{member, 0, {}, std::vector<std::string>{"t"}}});
  }
  p::consumer_group_heard beat(const std::string& member, int32_t epoch) {
    return ask<p::consumer_group_heard>(p::share_request{"q", p::share_heartbeat{member, epoch}});
  }
  template <class Answer>
  result<Answer> call(peer::queue_request request) {
    auto answer = answers.extract(send(p::share_request{"q", std::move(request)})).mapped();
    if (const auto* refused = std::get_if<p::group_refused>(&answer)) return refused->why;
    return std::get<Answer>(std::get<peer::queue_answer>(answer));
  }
  result<peer::partition_claimed> claim(int32_t epoch, int32_t index = 0) {
    return call<peer::partition_claimed>(peer::claim_partition{at(index), leader_epoch{epoch}, 2});
  }
  // Returns whether the claim holds.
  bool store(int64_t claim, int64_t sequence, int64_t end) {
    return call<peer::claims_checked>(
               peer::store_progress{sequence, {{at(0), claim, encode(queue_progress{offset{end}})}}})
        .value()
        .ended.empty();
  }
  std::map<partition_key, p::queue_described::partition> progress() {
    return ask<p::queue_described>(p::share_request{"q", p::describe_queue{}}).partitions;
  }
  group_error seek(int64_t to) {
    return ask<p::group_acknowledged>(p::share_request{"q", p::seek_queue{{{at(0), offset{to}}}}}).error;
  }
};

} // namespace

TEST_CASE_METHOD(share_world, "share group: every member has all partitions, and hears of new ones",
                 "[queue]") {
  const auto joined = join("n");
  CHECK(joined.assignment == std::set{at(0), at(1)});
  CHECK_FALSE(beat("n", joined.epoch).assignment);
  topics.set("t", 3);
  CHECK(beat("n", joined.epoch).assignment == std::set{at(0), at(1), at(2)});
  CHECK(beat("n", joined.epoch).assignment); // it has missed that answer
  fail_over();
  CHECK(beat("n", joined.epoch).error == group_error::unknown_member_id);
}

TEST_CASE_METHOD(share_world, "share group: only the newest claim stores, in the order of its sequence",
                 "[queue]") {
  const auto first = claim(3).value().claim;
  CHECK(store(first, 2, 20));
  CHECK(store(first, 1, 10));
  CHECK(progress().at(at(0)).end == offset{20});
  fail_over();
  const auto second = claim(4).value();
  CHECK(decode_queue_progress(second.progress).value().end == offset{20});
  CHECK_FALSE(claim(3).ok());
  CHECK_FALSE(store(first, 3, 30));
  CHECK(store(second.claim, 1, 25));
  CHECK(progress().at(at(0)).end == offset{25});
}

TEST_CASE_METHOD(share_world, "share group: an epoch that has gone back blocks claims only for a while",
                 "[queue]") {
  REQUIRE(claim(9).ok());
  topics.epoch = leader_epoch{2};
  clean_up();
  CHECK_FALSE(claim(2).ok());
  clean_up();
  CHECK(claim(2).ok());
}

TEST_CASE_METHOD(share_world, "share group: partitions that came after the first read are told apart",
                 "[queue]") {
  CHECK_FALSE(claim(0, 0).value().added_later);
  CHECK_FALSE(claim(0, 1).value().added_later);
  CHECK(claim(0, 2).value().added_later);
}

TEST_CASE_METHOD(share_world,
                 "share group: a seek needs a queue without members and workers, and ends the claim",
                 "[queue]") {
  const auto claimed = claim(0).value().claim;
  CHECK(seek(5) == group_error::non_empty_group);
  fail_over();
  CHECK(seek(5) == group_error::coordinator_load_in_progress);
  REQUIRE(call<peer::claims_checked>(peer::report_workers{node_id{2}, 1}).ok());
  pass(2s);
  CHECK(seek(5) == group_error::non_empty_group);
  pass(1s);
  CHECK(seek(5) == group_error::none);
  CHECK_FALSE(store(claimed, 1, 99));
  CHECK(progress().at(at(0)).start == offset{5});
}

TEST_CASE_METHOD(share_world, "share group: a partition that is added after a seek begins at its start",
                 "[queue]") {
  beat("m", p::share_heartbeat::leaves);
  REQUIRE(seek(0) == group_error::none);
  topics.set("t", 3);
  CHECK(call<peer::partition_claimed>(peer::claim_partition{at(2), leader_epoch{0}, 3}).value().added_later);
}

TEST_CASE_METHOD(share_world, "share group: a name belongs to a queue or to a consumer group", "[queue]") {
  const auto commit = [this](const char* group) {
    return ask<p::offsets_committed>(p::commit_offsets{group, -1, {}, {{at(0), "t", offset{1}}}})
        .offsets.front();
  };
  CHECK(commit("q") == group_error::group_id_not_found);
  CHECK(commit("g") == group_error::none);
  fail_over(); // "g" is only in the table now
  CHECK(join("m", "g").error == group_error::group_id_not_found);
  CHECK(ask<p::groups_listed>(p::list_groups{}).groups.back().type == p::group_type::share);
  pass(2s);
  CHECK(ask<p::group_acknowledged>(p::delete_group{"q"}).error == group_error::none);
  CHECK(commit("q") == group_error::none);
}

TEST_CASE_METHOD(share_world, "share group: a queue never expires, but forgets deleted topics", "[queue]") {
  REQUIRE(claim(0).ok());
  pass(30 * 24h);
  clean_up();
  CHECK(progress().size() == 1);
  clean_up({topic_t});
  fail_over();
  CHECK(progress().empty());
  CHECK(ask<p::group_description>(p::describe_group{"q"}).state == "Empty");
}

TEST_CASE_METHOD(share_world, "share group: a dead-letter topic is neither compacted nor read by its queue",
                 "[queue]") {
  const auto name = [this](const char* topic) {
    return call<peer::queue_configured>(
        peer::configure_queue{{{"errors.deadletterqueue.topic.name", topic}}});
  };
  topics.compacted = {"table"};
  CHECK(name("table").error().code == ec::invalid_config);
  CHECK(name("t").error().code == ec::invalid_config);
  beat("m", p::share_heartbeat::leaves);
  CHECK(name("t").ok());
  CHECK(join("m").error == group_error::invalid_request);
}

TEST_CASE_METHOD(share_world,
                 "share group: only a creation makes a queue for a native client, and changes none",
                 "[queue]") {
  const auto open = [this](std::optional<share_settings> settings) -> result<bool> {
    const auto answer =
        answers.extract(send(p::share_request{"new", p::open_queue{{topic_t}, std::move(settings)}}))
            .mapped();
    if (const auto* refused = std::get_if<p::group_refused>(&answer)) return refused->why;
    return std::get<p::queue_opened>(answer).existed;
  };
  const share_settings ordered{{"share.order", "key"}};
  CHECK(open(std::nullopt).error().code == ec::not_found);
  CHECK(open(share_settings{{dead_letter_topic_setting, "t"}}).error().code == ec::invalid_argument);
  CHECK_FALSE(open(ordered).value());
  CHECK(open(share_settings{}).value());
  fail_over();
  const auto described = ask<p::queue_described>(p::share_request{"new", p::describe_queue{}});
  CHECK(described.settings == with_queue_defaults("new", ordered));
  CHECK(described.topics == std::map<topic_id, int32_t>{{topic_t, 2}});
}

TEST_CASE_METHOD(share_world,
                 "share group: a member's queue has the defaults, and an empty value restores them",
                 "[queue]") {
  const auto change = [this](share_settings changes, bool replace = false) {
    return call<peer::queue_configured>(peer::configure_queue{std::move(changes), replace}).value().settings;
  };
  auto defaults = with_queue_defaults("q");
  CHECK(claim(0).value().settings == defaults);
  change({{"share.isolation.level", "read_uncommitted"}, {"share.order", "key"}});
  CHECK(change({{"share.isolation.level", ""}, {"share.order", ""}}) == defaults);
  CHECK_FALSE(change({{dead_letter_topic_setting, ""}}).contains(dead_letter_topic_setting));
  fail_over();
  CHECK_FALSE(change({}).contains(dead_letter_topic_setting));
  CHECK(change({}, true) == defaults);
}

TEST_CASE_METHOD(
    share_world,
    "share group: a queue of release 0.6 keeps its position and its pace, and gets safe settings",
    "[queue]") {
  const bool is_name_taken = GENERATE(false, true);
  if (is_name_taken) topics.set("q.dead", 1);
  append({encode(group_record{queue_changed{"q", {}, {{topic_t, 2}}}}),
          encode(group_record{
              progress_changed{"q", at(0), 0, no_epoch, 0, encode(queue_progress{offset{7}})}})});
  fail_over();
  topics.level = oldest_feature_level;
  CHECK(claim(0).value().settings.empty());
  topics.level = level_with_safe_defaults;
  const share_settings safe{{"share.auto.offset.reset", "earliest"},
                            {"share.isolation.level", "read_committed"},
                            {dead_letter_topic_setting, is_name_taken ? spare_letter_topic("q") : "q.dead"},
                            {dead_letter_copy_setting, "false"}};
  CHECK(claim(0).value().settings == safe);
  topics.set("q.dead", 1);
  fail_over();
  CHECK(claim(0).value().settings == safe);
  CHECK(progress().at(at(0)).end == offset{7});
}

TEST_CASE("share group: every name has a dead-letter topic of its own", "[queue]") {
  std::set<std::string> topics;
  for (const auto& name : std::vector<std::string>{"mail", "a b", "a/b", "a_b", "é", std::string(300, 'x'),
                                                   std::string(301, 'x')}) {
    CHECK(check_topic_name(default_letter_topic(name)).ok());
    CHECK(topics.insert(default_letter_topic(name)).second);
  }
}
