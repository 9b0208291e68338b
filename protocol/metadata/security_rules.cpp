#include "protocol/metadata/security_rules.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::protocol {

result<void> check_access_change(const access_changed& change, const metadata_image& image) {
  for (const auto& [id, node] : image.nodes())
    if (change.mode == security_mode::enforcing && node.registration.security == security_mode::none)
      return {ec::denied, joined("node ", id, " has no secret: restart it with --secret-file, or remove it")};
  return image.access()->check(change);
}

result<void> check_node_security(const node_registered& coming, const metadata_image& image) {
  if (coming.security != security_mode::none || image.access()->mode != security_mode::enforcing) return {};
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
