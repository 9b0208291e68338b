// The request of an empty directory to one address, and its answer.
#pragma once

#include "node/peer/frame_stream.hpp"
#include "node/peer/peer_links.hpp"

namespace pessoa::node {

struct join_request {
  std::vector<host_port> addresses; // of peer listeners, of which any may answer
  uint64_t process = 0;             // as in peer_self: a node that was given its own address finds out
  duration patience = std::chrono::seconds{30}; // while no node answers or the cluster has no controller
  peer_limits limits;
};

// Only a hello with `forming` gets the second.
using join_answer = std::variant<cluster_entry, wire::link_empty, error>;

// `hello` lacks nothing but versions and process. Never rejects. `request` and `traffic` must outlive the promise.
kj::Promise<join_answer> ask_to_join(io_loop& loop, const host_port& address, const join_request& request,
                                     wire::link_hello hello, peer_traffic& traffic);

// Whether a later attempt may succeed: no node answers yet, or there is no controller.
[[nodiscard]] bool may_pass(const error& refusal);

// The random pause between two rounds over all addresses.
kj::Promise<void> pause_between_rounds(io_loop& loop, random_source& random);

[[nodiscard]] std::vector<std::string> address_texts(const std::vector<host_port>& addresses);

// Runs `State::run()` on the loop as long as the handle is kept, and gives its result to `done`.
template <class State, class Make>
std::shared_ptr<void> run_attempt(io_loop& loop, Make make, std::function<void(result<cluster_entry>)> done) {
  struct attempt { // on the loop
    kj::Own<State> state;
    kj::Promise<void> running = nullptr;
  };
  auto made = std::make_shared<attempt>();
  loop.post([made, make = std::move(make), done = std::move(done)] {
    made->state = make();
    made->running = made->state->run()
                        .then([done](result<cluster_entry> outcome) { done(std::move(outcome)); })
                        .eagerlyEvaluate(nullptr);
  });
  return {nullptr, [made, &loop](void*) mutable {
            loop.post([ended = std::move(made)] {
              ended->running = nullptr;
              ended->state = nullptr;
            });
          }};
}

} // namespace pessoa::node
