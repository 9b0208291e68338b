#include "protocol/metadata/security_rules.hpp"

#include "protocol/metadata/enforcement_watch.hpp"
#include "protocol/metadata/feature_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

#include <algorithm>

namespace pessoa::protocol {

result<void> check_access_change(const access_changed& change, const metadata_image& image) {
  for (const auto& [id, node] : image.nodes())
    if (change.mode == security_mode::enforcing && node.registration.security == security_mode::none)
      return {ec::denied, joined("node ", id, " has no secret: restart it with --secret-file, or remove it")};
  // Older nodes would forget the choice.
  if (change.mode == security_mode::permissive)
    PESSOA_CHECK(check_level(level_with_safe_defaults, "security can be relaxed", image));
  return image.access()->check(change);
}

access_changed access_record(access_changed change, const metadata_image& image) {
  const bool can_mark = image.feature_level() >= level_with_safe_defaults;
  for (auto& user : change.users)
    user.created = can_mark && !image.access()->users.contains(user.name) ? image.last().value() + 1 : 0;
  change.relaxed = change.mode == security_mode::permissive;
  return change;
}

result<void> check_node_security(const node_registered& coming, const metadata_image& image) {
  if (coming.security != security_mode::none) return {};
  // A stranger's node would keep the cluster permissive for good.
  if (awaits_enforcement(image) && image.find_node(coming.node) == nullptr)
    return {ec::denied,
            "this cluster is being secured, so a new node needs its secret: start it with --secret-file"};
  if (image.access()->mode != security_mode::enforcing) return {};
  return {ec::denied,
          joined("node ", coming.node, " belongs to a secured cluster: start it with --secret-file")};
}

security_mode first_security_mode(const node_registered& coming, const metadata_image& image) {
  if (coming.security == security_mode::none || image.access()->mode != security_mode::none)
    return security_mode::none;
  const bool was_open = std::ranges::any_of(image.nodes(), [](const auto& known) {
    return known.second.registration.security != security_mode::enforcing;
  });
  return was_open ? security_mode::permissive : coming.security;
}

} // namespace pessoa::protocol
