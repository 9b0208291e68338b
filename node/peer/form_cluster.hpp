// An empty directory that was started with --new: it joins the cluster if there is one, and founds it otherwise.
// protocol/forming/founding.hpp decides; this asks the addresses, and answers callers at the peer socket meanwhile.
#pragma once

#include "node/peer/join_request.hpp"

namespace pessoa::node {

struct forming_request {
  join_request join; // without addresses for --new alone; its patience has no end
  std::shared_ptr<listening_socket> socket;
  duration listen_first{}; // for members of an existing cluster
  const clock* time = nullptr;
  log_sink* log = nullptr;
};

// As join_cluster(). The founder gets a new cluster id, node 1 and no peers. Tasks that `done` posts to the loop find the
// socket free. Errors: cluster_exists (only without addresses), invalid_argument (the list names only this node), and the
// first refusal if all other addresses refuse for good.
[[nodiscard]] std::shared_ptr<void> form_cluster(io_loop& loop, random_source& random,
                                                 forming_request request,
                                                 std::function<void(result<cluster_entry>)> done);

} // namespace pessoa::node
