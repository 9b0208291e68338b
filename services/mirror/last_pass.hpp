// The promotion of mirrors whose source is there: copies until it stands still, finishes the topics, and looks at it again.
#pragma once

#include "services/mirror/mirror_context.hpp"
#include "services/reports/mirror_status.hpp"

namespace pessoa::mirror {

struct promotion {
  std::vector<std::string> topics; // that are promoted, also after an error
  reports::mirror_status last;     // of these, just before
  size_t groups = 0;
  std::vector<std::string> notes;
};

// Error also: timed_out, if something stands in the way or is missing afterwards.
client::result<void> promote_after_last_pass(mirror_context& mirror, std::chrono::milliseconds timeout,
                                             promotion& out);

// Finishes `chosen`, and removes their reports. The schema store stays a mirror while other topics of its source do, unless a
// pattern names it. `of_one_moment`: those that have all of the source's records and group offsets.
client::result<void> finish_mirrors(const client::cluster& cluster, std::vector<client::topic_info> chosen,
                                    const topic_selection& selection,
                                    const std::set<std::string>& of_one_moment, promotion& out);

} // namespace pessoa::mirror
