// The beginning and the end of a topic's restore. Both may be repeated: then they decide nothing. docs/internals/protocols/backup.md.
#pragma once

#include "protocol/metadata/topic_rules.hpp"

namespace pessoa::protocol {

// Creates the topic with its mark, and with fewer replicas than wanted while the cluster has fewer nodes.
// One from a bucket keeps its id, and needs a cluster that has an archive and no other topics.
// Errors: topic_exists (it has another source, or none), denied (an internal topic), unsupported_version, invalid_argument
// (an origin), those of create_topic().
result<metadata_records> begin_restore(const create_topic_request& request, const metadata_image& image,
                                       random_source& random);

// Errors: unknown_topic, topic_exists, denied (it is from a bucket).
result<metadata_records> finish_restore(const alter_topic_request& request, const metadata_image& image);

// Ends the restore of all topics from a bucket at once. Errors: topic_exists (the cluster has another topic), unknown_topic (one
// is missing), unsupported_version.
result<metadata_records> adopt_archive(const adopt_archive_request& request, const metadata_image& image,
                                       timestamp now);

} // namespace pessoa::protocol
