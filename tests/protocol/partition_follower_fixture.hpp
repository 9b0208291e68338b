#pragma once

#include "protocol/partition/partition_follower.hpp"
#include "tests/protocol/partition_fixture.hpp"

namespace pessoa::protocol {

// Follows node 1 in epoch 5.
struct partition_follower_fixture {
  std::optional<partition_follower> follower;
  follower_effects last;
  instant now{};
  bool in_sync = false;

  void begin(int64_t log_end, std::vector<epoch_begin> lineage, int64_t high_watermark = 0,
             bool syncs_later = false) {
    follower_start start;
    start.in_sync = in_sync;
    start.syncs_later = syncs_later;
    start.epoch = leader_epoch{5};
    start.leader = node_id{1};
    start.life = incarnation{20};
    start.log_end = offset{log_end};
    start.lineage = std::move(lineage);
    start.high_watermark = offset{high_watermark};
    follower.emplace(std::move(start));
    note(follower->begin(now));
  }
  void note(follower_effects out) {
    last = std::move(out);
    auto broken = follower->check_invariants();
    INFO(broken.value_or(""));
    REQUIRE_FALSE(broken);
  }
  // The last effect of this kind, which must be there.
  template <class T>
  T did() const {
    for (size_t i = last.size(); i-- > 0;)
      if (auto* e = std::get_if<T>(&last[i])) return *e;
    FAIL("it was not done");
    return {};
  }
  // The last word of this kind to the leader, likewise.
  template <class T>
  T said() const {
    for (size_t i = last.size(); i-- > 0;)
      if (auto* e = std::get_if<send_to_leader>(&last[i]))
        if (auto* word = std::get_if<T>(&e->what)) return *word;
    FAIL("it was not said");
    return {};
  }
  static std::vector<uint8_t> batch(int64_t base, int32_t epoch) {
    batch_builder builder;
    builder.add({});
    auto raw = builder.finish();
    stamp_batch(raw.data(), offset{base}, leader_epoch{epoch});
    return raw;
  }
  void data(int64_t from, std::vector<uint8_t> batches, int64_t high_watermark = 0) {
    peer::replica_data answer;
    answer.epoch = leader_epoch{5};
    answer.life = incarnation{20};
    answer.from = offset{from};
    answer.batches = bytes::take(std::move(batches));
    answer.high_watermark = offset{high_watermark};
    note(follower->hear(answer, now));
  }
  void diverged(int32_t epoch, int64_t end, int64_t log_start = 0) {
    peer::replica_diverged answer;
    answer.epoch = leader_epoch{5};
    answer.life = incarnation{20};
    answer.last_epoch = leader_epoch{epoch};
    answer.end = offset{end};
    answer.log_start = offset{log_start};
    note(follower->hear(answer, now));
  }
};

} // namespace pessoa::protocol
