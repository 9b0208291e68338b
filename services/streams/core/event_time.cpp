#include "services/streams/core/event_time.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr int32_t upstream_tasks_max = 100'000;
constexpr int64_t mark_ms_max = never / 4;

std::string mark_key(size_t task) {
  std::string key{"m"};
  append_sortable(key, static_cast<int64_t>(task));
  return key;
}

} // namespace

progress combine(const time_origins& origins) {
  progress all;
  for (const auto* from : origins) {
    const auto one = from->current();
    all = {std::max(all.time, one.time), std::min(all.cap, one.cap), all.idle && one.idle,
           std::min(all.quiet_ms, one.quiet_ms)};
  }
  all.time = std::min(all.time, all.cap);
  return all;
}

std::string mark::encode() const {
  return std::to_string(task) + ' ' + std::to_string(tasks) + ' ' + std::to_string(time)
         + (idle ? " idle" : " active");
}

std::optional<mark> mark::decode(std::string_view bytes) {
  mark out;
  std::string state;
  std::istringstream words{std::string{bytes}};
  words.imbue(std::locale::classic());
  words >> out.task >> out.tasks >> out.time >> state;
  out.idle = state == "idle";
  const bool in_range = out.task >= 0 && out.task < out.tasks && out.tasks <= upstream_tasks_max
                        && (out.time == no_time || (out.time > -mark_ms_max && out.time < mark_ms_max));
  if (!in_range || out.encode() != bytes) return std::nullopt;
  return out;
}

upstream_marks::upstream_marks(store& state) : state_(state) {
  while (const auto stored = state_.find(mark_key(tasks_.size())))
    tasks_.push_back({stored->time, stored->extra != 0});
  summarise();
}

bool upstream_marks::apply(const mark& next) {
  while (tasks_.size() < static_cast<size_t>(next.tasks)) {
    tasks_.emplace_back();
    save(tasks_.size() - 1);
  }
  auto& from = tasks_[static_cast<size_t>(next.task)];
  const bool risen = next.time > from.time;
  from = {std::max(from.time, next.time), next.idle};
  save(static_cast<size_t>(next.task));
  summarise();
  return risen;
}

void upstream_marks::save(size_t task) {
  const auto stored = state_.put(mark_key(task));
  stored->time = tasks_[task].time;
  stored->extra = tasks_[task].idle ? 1 : 0;
}

void upstream_marks::summarise() {
  int64_t least = never, greatest = no_time;
  for (const auto& task : tasks_) {
    if (!task.idle) least = std::min(least, task.time);
    greatest = std::max(greatest, task.time);
  }
  least_time_ = tasks_.empty() ? no_time : std::ranges::min(tasks_, {}, &upstream::time).time;
  idle_ = !tasks_.empty() && least == never;
  time_ = least == never ? greatest : least;
}

} // namespace pessoa::streams
