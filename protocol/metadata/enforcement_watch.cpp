#include "protocol/metadata/enforcement_watch.hpp"

#include "schema/base/assert.hpp"
#include "schema/feature_level.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// A node may have tolerated a caller since its report.
constexpr duration report_lifetime = 3 * enforcement_watch::look_interval;
// A process that was suspended for longer has not watched meanwhile.
constexpr duration look_gap_max = std::chrono::seconds{5};

std::set<node_id> witnesses_of(const metadata_image& image) {
  std::set<node_id> out;
  for (const auto& [id, node] : image.nodes())
    if (!node.marks.lost) out.insert(id);
  return out;
}

} // namespace

bool awaits_enforcement(const metadata_image& image) {
  const auto has_secret = [](const auto& entry) {
    return entry.second.registration.security != security_mode::none;
  };
  return image.access()->mode == security_mode::permissive && !image.access()->relaxed
         && image.feature_level() >= level_with_safe_defaults
         && std::ranges::all_of(image.nodes(), has_secret);
}

void enforcement_watch::look(const metadata_image& image, duration quiet_for, instant now) {
  if (!awaits_enforcement(image)) return looked_at_.reset();
  auto witnesses = witnesses_of(image);
  const bool goes_on = looked_at_ && std::ranges::includes(witnesses, witnesses_);
  const auto gap = std::min(now - looked_at_.value_or(now), look_gap_max);
  watched_ = goes_on ? std::min(watched_ + gap, quiet_for) : duration{0};
  awaited_ = looked_at_ ? awaited_ + gap : duration{0};
  witnesses_ = std::move(witnesses);
  looked_at_ = now;
}

std::optional<duration> enforcement_watch::time_left() const {
  if (!looked_at_) return std::nullopt;
  return std::clamp(wait_ - watched_, duration{0}, time_to_limit());
}

duration enforcement_watch::time_to_limit() const {
  return std::max(wait_ + extension_max - awaited_, duration{0});
}

metadata_records enforcement_watch::decide(const metadata_image& image, node_id self, instant now) const {
  if (time_left() != duration{0}) return {};
  PESSOA_ASSERT(awaits_enforcement(image));
  const auto is_quiet = [&](node_id node) {
    const auto found = reports_.find(node);
    return node == self || time_to_limit() == duration{0}
           || (found != reports_.end() && found->second.process == image.find_node(node)->registration.process
               && now - found->second.heard_at <= report_lifetime);
  };
  if (!std::ranges::all_of(witnesses_, is_quiet)) return {};
  return {access_changed{.users = {}, .mode = security_mode::enforcing}};
}

} // namespace pessoa::protocol
