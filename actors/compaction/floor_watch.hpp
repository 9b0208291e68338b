// One replica's view of the readers that its compaction waits for: it gets their floors from the node's survey, and names
// those that have held records for long.
#pragma once

#include "actors/compaction/floor_survey.hpp"

#include <string>
#include <vector>

namespace pessoa::actors {

class floor_watch {
public:
  // Of the log. Floors say nothing about records that were committed, or compacted, after they were asked for.
  struct bounds {
    offset last_stable{0}, cleaned_by_all{0};
  };
  struct report {
    reader_floors floors;
    bounds valid_below;
  };

  floor_watch(environment& env, const partition_key& partition) : env_(env), partition_(partition) {}
  ~floor_watch() { name_holders({}); }
  floor_watch(const floor_watch&) = delete;
  floor_watch& operator=(const floor_watch&) = delete;

  // Asks, unless it has. nullopt: nothing may be removed now. While is_waiting(), look again after floor_survey::pause().
  [[nodiscard]] std::optional<report> look(const bounds& present);
  [[nodiscard]] bool is_waiting() const { return question_ != nullptr; }
  // The next look asks again.
  void forget() {
    question_ = nullptr;
    glance_ = nullptr;
  }

  // A queue that holds up the round is asked alone for that long, which costs no coordinator a record.
  void note_holder(const reader_floor& queue, duration span);
  // Its floor; nullopt after that time, or once it may have moved.
  [[nodiscard]] std::optional<offset> held_from() const;
  enum class hold : uint8_t { asking, lasts, may_have_ended };
  // Asks, unless it has. Requires: held_from().
  [[nodiscard]] hold check_holder();

  enum class harm : uint8_t { lasts_long, fills_disk };
  // Replaces this partition's notices.
  void name_holders(const std::vector<reader_floor>& holders, harm why = harm::lasts_long);

private:
  struct glance;

  environment& env_;
  partition_key partition_;
  std::shared_ptr<floor_survey::question> question_;
  bounds asked_with_;
  reader_floor holder_;
  instant holder_until_ = instant::min();
  std::shared_ptr<glance> glance_;
  std::vector<std::string> subjects_; // of its notices
};

} // namespace pessoa::actors
