#include "protocol/hosting/disk_forecast.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace pessoa::protocol {

namespace {

constexpr duration history_max = std::chrono::days{8}; // each quarter then has a working day
constexpr size_t quarters = 4;

double in_seconds(duration span) { return std::chrono::duration<double>(span).count(); }

// How far growth is continued. Growth that has lasted for a day is less likely to be a single load.
double reach_of(duration span) { return in_seconds(span) * (span < std::chrono::days{1} ? 3 : 15); }

// The bytes that a topic can still gain at this rate before its retention, which removes whole segments, keeps pace.
double growth_max(const topic_usage& topic, double rate) {
  const auto& settings = topic.settings;
  auto peak = std::numeric_limits<double>::infinity();
  if (topic.is_evicted) return 0;
  if (!settings.removes()) return peak;
  const auto replicas = static_cast<double>(topic.replicas);
  const auto open_segments = std::min(replicas * static_cast<double>(settings.segment_bytes),
                                      rate * static_cast<double>(settings.segment_ms) / 1000);
  if (settings.retention_ms >= 0) peak = rate * static_cast<double>(settings.retention_ms) / 1000;
  if (settings.retention_bytes >= 0)
    peak = std::min(peak, replicas * static_cast<double>(settings.retention_bytes));
  return std::max(peak + open_segments - static_cast<double>(topic.bytes), 0.0);
}

struct grower {
  double rate = 0, growth_max = 0;
};

std::optional<double> seconds_to_fill(std::vector<grower> growers, double room) {
  std::ranges::sort(growers, {}, [](const grower& each) { return each.growth_max / each.rate; });
  double rate = 0;
  for (const auto& each : growers)
    rate += each.rate;
  for (const auto& each : growers) {
    if (rate > 0 && room / rate <= each.growth_max / each.rate) return room / rate;
    room -= each.growth_max;
    rate -= each.rate;
  }
  return std::nullopt;
}

} // namespace

uint64_t room_on(const disk_space& space) {
  return space.refusing ? 0 : space.free_bytes - std::min(space.free_bytes, space.reserve_bytes);
}

int64_t disk_forecast::sample::grown_in(const topic_id& topic) const {
  const auto found =
      std::ranges::lower_bound(grown_by_topic, topic, {}, &std::pair<topic_id, int64_t>::first);
  return found != grown_by_topic.end() && found->first == topic ? found->second : 0;
}

void disk_forecast::note(const disk_usage& usage, instant now) {
  if (!samples_.empty() && now == samples_.back().at) return;
  const bool is_first = samples_.empty();
  if (!is_first) PESSOA_ASSERT(now > samples_.back().at);
  sample next{now, is_first ? 0 : samples_.back().grown};
  auto before = std::exchange(sizes_, {});
  for (const auto& [id, topic] : usage) {
    sizes_.emplace_hint(sizes_.end(), id, topic.bytes);
    const auto known = before.extract(id);
    if (is_first) continue;
    const auto gained =
        topic.is_arriving ? 0 : static_cast<int64_t>(topic.bytes - (known ? known.mapped() : 0));
    next.grown += gained;
    if (const auto grown = samples_.back().grown_in(id) + gained; grown != 0)
      next.grown_by_topic.emplace_back(id, grown);
  }
  for (const auto& [id, bytes] : before)
    next.grown -= static_cast<int64_t>(bytes);
  samples_.push_back(std::move(next));
  thin_out();
}

// No gap is longer than a sixth of its age, so about a hundred samples remain.
void disk_forecast::thin_out() {
  const auto now = samples_.back().at;
  while (samples_.size() > 1 && now - samples_[1].at >= history_max)
    samples_.erase(samples_.begin());
  for (size_t i = 1; i + 1 < samples_.size(); ++i)
    if (samples_[i + 1].at - samples_[i - 1].at <= (now - samples_[i + 1].at) / 6)
      samples_.erase(samples_.begin() + static_cast<ptrdiff_t>(i));
}

// A burst touches at most two quarters, so the third highest rate is free of it.
double disk_forecast::steady_rate(size_t first) const {
  const auto rate_between = [](const sample& from, const sample& to) {
    return static_cast<double>(to.grown - from.grown) / in_seconds(to.at - from.at);
  };
  const auto span = samples_.back().at - samples_[first].at;
  std::array<double, quarters> rates{};
  auto from = first;
  for (size_t i = 0; i < quarters; ++i) {
    const auto end = samples_[first].at + span * static_cast<int64_t>(i + 1) / static_cast<int64_t>(quarters);
    const auto at_end = std::ranges::lower_bound(samples_, end, {}, &sample::at) - samples_.begin();
    const auto to = std::clamp(static_cast<size_t>(at_end), from + 1, samples_.size() - (quarters - i));
    rates.at(i) = rate_between(samples_[from], samples_[to]);
    from = to;
  }
  std::ranges::sort(rates);
  return std::min(rates[1], rate_between(samples_[first], samples_.back()));
}

std::optional<disk_outlook> disk_forecast::continue_from(size_t first, const disk_usage& usage,
                                                         double room) const {
  const auto rate = steady_rate(first);
  const auto reach = reach_of(samples_.back().at - samples_[first].at);
  if (rate * reach < room) return std::nullopt;
  disk_outlook out;
  double gained_by_all = 0;
  for (const auto& [id, topic] : usage)
    if (const auto gained = samples_.back().grown_in(id) - samples_[first].grown_in(id); gained > 0)
      gained_by_all += out.growth[id] = static_cast<double>(gained);
  std::vector<grower> growers;
  for (auto& [id, share] : out.growth) {
    share *= rate / gained_by_all;
    growers.push_back({share, growth_max(usage.at(id), share)});
  }
  const auto seconds = seconds_to_fill(std::move(growers), room);
  if (!seconds || *seconds > reach) return std::nullopt;
  out.full_in = std::chrono::duration_cast<duration>(std::chrono::duration<double>{*seconds});
  return out;
}

std::optional<disk_outlook> disk_forecast::predict(const disk_usage& usage, const disk_space& space) const {
  std::optional<disk_outlook> soonest;
  const auto room = room_on(space);
  if (room == 0 || samples_.size() <= quarters) return soonest;
  duration tried{0};
  for (auto first = samples_.size() - quarters; first-- > 0;) {
    const auto span = samples_.back().at - samples_[first].at;
    if (first > 0 && span < 2 * tried) continue;
    tried = span;
    auto found = continue_from(first, usage, static_cast<double>(room));
    if (found && (!soonest || found->full_in < soonest->full_in)) soonest = std::move(found);
  }
  return soonest;
}

} // namespace pessoa::protocol
