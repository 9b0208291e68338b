#include "services/streams/worker/end_probe.hpp"

#include "client/rpc/place_questions.hpp"

namespace pessoa::streams {

std::optional<instant> end_probe::confirm(int64_t position) {
  const auto now = cluster_.now();
  if (question_ && question_->poll()) {
    // The fetches report a leader that cannot be asked.
    if (const auto found = question_->take()) {
      high_watermark_ = found->front().offset;
      answered_as_of_ = *asked_at_;
    }
    question_.reset();
  }
  if (!question_ && (!asked_at_ || now - *asked_at_ >= interval_)) {
    asked_at_ = now;
    question_ = cluster_.call<std::vector<client::place_found>>([at = at_](client::engine& core) {
      return client::find_places(core, {{at, client::at_end{}}});
    });
  }
  const bool is_at_end = high_watermark_ && *high_watermark_ <= position;
  if (std::exchange(position_, position) != position || is_at_end) moved_at_ = now;
  return is_at_end ? std::optional{answered_as_of_} : std::nullopt;
}

} // namespace pessoa::streams
