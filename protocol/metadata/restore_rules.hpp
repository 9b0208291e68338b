// The beginning and the end of a topic's restore. Both may be repeated: then they decide nothing. docs/internals/protocols/backup.md.
#pragma once

#include "protocol/metadata/topic_rules.hpp"

namespace pessoa::protocol {

// Creates the topic with its mark, and with fewer replicas than wanted while the cluster has fewer nodes.
// Errors: topic_exists (it has another source, or none), denied (an internal topic), unsupported_version, invalid_argument
// (an origin), those of create_topic().
result<metadata_records> begin_restore(const create_topic_request& request, const metadata_image& image,
                                       random_source& random);

// Errors: unknown_topic, topic_exists.
result<metadata_records> finish_restore(const alter_topic_request& request, const metadata_image& image);

} // namespace pessoa::protocol
