// Whether the chart can take over a cluster of the plain manifests.
#pragma once

#include "tools/kubernetes/steps.hpp"

namespace pessoa::kubernetes {

// Changes nothing. Error: invalid_argument, if the new pods would lose a setting, their resources or placement, another
// part, or their Service or disruption budget.
client::result<void> check_adoption(release& of, const program::json& stateful_set,
                                    const wanted_shape& wanted);

} // namespace pessoa::kubernetes
