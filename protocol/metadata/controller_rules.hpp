// The controller's decisions: a request and the present image in, the records to commit out, or the error to
// answer.
//
// Promises: every list of records applies to the image it was decided on, whole and in order, and no record
// changes anything before it is committed. One decision at a time: the next one must see the result of this
// one. An empty list means that nothing has to change. The rules are in topic_rules, node_rules,
// in_sync_rules and placement.
#pragma once

#include "protocol/metadata/candidates.hpp"
#include "protocol/metadata/due_partitions.hpp"
#include "protocol/metadata/in_sync_rules.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/metadata/node_rules.hpp"
#include "protocol/metadata/topic_rules.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/seams/random.hpp"

#include <set>

namespace pessoa::protocol {

struct decision {
  metadata_records records;   // one proposal
  controller_outcome outcome; // for when they are committed; the caller fills in `index`
  error refused; // ec::none: done. A refusal may carry records too: they are committed before it is answered
};

// The leading controller's knowledge beyond the image.
struct controller_view {
  const candidates* said = nullptr;
  quorum_state quorum;
  timestamp wall{0};
  std::vector<node_id> avoided = {}; // they succeed a leader only where no other can, in this order
  bool is_starting = false;          // its own node has not registered since it started
};

// Anything that is asked of the controller. A request that only validates gets its records all the same. `linked`: the nodes that
// the controller hears, itself included, if it knows.
decision decide(const controller_request& request, const metadata_image& image, random_source& random,
                const std::set<node_id>* linked = nullptr, const controller_view& view = {});

// Periodic work, in portions, so that requests do not wait for long: elections that had no candidate before, nodes
// with a full disk out of in-sync sets, leadership away from drained nodes and back to the preferred replica once it is in sync, and
// moves (move_planner.hpp). `linked`: the nodes that the controller hears, itself included. `said`: by replicas whose
// partition has no leader. `lost`: nodes that were down for so long that others take their place. `flapping`: nodes that get no
// leaderships back yet. `avoided`: likewise, and they succeed a leader only where no other can, in the order given. Looks at the
// partitions that are `due`, or else at all.
metadata_records look_after(const metadata_image& image, const std::set<node_id>& linked,
                            random_source& random, const candidates& said = {},
                            const std::set<node_id>& lost = {}, const std::set<node_id>& flapping = {},
                            const std::vector<node_id>& avoided = {}, due_partitions* due = nullptr);

// In words, the first work that a look at all partitions finds and that is not due. For tests and simulations.
[[nodiscard]] std::optional<std::string> find_overlooked_work(const metadata_image& image,
                                                              const due_partitions& due);

} // namespace pessoa::protocol
