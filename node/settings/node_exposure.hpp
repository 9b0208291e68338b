// The addresses of a node that fall under the rule for listeners: all but that for health and metrics.
#pragma once

#include "node/settings/settings.hpp"
#include "schema/exposure.hpp"

namespace pessoa::node {

[[nodiscard]] exposure exposure_of(const node_settings& settings);

} // namespace pessoa::node
