// The link to one other node: two connections of ours, two of its.
//
// The link is whole when all four stand and the same process is behind them. Only then is the node reported
// as up, and are messages passed in either direction; earlier ones wait here, within their window. When one
// connection of a whole link breaks, all are closed, so that both sides agree on what was lost.
//
// It lives on the loop of the links, and alone decides about the generation, also where its data connections run on
// other loops.
#pragma once

#include "node/peer/incoming_lane.hpp"
#include "node/peer/outgoing_lane.hpp"
#include "node/peer/peer_links.hpp"
#include "node/peer/remote_outgoing_lane.hpp"

namespace pessoa::node {

// Shared by all links of a node. On the loop.
struct link_context {
  io_loop& loop;
  const clock& time;
  const peer_self& self;
  const peer_limits& limits;
  peer_traffic& traffic;
  random_source& random;
  log_sink& log;
  const peer_links_hooks& hooks;
  std::function<wire::peer_addresses()> known;
  std::function<void(const wire::peer_addresses&)> learn;
  std::function<void(std::unique_ptr<outgoing_connection>)> bury; // destroys it later: it may be calling
  std::function<void()> renewed, dropped;                         // counters
};

// The loops of a link's data connections.
struct data_placement {
  std::shared_ptr<link_shared> shared;
  io_loop *incoming = nullptr, *outgoing = nullptr; // null: the loop of the links
};

class node_link final : public incoming_owner {
public:
  // `context` must outlive it.
  node_link(const link_context& context, node_id id, data_placement placement);
  ~node_link() noexcept override;

  // Sets the node's address. Its own word and the metadata take precedence over what other nodes say.
  void set_address(const std::string& address);
  void hint_address(const std::string& address);

  // Why a connection of this process cannot be accepted now; ec::none: arrived() may follow.
  [[nodiscard]] error judge_life(const wire::link_hello& hello) const;
  void arrived(incoming_lane& lane, const wire::link_hello& hello, wire::link_welcome welcome);

  void send(const peer::message& what); // dropped while the link is not whole; not for data loops
  void flush();                         // writes what was sent
  void beat(instant now);               // every heartbeat
  void leave();                         // makes no more connections

  [[nodiscard]] bool is_up() const { return liveness_.is_up(); }
  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] const std::string& best_address() const {
    return whole_ && dials_source_ ? source_ : address_;
  }

  void heard() override { liveness_.heard(); }
  void took(incoming_lane& from, peer::message what, std::shared_ptr<void> charge) override;
  void ended(incoming_lane& which, const error& why) override;
  void closed(incoming_lane& which) override;

private:
  static constexpr size_t lanes = 2, control = static_cast<size_t>(peer::lane::control),
                          data = static_cast<size_t>(peer::lane::data);
  struct held_word {
    peer::message what;
    std::shared_ptr<void> charge;
  };

  void dial();
  void dial_lane(const host_port& address, const wire::link_hello& hello);
  void dial_later();
  void out_ready(const wire::link_welcome& welcome);
  void out_ended(outgoing_lane::ending how, const error& why);
  void drop_out();
  void drop_in(const error& why);
  void complete();
  void renew(const std::string& why);
  void node_ended(const std::string& why);
  void hand_on(held_word word);
  void not_sent(const send_failure& failure);
  void collect_heard();
  [[nodiscard]] remote_incoming_lane* remote_in() const;
  [[nodiscard]] actors::peer_identity identity() const;
  void tell(const protocol::liveness_change& change);
  void warn_once(const std::string& line);
  [[nodiscard]] std::string name() const;

  const link_context& context_;
  const node_id id_;
  const data_placement placement_;
  std::string address_, hint_;
  // Where it has called from. It is dialled in turn with its host name, for which DNS may still have an earlier answer.
  std::string source_;
  bool dials_source_ = false;
  protocol::node_liveness liveness_;
  instant beat_at_;
  uint64_t heartbeats_ = 0;

  uint64_t generation_ = 0; // of our connections; the link's, once it is whole
  bool whole_ = false;
  instant whole_since_;
  std::string why_renewed_, warned_;
  std::array<std::unique_ptr<outgoing_connection>, lanes> out_;
  std::array<outgoing_lane*, lanes> local_out_{}; // those of them on this loop
  remote_outgoing_lane* remote_out_ = nullptr;    // the other one
  std::array<incoming_lane*, lanes> in_{};
  wire::link_hello caller_; // behind in_
  std::deque<held_word> held_;

  uint32_t attempts_ = 0; // since a link last held
  bool waiting_ = false;  // to dial
  bool leaving_ = false;  // never again
  kj::Promise<void> redialing_ = nullptr;
};

} // namespace pessoa::node
