// A question to the coordinator of a group or a transactional id, which leads a partition of an internal topic. On the loop.
#pragma once

#include "client/rpc/engine.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::client {

// Repeats the question like engine::ask_leader. If `topic` does not exist yet, any node is asked, and creates it.
template <class T>
kj::Promise<result<T>> ask_coordinator_of(engine& core, std::string_view topic, const std::string& key,
                                          const std::string& what, const engine::question<T>& ask) {
  auto ask_leader = [&core, key, what, ask](const known_topic& known) {
    const auto partition = partition_of_group(key, known.info.partitions.size());
    return core.ask_leader<T>(what, link_role::control, {known.info.name, partition.value()},
                              [ask](link& at, const known_topic&) { return ask(at); });
  };
  if (const auto* known = core.metadata().topic(std::string{topic})) return ask_leader(*known);
  using optional_answer = result<std::optional<T>>;
  auto ask_any = [ask](link& at) {
    return ask(at).then([](result<T> answer) -> optional_answer {
      if (answer.ok()) return std::optional<T>{std::move(*answer)};
      if (answer.error().code == ec::not_leader) return std::optional<T>{};
      return answer.error();
    });
  };
  return core.topic(std::string{topic})
      .then([=, &core](const result<known_topic>& found) -> kj::Promise<result<T>> {
        if (found.ok()) return ask_leader(*found);
        if (found.error().code != ec::unknown_topic) return result<T>{found.error()};
        return core.ask<std::optional<T>>(what, engine::repeat::always, ask_any)
            .then([=, &core](optional_answer answer) -> kj::Promise<result<T>> {
              if (!answer.ok()) return result<T>{answer.error()};
              if (*answer) return result<T>{std::move(**answer)};
              return ask_coordinator_of<T>(core, topic, key, what, ask);
            });
      });
}

} // namespace pessoa::client
