#include "tools/cli/access/checked_change.hpp"

#include "services/reports/access_doubts.hpp"

namespace pessoa::cli {

client::result<void> change_and_warn(program::console& term, const client::access_control& control,
                                     const access_changed& change) {
  PESSOA_CHECK(control.change(change));
  for (const auto& doubt : reports::doubts_about(control, change))
    term.warn(doubt);
  return {};
}

} // namespace pessoa::cli
