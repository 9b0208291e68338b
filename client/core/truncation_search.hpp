// Finds the first record below a reader's position that a newer leader has written than the one whose record it read
// last. Such a record has taken the offset of a lost one, and the reader has not seen it (Kafka's KIP-320). Pure.
#pragma once

#include "pessoa/error.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

namespace pessoa::client {

// Steps back in growing strides, since old records may be in the bucket. An intact log takes one look.
class truncation_search {
public:
  truncation_search(int32_t epoch, int64_t position) : epoch_(epoch), position_(position), high_(position) {}

  // The offset to fetch; none when the search is over.
  [[nodiscard]] std::optional<int64_t> next() const {
    if (low_ >= high_) return std::nullopt;
    return std::max(low_ + (high_ - low_) / 2, high_ - stride_);
  }
  // -- the answer for next() ---
  void found_batch(int32_t epoch, int64_t first_offset) {
    if (epoch <= epoch_) return found_deleted();
    found_nothing();
    high_ = std::min(high_, first_offset);
    if (first_offset < first_unseen_.value_or(position_)) first_unseen_ = first_offset;
  }
  void found_nothing() {
    high_ = next().value_or(high_);
    if (stride_ < high_ / 2) stride_ *= 2;
  }
  void found_deleted() { low_ = next().value_or(low_) + 1; }

  [[nodiscard]] std::optional<int64_t> first_unseen() const { return first_unseen_; }

private:
  int32_t epoch_;
  int64_t position_, low_ = 0, high_, stride_ = 1;
  std::optional<int64_t> first_unseen_;
};

inline constexpr const char* truncation_text =
    "the partition has lost its newest records, and others have taken offsets ";

inline error truncation_error(int64_t first_unseen, int64_t position) {
  return {ec::offset_out_of_range, truncation_text + std::to_string(first_unseen) + " to "
                                       + std::to_string(position - 1) + ", which the reader had passed"};
}

inline bool is_truncation(const error& why) {
  return why.code == ec::offset_out_of_range && why.message.find(truncation_text) != std::string::npos;
}

} // namespace pessoa::client
