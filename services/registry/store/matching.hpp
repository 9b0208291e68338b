// Finds a subject's version by the form that a client's tools have given its schema.
#pragma once

#include "services/registry/store/rules.hpp"

namespace pessoa::registry {

// The newest version that differs only as far as `allowed` says.
std::optional<subject_version> newest_alike(const store_view& store, const std::string& subject,
                                            const candidate& wanted, leeway allowed, bool with_deleted);

// "; the nearest is version 2, where ...", or nothing if no version can be parsed.
std::string describe_nearest(const store_view& store, const std::string& subject, const candidate& wanted);

} // namespace pessoa::registry
