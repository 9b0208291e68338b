// Whether the topics of an application were restored together, so that its state fits its offsets.
#pragma once

#include "pessoa/cluster.hpp"

#include <algorithm>
#include <optional>

namespace pessoa::streams {

// How many restores lie between the topic with this id and the present one; nullopt if it is no origin.
inline std::optional<size_t> restores_since(const client::topic_info& topic, const std::string& former_id) {
  const auto found = std::ranges::find(topic.origins, former_id, &client::topic_origin::id);
  if (found == topic.origins.end()) return std::nullopt;
  return static_cast<size_t>(found - topic.origins.begin()) + 1;
}

// Whether the last so many restores of both topics were from the same cuts.
inline bool were_restored_together(const client::topic_info& a, const client::topic_info& b,
                                   size_t restores) {
  if (a.origins.size() < restores || b.origins.size() < restores) return false;
  for (size_t i = 0; i < restores; ++i)
    if (a.origins[i].cut != b.origins[i].cut) return false;
  return true;
}

} // namespace pessoa::streams
