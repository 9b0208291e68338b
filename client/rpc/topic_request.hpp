// Calls of the admin capability about one topic. On the loop.
#pragma once

#include "client/backup/batch_calls.hpp"
#include "client/rpc/admin_request.hpp"
#include "client/rpc/engine.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

// These calls name the topic by its id, and wait until the node knows as much as this client.
template <class T, class Build, class Read>
kj::Promise<result<T>> ask_about_topic(engine& core, const std::string& what, const topic_info& topic,
                                       Build build, Read read) {
  const auto id = parse_uuid(topic.id);
  if (!id) return result<T>{ec::invalid_argument, "topic " + topic.name + " has no id"};
  const auto request = [&core, build, id = topic_id{*id}](wire::Admin::Client& to) {
    auto out = build(to);
    wire::write(id, out.initTopic());
    out.setAtLeast(core.metadata().index().value());
    return out;
  };
  return core.ask<T>(what + topic.name, engine::repeat::always, [request, read, name = topic.name](link& at) {
    return request_admin<T>(at, request, read).then([name](result<T> answer) {
      if (!answer && answer.error().code == ec::unknown_topic_id)
        return result<T>{ec::not_found, "topic " + name + " was deleted"};
      return answer;
    });
  });
}

inline auto seeing_change(engine& core) {
  return [&core](auto& answer) {
    see_change(core, answer.getIndex());
    return true;
  };
}

} // namespace pessoa::client
