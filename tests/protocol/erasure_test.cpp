// The bound on replaced values, and requests for compaction.
#include "protocol/partition/erasure.hpp"

#include "protocol/metadata/compaction_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

TEST_CASE("erasure: the default bound leaves more than a day for copies of the log",
          "[protocol][compaction]") {
  constexpr int64_t day_ms = 24LL * 3600 * 1000;
  topic_config config;
  CHECK(config.erasure_ms() == 7 * day_ms);
  CHECK(2 * config.erasure_step_ms() + 2 * day_ms < config.erasure_ms());
  const timestamp now{100 * day_ms};
  CHECK_FALSE(has_waited_a_step(now - 2 * day_ms, config, now));
  CHECK(has_waited_a_step(now - 3 * day_ms, config, now));
  CHECK(has_waited_a_step(now + 3 * day_ms, config, now));
  CHECK_FALSE(is_overdue(now - 7 * day_ms, config, now));
  CHECK(is_overdue(now - 8 * day_ms, config, now));

  config.min_compaction_lag_ms = 50 * day_ms;
  CHECK_FALSE(config.has_contrary_lags());
  CHECK(config.erasure_step_ms() == day_ms);
  CHECK_FALSE(is_overdue(now - 51 * day_ms, config, now));
  CHECK(is_overdue(now - 53 * day_ms, config, now));
  config.max_compaction_lag_ms = day_ms;
  CHECK(config.has_contrary_lags());
}

TEST_CASE("erasure: a request is done when its offsets are compacted, and deleted records are gone",
          "[protocol][compaction]") {
  const compaction_target target{offset{2}, offset{10}};
  log_reach log;
  const auto step_after = [&](offset& which, int64_t to) {
    which = offset{to};
    return next_step(target, log);
  };
  CHECK(step_after(log.log_end, 12) == request_step::catch_up);
  CHECK(step_after(log.local_start, 2) == request_step::close_segment);
  CHECK(step_after(log.closed_end, 12) == request_step::await_commit);
  CHECK(step_after(log.stable_end, 12) == request_step::await_age);
  CHECK(step_after(log.aged_end, 12) == request_step::compact);
  CHECK(step_after(log.compacted_end, 12) == request_step::compact);
  CHECK(step_after(log.swept_end, 2) == request_step::done);
}

TEST_CASE("erasure: records that are deleted after a request do not complete it", "[protocol][compaction]") {
  const compaction_target target{offset{0}, offset{10}};
  log_reach log{.local_start = offset{11}, .log_end = offset{12}, .compacted_end = offset{11}};
  CHECK(next_step(target, log) == request_step::close_segment);
  log.closed_end = log.stable_end = log.aged_end = offset{12};
  CHECK(next_step(target, log) == request_step::compact);
  log.swept_end = offset{11};
  CHECK(next_step(target, log) == request_step::done);
}

TEST_CASE("erasure: a request outlasts new settings, and an outdated one is refused",
          "[protocol][compaction]") {
  moves_fixture cluster{1};
  cluster.place({1});
  auto& image = cluster.image;
  const auto topic = cluster.key.topic;
  const auto request = [&](int64_t number, int64_t end) {
    return cluster.operate(compaction_requested{topic, {number, {{offset{0}, offset{end}}}}}).refused.code;
  };
  if (image.feature_level() < level_with_safe_defaults)
    image.apply(feature_level_raised{level_with_safe_defaults}, image.last() + 1).value();
  CHECK(request(1, 9) == ec::invalid_config);
  image.apply(topic_config_changed{topic, {{"cleanup.policy", "compact"}}}, image.last() + 1).value();
  CHECK(request(1, 9) == ec::none);
  CHECK(request(1, 5) == ec::overloaded);
  image.apply(topic_config_changed{topic, {{"cleanup.policy", "compact,delete"}}}, image.last() + 1).value();
  CHECK(image.find(topic)->settings.compaction.target(partition_id{0})->end == offset{9});
}
