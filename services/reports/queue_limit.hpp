// Jobs that wait for a retry count towards a partition's limit of unfinished records, and can so hold up the later ones.
#pragma once

#include "pessoa/queue_admin.hpp"

namespace pessoa::reports {

struct reached_limit {
  int64_t waiting = 0; // offsets that the queue cannot read
  std::string problem; // follows the queue's name
  std::string remedy;
};

// nullopt: no partition is held up by its delayed jobs.
std::optional<reached_limit> find_reached_limit(const client::queue_description& queue);

} // namespace pessoa::reports
