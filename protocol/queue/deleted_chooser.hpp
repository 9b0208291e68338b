// A deleted user leaves its rules behind, but its password no longer logs in. So no right helps the dead letters that it has chosen.
#pragma once

#include "protocol/queue/letter_rights.hpp"

namespace pessoa::protocol {

[[nodiscard]] inline bool is_deleted(const access_state& access, const letter_chooser& chooser) {
  return chooser.has_password && access.account_of(chooser.principal) == nullptr;
}

// For letter_remedy(): the login that can be given a right, if there is one.
[[nodiscard]] inline letter_chooser unless_deleted(const access_state& access,
                                                   const letter_chooser& chooser) {
  return is_deleted(access, chooser) ? letter_chooser{} : chooser;
}

} // namespace pessoa::protocol
