#include "schema/batch/batch_filter.hpp"
#include "schema/batch/marker.hpp"
#include "schema/batch/stored_batches.hpp"
#include "services/mirror/copy_progress.hpp"
#include "services/mirror/group_objections.hpp"
#include "services/mirror/tail_comparison.hpp"
#include "services/mirror/topic_rules.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace pessoa;
using namespace pessoa::mirror;

namespace {

using mirrored_values = std::map<int64_t, std::string>;

// A source's log as Kafka keeps it, and beside it the records that a reader must get.
struct source_log {
  struct entry {
    int64_t next = 0;
    std::vector<uint8_t> data;
  };
  struct aborted_entry {
    source_aborted_transaction transaction;
    int64_t marker = 0;
  };

  // Producer -1 has no transaction.
  void write(int count, int64_t producer = -1, const std::string& word = "v") {
    batch_builder builder{count % 2 == 0 ? compression::lz4 : compression::none};
    for (int64_t at = end; at < end + count; ++at) {
      const auto value = word + std::string(40, '.') + std::to_string(at);
      builder.add({timestamp{at}, std::nullopt, as_bytes(value), {}});
      (producer < 0 ? committed : open[producer])[at] = value;
    }
    append(producer < 0 ? builder.finish()
                        : builder.finish({producer_id{producer}, producer_epoch{0}, 0, true}),
           count);
  }
  void finish(int64_t producer, bool commits) {
    auto& records = open[producer];
    if (!commits && !records.empty()) aborted.push_back({{producer, records.begin()->first}, end});
    if (commits) committed.merge(records);
    records.clear();
    append(make_marker_batch({producer_id{producer}, producer_epoch{0}, 1, commits}, leader_epoch{0},
                             timestamp{0}),
           1);
  }
  void append(std::vector<uint8_t> batch, int count) {
    stamp_batch(batch.data(), offset{end}, leader_epoch{7});
    end += count;
    batches.push_back({end, std::move(batch)});
  }

  [[nodiscard]] source_fetched fetch(int64_t from, size_t batches_max = 3) const {
    std::vector<uint8_t> data;
    for (const auto& batch : batches)
      if (batch.next > from && batches_max > 0) {
        data.insert(data.end(), batch.data.begin(), batch.data.end());
        --batches_max;
      }
    source_fetched out;
    out.batches = bytes::take(std::move(data));
    for (const auto& one : aborted)
      if (one.marker >= from) out.aborted.push_back(one.transaction);
    std::ranges::sort(out.aborted, {}, &source_aborted_transaction::first_offset);
    return out;
  }
  [[nodiscard]] tail_reader reader() const {
    return [this](int64_t from) { return copy_batches(fetch(from), from); };
  }

  int64_t end = 0;
  std::vector<entry> batches;
  std::vector<aborted_entry> aborted;
  std::map<int64_t, mirrored_values> open;
  mirrored_values committed;
};

// As a node stores them.
void store_copied(const copied_batches& copied, int64_t& end, mirrored_values& into) {
  REQUIRE(check_storable(copied).ok());
  for (const auto& request : copied.requests) {
    const auto batches = split_stored_batches(request, restored_batches_max);
    for (const auto& batch : batches.value()) {
      REQUIRE(batch.header.base_offset.value() == end);
      end = batch.header.next_offset().value();
      auto reader = batch_reader::open(batch.data).value();
      while (const auto next = reader.next().value())
        into[next->at.value()] = as_text(next->record.value.value_or(byte_view{}));
    }
  }
  REQUIRE(end == copied.end);
}

copy_progress progress_after(const std::optional<mirror_report>& stored, int64_t position,
                             int64_t now_ms = 0) {
  copy_progress out{"id", "old:9092", now_ms};
  out.moved_to(position);
  out.adopt(stored);
  out.reported(out.state());
  return out;
}

mirror_report report_of_a_begun_copy() {
  return {.copy_id = "id", .source = "old:9092", .source_end = 10, .caught_up_ms = 1000, .has_begun = true};
}

} // namespace

TEST_CASE("mirror: generated logs arrive with their committed records, from any offset", "[cli][mirror]") {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const auto below = [&](uint32_t limit) { return static_cast<int>(random() % limit); };
    source_log log;
    for (int step = 0; step < 60; ++step) {
      const auto choice = below(10);
      if (choice < 6) log.write(1 + below(5), below(4) - 1);
      if (choice >= 6 && choice < 9) log.finish(below(3), below(2) == 0);
      if (choice == 9) log.end += below(2) == 0 ? 5 : 3 * gap_offsets_max;
    }
    for (int64_t producer = 0; producer < 3; ++producer)
      log.finish(producer, below(2) == 0);
    int64_t end = below(30);
    const mirrored_values expected(log.committed.lower_bound(end), log.committed.end());
    mirrored_values stored;
    for (int fetches = 0; end < log.end && fetches < 100; ++fetches)
      store_copied(copy_batches(log.fetch(end, static_cast<size_t>(below(6)) + 1), end).value(), end, stored);
    CHECK(end == log.end);
    CHECK(stored == expected);
  }
}

TEST_CASE("mirror: an empty answer fills no hole, and many batches make several requests", "[cli][mirror]") {
  source_fetched empty;
  empty.high_watermark = empty.last_stable = 100;
  CHECK(copy_batches(empty, 5)->end == 5);
  source_log log;
  for (int i = 0; i < 5000; ++i)
    log.write(1);
  const auto copied = copy_batches(log.fetch(0, 5000), 0).value();
  CHECK(copied.requests.size() == 2);
  CHECK(copied.last_epoch == 7);
}

TEST_CASE("mirror: the copy ends before a batch that cannot be stored", "[cli][mirror]") {
  const auto [at, byte, code] = GENERATE(table<size_t, uint8_t, ec>(
      {{16, 1, ec::unsupported_version}, {8, 0x10, ec::message_too_large}, {70, 0xFF, ec::corrupt_message}}));
  source_log log;
  log.write(3);
  log.write(3, 1);
  log.batches.back().data[at] = byte;
  CHECK(copy_batches(log.fetch(0), 0)->end == 3);
  CHECK(copy_batches(log.fetch(3), 3).error().code == code);
}

TEST_CASE("mirror: a batch whose records contradict its header is not storable", "[cli][mirror]") {
  source_log log;
  log.write(3);
  log.batches.back().data[batch_header_size - 1] = 4;
  seal_batch(log.batches.back().data);
  CHECK_FALSE(check_storable(copy_batches(log.fetch(0), 0).value()).ok());
}

TEST_CASE("mirror: tails are compared back to a record that both have", "[cli][mirror]") {
  source_log copy;
  copy.write(5);
  auto source = copy;
  const auto compared = [&](bool is_compacted) {
    for (auto* log : {&copy, &source}) {
      log->write(300, 1);
      log->finish(1, false);
    }
    return compare_tails(copy.reader(), source.reader(), 0, copy.end, is_compacted).value();
  };
  SECTION("equal") {
    const auto found = compared(false);
    CHECK_FALSE(found.differs_at);
    CHECK(found.last_epoch == 7);
  }
  SECTION("another record") {
    copy.write(1);
    source.write(1, -1, "other");
    CHECK(compared(GENERATE(false, true)).differs_at == 5);
  }
  SECTION("a missing record") {
    const bool in_copy = GENERATE(false, true);
    const bool is_compacted = GENERATE(false, true);
    (in_copy ? copy : source).write(1);
    ++(in_copy ? source : copy).end;
    CHECK(compared(is_compacted).differs_at.has_value() != is_compacted);
  }
}

TEST_CASE("mirror: reports keep their texts, fit an offset, and belong to one copy", "[cli][mirror]") {
  auto report = report_of_a_begun_copy();
  report.state = mirror_state::incomplete;
  report.reason = "a=b + 100% \xc3\xa4";
  CHECK(parse_mirror_report(encode_mirror_report(report) + " later=1", "id") == report);
  CHECK_FALSE(parse_mirror_report(encode_mirror_report(report), "other"));
  CHECK_FALSE(parse_mirror_report("copy=id end=-1 caught_up=0 at=0", "id"));
  const auto odd = parse_mirror_report("copy=id end=1 caught_up=0 at=0 state=later reason=%1B[0m%FF", "id");
  CHECK(odd.value_or(report).state == mirror_state::stopped);
  CHECK(odd.value_or(report).reason == " [0m ");
  report.source = report.reason = report.obstacle = report.left_out = std::string(5000, '%');
  CHECK(encode_mirror_report(report).size() <= 4096);
}

TEST_CASE("mirror: the lag in seconds is the age of the newest end that the copy has reached",
          "[cli][mirror]") {
  auto progress = progress_after(report_of_a_begun_copy(), 10);
  for (int64_t second = 2; second <= 20; ++second)
    progress.saw_end(second * 100, second * 1000);
  progress.moved_to(1250);
  const auto report = progress.report(20'000);
  CHECK(judge_mirror(report, 1250, 25'000).lag_records == 750);
  CHECK(judge_mirror(report, 1250, 25'000).lag_seconds == 8);
  CHECK(judge_mirror(report, 1250, 79'999).is_healthy());
  CHECK(judge_mirror(report, 1250, 80'000).is_stale);
  CHECK(judge_mirror(report, 1250, 80'000).lag_seconds == 68);
}

TEST_CASE("mirror: removed offsets are a loss once the copy has begun", "[cli][mirror]") {
  auto progress = progress_after(std::nullopt, 0);
  progress.saw_start(50);
  progress.moved_to(50);
  progress.saw_start(60);
  CHECK(progress.state() == mirror_state::copying);
  progress.fetched({.has_batches = true}, std::nullopt, 0);
  progress.saw_start(50);
  CHECK_FALSE(progress.awaits_report());
  progress.saw_start(51);
  CHECK(progress.state() == mirror_state::incomplete);
  CHECK(progress.awaits_report());
  CHECK(progress_after(std::nullopt, 1).state() == mirror_state::incomplete);
}

TEST_CASE("mirror: holes are offsets with neither a record nor a marker", "[cli][mirror]") {
  source_log log;
  const auto has_holes = [&](int64_t from) { return copy_batches(log.fetch(from, 10), from)->has_holes; };
  log.write(3);
  CHECK_FALSE(has_holes(0));
  SECTION("an aborted transaction") {
    log.write(3, 1);
    log.finish(1, false);
    CHECK_FALSE(has_holes(0));
  }
  SECTION("between batches") {
    ++log.end;
    log.write(3);
    CHECK(has_holes(0));
    CHECK(has_holes(3));
    CHECK_FALSE(has_holes(4));
  }
  SECTION("inside a batch") {
    log.batches.back().data[batch_header_size - 1] = 2;
    seal_batch(log.batches.back().data);
    CHECK(has_holes(0));
  }
}

TEST_CASE("mirror: a hole makes a compacted copy incomplete after half of delete.retention.ms",
          "[cli][mirror]") {
  const auto state_after = [](int64_t behind_ms, std::optional<int64_t> retention_ms, bool has_holes = true,
                              int64_t position = 10) {
    auto progress = progress_after(report_of_a_begun_copy(), position, 1000 + behind_ms);
    progress.fetched({true, has_holes}, retention_ms, 1000 + behind_ms);
    return progress.state();
  };
  CHECK(state_after(99'999, 200'000) == mirror_state::copying);
  CHECK(state_after(100'000, 200'000) == mirror_state::incomplete);
  CHECK(state_after(500, 1000) == mirror_state::incomplete);
  CHECK(state_after(1'000'000, std::nullopt) == mirror_state::copying);
  CHECK(state_after(1'000'000, 0, false) == mirror_state::copying);
  CHECK(state_after(1'000'000, 0, true, 0) == mirror_state::copying);
}

TEST_CASE("mirror: a copy is behind since it was empty, or since an answer that it has stored was drained",
          "[cli][mirror]") {
  auto progress = progress_after(std::nullopt, 0);
  int64_t now_ms = 0;
  const auto state_after = [&](int answers, int64_t pause_ms, bool is_drained, bool is_stored = true) {
    for (int i = 0; i < answers; ++i) {
      now_ms += pause_ms;
      progress.fetched({true, true, is_drained ? std::optional{now_ms} : std::nullopt, now_ms}, 2000, now_ms);
      if (is_stored) progress.moved_to(now_ms);
    }
    return progress.state();
  };
  CHECK(state_after(9, 100, false) == mirror_state::copying);
  SECTION("a long first copy") { CHECK(state_after(1, 200, false) == mirror_state::incomplete); }
  SECTION("it keeps up") {
    CHECK(state_after(200, 100, true) == mirror_state::copying);
    SECTION("and then pauses") { CHECK(state_after(1, 1000, true) == mirror_state::incomplete); }
    SECTION("but its writes fail") { CHECK(state_after(10, 100, true, false) == mirror_state::incomplete); }
  }
}

TEST_CASE("mirror: records have expired by the age or the size that the settings allow", "[cli][mirror]") {
  CHECK(are_expired({{"retention.ms", "1000"}}, 1000, 0));
  CHECK_FALSE(are_expired({{"retention.ms", "1000"}}, 999, 1 << 30));
  CHECK_FALSE(are_expired({{"retention.ms", "1000"}, {"cleanup.policy", "compact"}}, 5000, 0));
  CHECK(are_expired({{"retention.ms", "-1"}, {"retention.bytes", "500"}}, 0, 500));
  CHECK_FALSE(are_expired({{"retention.ms", "-1"}, {"retention.bytes", "500"}}, 5000, 499));
}

TEST_CASE("mirror: a promotion objects to groups that would not resume exactly", "[cli][mirror]") {
  const client::topic_partition at{"orders", 0};
  const auto verdict = [&](const group_outcome& group, bool is_kept = false) -> std::string {
    const auto found = objection_to(group, {{at, 10, 20}}, is_kept);
    if (!found) return "goes on";
    return found->may_pass ? "waits" : "refuses";
  };
  const auto group_at = [&](int64_t position) {
    return group_outcome{.name = "g", .offsets = {{{at, position, ""}, 100}}};
  };
  CHECK(verdict(group_at(9)) == "goes on");
  CHECK(verdict(group_at(10)) == "refuses");
  CHECK(verdict(group_at(10), true) == "goes on");
  CHECK(verdict(group_at(20)) == "goes on");
  CHECK(verdict({.name = "g", .is_ahead = true}) == "refuses");
  CHECK(verdict({.name = "g", .is_ahead = true}, true) == "goes on");
  CHECK(verdict({.name = "g", .runs_here = true, .is_ahead = true}) == "goes on");
  CHECK(verdict({.name = "g", .runs_at_source = true}) == "waits");
  CHECK(verdict({.name = "g", .runs_at_source = true}, true) == "goes on");
  CHECK(verdict({.name = "g", .is_unstable = true}, true) == "waits");
  CHECK(verdict({.name = "g", .problem = client::error{ec::timed_out, ""}}, true) == "waits");
  CHECK(verdict({.name = "g", .problem = client::error{ec::invalid_argument, ""}}) == "refuses");
}

TEST_CASE("mirror: obstacles pass, lasting suspicions stop, and no report undoes a state", "[cli][mirror]") {
  auto progress = progress_after(report_of_a_begun_copy(), 10);
  progress.saw_end(10, 0);
  const auto shown_at = [&](int64_t now_ms) {
    return judge_mirror(progress.report(now_ms), 10, now_ms).state;
  };
  progress.suspect("gone", 1000);
  progress.obstruct("unreachable", 2000);
  CHECK(shown_at(5999) == mirror_state::copying);
  CHECK(shown_at(6000) == mirror_state::stopped);
  progress.suspect("gone", 7000);
  progress.clear_obstacle();
  CHECK(shown_at(8000) == mirror_state::copying);
  progress.suspect("gone", 9000);
  progress.suspect("gone", 14'000);
  progress.clear_obstacle();
  progress.adopt(report_of_a_begun_copy());
  CHECK(progress.state() == mirror_state::stopped);
  auto second = progress_after(report_of_a_begun_copy(), 10);
  second.adopt(progress.report(0));
  CHECK(second.report(0).reason == "gone");
}

TEST_CASE("mirror: a group's offset is lowered, and moves back only after the source's", "[cli][mirror]") {
  const client::topic_partition at{"orders", 0};
  group_offsets group;
  const auto written = [&](int64_t source, int64_t present, bool renews = false) {
    const auto changes = group.plan({{{at, source, ""}, 100}}, {{at, present, ""}}, renews);
    return changes.written.empty() ? -1 : changes.written.front().committed;
  };
  CHECK(written(50, 70) == -1);
  CHECK(written(150, 70) == 100);
  CHECK(written(150, 100) == -1);
  CHECK(written(150, 100, true) == 100);
  CHECK(written(20, 100) == 20);
  CHECK(written(25, 100) == 25); // the write has failed
  group.settle();
  CHECK(written(25, 100) == -1);
}

TEST_CASE("mirror: a copy leaves out the defaults of settings that the last release lacks", "[cli][mirror]") {
  for (const auto* name : {"allow.more.partitions", "leader.acks.enable"}) {
    CHECK(is_left_to_default(name, "false"));
    CHECK_FALSE(is_left_to_default(name, "true"));
  }
  CHECK_FALSE(is_left_to_default("retention.ms", "-1")); // the last release would keep a week
}

TEST_CASE("mirror: settings are those in force, but for the destination's own", "[cli][mirror]") {
  using settings = std::map<std::string, std::string>;
  CHECK(mirrored_settings({{"cleanup.policy", "delete, compact"},
                           {"retention.ms", "-1"},
                           {"max.message.bytes", "2147483647"},
                           {"message.timestamp.difference.max.ms", "5"},
                           {"min.insync.replicas", "3"},
                           {"flush.messages", "9223372036854775807"},
                           {"remote.storage.enable", "true"},
                           {"local.retention.ms", "-2"},
                           {"local.retention.bytes", "1000"},
                           {"unclean.leader.election.enable", "true"},
                           {"vendor.setting", "x"}})
            .value()
        == settings{{"cleanup.policy", "compact,delete"},
                    {"retention.ms", "-1"},
                    {"max.message.bytes", "67108864"},
                    {"message.timestamp.after.max.ms", "5"},
                    {"message.timestamp.before.max.ms", "5"}});
  CHECK(mirrored_settings({{"cleanup.policy", ""}, {"retention.ms", "5"}}).value()
        == settings{{"cleanup.policy", "delete"}, {"retention.ms", "-1"}});
  CHECK_FALSE(mirrored_settings({{"cleanup.policy", "delete"}}).ok());
  for (const auto& [given, taken] : settings{{"14", "16384"}, {"16385", "16385"}})
    CHECK(mirrored_settings({{"cleanup.policy", "delete"}, {"retention.ms", "5"}, {"segment.bytes", given}})
              ->at("segment.bytes")
          == taken);
}

TEST_CASE("mirror: a limit that Redpanda has turned off is no limit here", "[cli][mirror]") {
  const auto taken = mirrored_settings({{"cleanup.policy", "compact"},
                                        {"retention.ms", "-1"},
                                        {"delete.retention.ms", "-1"},
                                        {"segment.ms", "-1"}})
                         .value();
  CHECK(delete_retention_of(taken) == INT64_MAX);
  CHECK(taken.at("segment.ms") == std::to_string(INT64_MAX));
}

TEST_CASE("mirror: a provider's topics are selected only by name", "[cli][mirror]") {
  for (const std::string name : {"__amazon_msk_canary", "__amazon_msk_canary_state", "_redpanda.audit_log"}) {
    CHECK_FALSE(topic_selection{}.has(name));
    CHECK_FALSE(topic_selection{{"*"}}.has(name));
    CHECK(topic_selection{{name}}.has(name));
  }
  CHECK(topic_selection{}.has("__orders"));
  CHECK(topic_selection{}.has("_schemas"));
}

TEST_CASE("mirror: a copy without a topic id outlives the upgrade that brings ids", "[cli][mirror]") {
  const source_topic before{"t", {}, false, {}, {}};
  const source_topic after{"t", pessoa::topic_id{pessoa::topic_id::bytes_type{1}}, false, {}, {}};
  pessoa::client::topic_info copy;
  copy.restore_source = mirror_fingerprint("c", before.id);
  CHECK(check_same_topic(copy, "c", &before).ok());
  CHECK(check_same_topic(copy, "c", &after).ok());
  copy.restore_source = mirror_fingerprint("c", after.id);
  CHECK(is_transient(check_same_topic(copy, "c", &before).error()));
}

TEST_CASE("mirror: a marker without a producer stands for a hole", "[cli][mirror]") {
  const auto has_holes = [](pessoa::producer_id producer) {
    source_fetched answer;
    answer.batches = pessoa::bytes::take(pessoa::make_marker_batch(
        {.producer = producer, .commit = true}, pessoa::leader_epoch{0}, pessoa::no_timestamp));
    return copy_batches(answer, 0).value().has_holes;
  };
  CHECK(has_holes(pessoa::no_producer));
  CHECK_FALSE(has_holes(pessoa::producer_id{7}));
}

TEST_CASE("mirror: the brokers' topics are never selected, and the schemas always", "[cli][mirror]") {
  for (const std::string name : {"__consumer_offsets", "__transaction_state", "__share_group_state"})
    CHECK_FALSE(topic_selection{{"*"}}.has(name));
  CHECK(topic_selection{{"orders"}}.has("__pessoa_schemas"));
  CHECK_FALSE(topic_selection{{"*"}, true}.has("__pessoa_schemas"));
}
