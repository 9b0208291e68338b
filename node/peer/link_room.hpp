// The part of peer_links on its loop: the links to all other nodes, the handshakes, and the heartbeat.
#pragma once

#include "node/peer/address_search.hpp"
#include "node/peer/node_link.hpp"

#include <set>

namespace pessoa::node {

// Makes an incoming_lane of each connection, whose handshake goes to `shared->door`.
std::shared_ptr<stream_protocol> make_peer_protocol(std::shared_ptr<link_shared> shared);

class link_room final : public doorkeeper {
public:
  // Runs `task` on the loop as long as the room is there. Any thread.
  using post_function = std::function<void(std::function<void(link_room&)>)>;

  // `setup` must outlive it; `post` may be called after its end.
  link_room(const peer_links_setup& setup, std::shared_ptr<link_shared> shared, peer_links_hooks hooks,
            post_function post);
  ~link_room() noexcept override;

  void listen(std::shared_ptr<listening_socket> socket);
  void set_address(node_id node, const std::string& address); // as metadata says
  void send(node_id to, const peer::message& what);
  void flush(); // call it after the last send()
  // Refuses new connections and tells all nodes; calls `done` when all connections are closed.
  void stop(std::function<void()> done);

  void greet(incoming_lane& who, const wire::link_hello& hello) override;
  void gone(incoming_lane& who) override { joining_.erase(who.id()); }
  void turned_away(const std::string& peer, const error& why) override;

private:
  node_link& link_to(node_id node);
  io_loop* next_data_loop();
  void join(incoming_lane& who);
  void answer_join(uint64_t who, const result<node_id>& id);
  void refuse(incoming_lane& who, const error& why);
  [[nodiscard]] wire::peer_addresses known() const;
  void learn(const wire::peer_addresses& told);
  kj::Promise<void> beat();
  void search_missing(size_t up);

  const peer_links_setup& setup_;
  const std::shared_ptr<link_shared> shared_;
  const peer_links_hooks hooks_;
  const post_function post_;
  link_context context_;
  address_search search_;
  std::vector<std::unique_ptr<outgoing_connection>> buried_;
  size_t placed_ = 0; // data connections that were given a loop

  std::map<node_id, std::unique_ptr<node_link>> links_;
  std::map<node_id, std::string> registered_;  // what metadata said last
  std::set<node_id> removed_;                  // gone for good
  std::map<uint64_t, incoming_lane*> joining_; // directories that wait for an id
  struct refusal {
    kj::TimePoint told;
    uint64_t silent = 0;
  };
  std::map<std::string, refusal> refusals_; // by log line, so that repeated refusals are logged once

  std::unique_ptr<stream_listener> listener_;
  kj::Promise<void> beating_ = nullptr;
};

} // namespace pessoa::node
