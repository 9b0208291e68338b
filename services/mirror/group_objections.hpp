// Why a promotion must not go on with the groups as its last pass has found them. Pure.
#pragma once

#include "services/mirror/group_copier.hpp"
#include "services/mirror/topic_copier.hpp"

namespace pessoa::mirror {

struct group_objection {
  std::string reason, remedy;
  bool may_pass = false; // by itself, so it is worth waiting for
};

// `is_kept`: --keep-group names it.
[[nodiscard]] std::optional<group_objection>
objection_to(const group_outcome& group, const std::vector<expired_offsets>& expired, bool is_kept);

} // namespace pessoa::mirror
