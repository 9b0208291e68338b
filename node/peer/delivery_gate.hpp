// Passes on the messages that a connection receives on a data loop, for one generation of its link.
//
// The link owns the generation. It opens the gate after it has reported one, and closes it before it reports
// anything else.
#pragma once

#include "actors/peers.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace pessoa::node {

using word_function = std::function<void(std::shared_ptr<actors::peer_word>)>;

// The word keeps the charge.
std::shared_ptr<actors::peer_word> make_word(const actors::peer_identity& from, peer::message what,
                                             std::shared_ptr<void> charge);

class delivery_gate {
public:
  // `deliver` must live until close() has returned.
  explicit delivery_gate(const word_function& deliver) : deliver_(&deliver) {}

  // -- on the link's loop ---
  void open(const actors::peer_identity& from);
  // For good. Waits for a message that is being delivered.
  void close();

  // -- on the data loop ---
  // Before open() the message is held, and after close() it is dropped.
  void pass(peer::message what, std::shared_ptr<void> charge);
  void pass_held();

private:
  struct held_message {
    peer::message what;
    std::shared_ptr<void> charge;
  };

  std::mutex mutex_;
  const word_function* deliver_;              // under it; null: closed
  std::optional<actors::peer_identity> from_; // likewise
  std::vector<held_message> held_;            // on the data loop; the window bounds it
};

} // namespace pessoa::node
