// Shows the changes of a view that is kept in memory. It writes nothing, and stores nothing.
#pragma once

#include "services/view/view_driver.hpp"

namespace pessoa::view {

// `check` is called several times a second, and after each step. It returns only with an error: that of `check`, or one
// that no wait can cure.
client::error follow_view(view_driver& driver, const sql::view::publisher& publish,
                          const std::function<result<void>()>& check);

} // namespace pessoa::view
