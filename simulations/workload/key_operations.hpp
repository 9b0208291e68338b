// Everything that clients have done to one key of an indexed topic, and whether that is linearizable.
//
// Each write has a value of its own, and the offsets give their order. A moment is a number that rises with every event.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class key_operations {
public:
  static constexpr const char* linearizable = "keys_are_linearizable";
  static constexpr const char* about_linearizable =
      "lookups, histories and conditional appends of a key are linearizable";
  static constexpr const char* one_winner = "one_append_wins";
  static constexpr const char* about_one_winner =
      "of the appends that expect the same offset, at most one is stored";
  static constexpr int64_t never = INT64_MAX, absent = -1;

  struct write {
    std::optional<std::string> value;
    std::optional<int64_t> expected = {}; // of a conditional append: an offset, or `absent`
    int64_t may_show_from =
        never;                  // it was sent, or its commit was; `never` again once it has certainly failed
    int64_t shows_from = never; // it was acknowledged, or seen
    std::optional<int64_t> offset = {};
  };
  struct read {
    int64_t began = 0, ended = 0;
    int64_t offset = absent;
    std::optional<std::string> value = {}; // none: a refusal, which only gives the offset
  };
  struct history {
    int64_t began = 0, ended = 0;
    std::map<int64_t, std::optional<std::string>> records = {};
    bool is_whole = false;
  };
  struct violation {
    const char* check;
    std::string what;
  };

  // The reference stays valid.
  write& add(write sent) { return writes_.emplace_back(std::move(sent)); }
  void add(read done) { reads_.push_back(std::move(done)); }
  void add(history done) { histories_.push_back(std::move(done)); }

  [[nodiscard]] std::optional<violation> judge();

private:
  // Learns from a record that somebody has seen by that moment. Returns why that cannot be.
  std::optional<std::string> note_seen(int64_t offset, const std::optional<std::string>& value,
                                       int64_t moment);
  [[nodiscard]] bool may_be_deleted(int64_t after_offset, int64_t below_offset, int64_t by_moment) const;
  // The one with the highest offset below `below` that was visible before that moment.
  [[nodiscard]] const write* newest(int64_t moment, int64_t below = never) const;
  [[nodiscard]] std::optional<std::string> find_stale(const read& done) const;
  [[nodiscard]] std::optional<std::string> find_missing(const history& done) const;
  [[nodiscard]] std::optional<violation> judge_conditions() const;

  std::deque<write> writes_;
  std::vector<read> reads_;
  std::vector<history> histories_;
};

} // namespace pessoa::sim
