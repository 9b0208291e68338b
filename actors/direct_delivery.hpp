// Delivers a message to an idle actor on the sender's own thread.
//
// A partition handles a message in less time than it takes to wake a worker. So the threads on a record's
// path (network, commit, peer) run the receiver themselves. The message still passes the mailbox: an actor
// runs on one thread at a time, and a busy one gets the message in the usual order.
#pragma once

#include <caf/abstract_actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/check_typed_input.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/response_type.hpp>

#include <atomic>
#include <functional>
#include <shared_mutex>

namespace pessoa::actors {

class direct_delivery {
public:
  // Until it is opened, and after it is closed, the scheduler runs all receivers. `ran` may be empty; it is told of each
  // receiver that a sender has run.
  void open(std::function<void(caf::abstract_actor&)> ran = {}) {
    ran_ = std::move(ran);
    open_ = true;
  }
  // Waits for the receivers that run. The actor system does not know these threads, so this comes before its
  // end.
  void close();

  // Requires: the caller is no actor, and holds no lock that the receiver may take.
  template <class Handle, class Message>
  void send(const Handle& to, Message message) const {
    static_assert(
        caf::response_type_unbox<caf::signatures_of_t<Handle>, caf::detail::type_list<Message>>::valid,
        "the receiver does not accept this message");
    deliver(*caf::actor_cast<caf::abstract_actor*>(to),
            caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, std::move(message)));
  }

private:
  void deliver(caf::abstract_actor& to, caf::mailbox_element_ptr message) const;

  std::function<void(caf::abstract_actor&)> ran_;
  std::atomic<bool> open_{false};
  mutable std::shared_mutex running_; // shared by the threads that run a receiver
};

} // namespace pessoa::actors
