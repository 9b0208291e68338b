// Whether the chart can take over a cluster of the plain manifests.
#pragma once

#include "tools/kubernetes/steps.hpp"

namespace pessoa::kubernetes {

// Changes nothing. Error: invalid_argument, if the new pods would lose a setting, or their Service or disruption budget.
client::result<void> check_adoption(release& of, const program::json& stateful_set,
                                    const wanted_shape& wanted);

} // namespace pessoa::kubernetes
