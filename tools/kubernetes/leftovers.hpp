// Helm compares an upgrade with the last one that has succeeded, so it leaves what a failed one has added. The ConfigMap
// NAME-state therefore has the rendered objects of the present revision, and those of the revisions since the last cleaning.
#pragma once

#include "tools/kubernetes/release.hpp"

namespace pessoa::kubernetes {

// Before Helm replaces the rendered objects in `state`.
client::result<void> remember_objects(release& of, const program::json& state);
// Deletes the objects, and removes the fields, that only earlier revisions have.
client::result<void> remove_leftovers(release& of);
// Whether a rollout has begun since the release was installed.
bool has_rolled_out(const program::json& state);

} // namespace pessoa::kubernetes
