// Everything that clients have done to one key that expires, and whether that is linearizable.
//
// Each record expires at one moment, unless another has replaced it before. All writes are conditional, and none is a tombstone.
#pragma once

#include "simulations/workload/key_operations.hpp"

namespace pessoa::sim {

class lease_operations {
public:
  static constexpr const char* linearizable = "leases_are_linearizable";
  static constexpr const char* about_linearizable =
      "a record that was answered as expired never comes back, and is never renewed";
  static constexpr const char* punctual = "leases_keep_their_time";
  static constexpr const char* about_punctual =
      "a record expires at retention.ms after its append, as far as the nodes' clocks agree";
  static constexpr int64_t never = key_operations::never, absent = key_operations::absent;

  struct moment {
    int64_t number = never; // rises with every event
    int64_t ms = never;     // of the world's clock
  };
  struct write {
    std::string value;
    int64_t expected = absent;
    moment sent = {};       // `never` once it has certainly failed
    moment shows_from = {}; // it was acknowledged, or seen
    std::optional<int64_t> offset = {};
  };
  struct read {
    moment began, ended;
    int64_t offset = absent;
    std::optional<std::string> value = {}; // none: a refusal, which only gives the offset
  };
  // The ages at which a record may expire.
  struct lifetime {
    int64_t ms_min = 0, ms_max = never;
    int64_t raised_ms = never; // of the world's clock: `ms_max` bounds only the age that a record had by then
  };

  // The reference stays valid.
  write& add(write sent) { return writes_.emplace_back(std::move(sent)); }
  void add(read done) { reads_.push_back(std::move(done)); }

  [[nodiscard]] std::optional<key_operations::violation> judge(const lifetime& allowed);

private:
  using verdict = std::optional<key_operations::violation>;

  verdict learn_offsets();
  // The key was absent at some moment from `began` to `ended`, before any record from `below` on.
  [[nodiscard]] verdict judge_absence(moment began, moment ended, int64_t below,
                                      const lifetime& allowed) const;
  [[nodiscard]] verdict judge_presence(moment began, int64_t offset, const lifetime& allowed) const;
  [[nodiscard]] bool may_have_expired(const write& record, moment by) const;
  // The one with the highest offset below `below` that was visible before that moment.
  [[nodiscard]] const write* newest(int64_t moment_number, int64_t below) const;

  std::deque<write> writes_;
  std::vector<read> reads_;
};

} // namespace pessoa::sim
