// Brings an answer from any thread back into the actor that has asked. An actor that has ended drops it.
#pragma once

#include "actors/type_ids.hpp"

#include <caf/send.hpp>

#include <functional>

namespace pessoa::actors {

struct bucket_answer {
  std::function<void()> handle;
};

// Runs a function in the actor that has made it.
using actor_executor = std::function<void(std::function<void()>)>;

template <class Actor>
actor_executor executor_of(Actor actor) {
  return [actor = std::move(actor)](std::function<void()> handle) {
    caf::anon_send(actor, std::make_shared<bucket_answer>(bucket_answer{std::move(handle)}));
  };
}

// A callback for any thread, to be called once, that runs `handle` in the actor.
template <class T>
std::function<void(result<T>)> in_actor(actor_executor actor, std::function<void(result<T>)> handle) {
  return [actor = std::move(actor), handle = std::move(handle)](result<T> outcome) mutable {
    actor(
        [handle = std::move(handle), outcome = std::move(outcome)]() mutable { handle(std::move(outcome)); });
  };
}

} // namespace pessoa::actors
