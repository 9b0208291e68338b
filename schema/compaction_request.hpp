// The newest `pessoa topic compact` of a topic. It stays in the metadata, so every present and future replica carries it out.
#pragma once

#include "schema/ids.hpp"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace pessoa {

// A partition's log start and high watermark at the time of the request.
struct compaction_target {
  offset start{0}, end{0};
  friend bool operator==(const compaction_target&, const compaction_target&) = default;
};

// Copies share the targets, because each replica has a copy.
class compaction_request {
public:
  compaction_request() = default;
  compaction_request(int64_t number, std::vector<compaction_target> targets)
      : number_(number),
        targets_(std::make_shared<const std::vector<compaction_target>>(std::move(targets))) {}

  // Counts the topic's requests; 0: there was none.
  [[nodiscard]] int64_t number() const { return number_; }
  // By partition.
  [[nodiscard]] const std::vector<compaction_target>& targets() const {
    static const std::vector<compaction_target> none;
    return targets_ != nullptr ? *targets_ : none;
  }
  // nullopt: the partition is younger than the request.
  [[nodiscard]] std::optional<compaction_target> target(partition_id partition) const {
    const auto index = static_cast<size_t>(partition.value());
    return index < targets().size() ? std::optional{targets()[index]} : std::nullopt;
  }

  friend bool operator==(const compaction_request& a, const compaction_request& b) {
    return a.number_ == b.number_ && (a.targets_ == b.targets_ || a.targets() == b.targets());
  }

private:
  int64_t number_ = 0;
  std::shared_ptr<const std::vector<compaction_target>> targets_;
};

} // namespace pessoa
