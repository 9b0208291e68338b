// Finds out whether the source hides groups, topics or schemas from the mirror's user. It leaves them out of its lists without
// an error, but refuses a question that names one, whether or not that exists.
#pragma once

#include "services/mirror/topic_rules.hpp"

namespace pessoa::mirror {

// The resources that the user may not describe, in words. Empty: the source's lists are complete.
client::result<std::vector<std::string>> find_hidden_names(source_cluster& source,
                                                           const topic_selection& selection);

} // namespace pessoa::mirror
