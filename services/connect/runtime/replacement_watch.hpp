// Tells the workers of a view that another statement has taken the place of theirs. The one that was registered last holds.
#pragma once

#include "services/connect/runtime/context.hpp"

namespace pessoa::connect {

// Ends only then, or with an error if the state topic is deleted. `before`: the state as it was before this worker registered.
routine<void> await_replacement(context& shared, stored_state before);

} // namespace pessoa::connect
