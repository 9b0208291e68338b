// Shared by CreateTopics and CreatePartitions, which change one topic after the other, so that a long request does not fill the
// controller's queue.
#pragma once

#include "kafka/handlers/handler.hpp"

#include <set>
#include <string>
#include <string_view>

namespace pessoa::kafka {

struct refusal {
  int16_t code;
  error why;
};

template <class Request, class Response>
struct topic_changes {
  topic_changes(exchange of, Request request)
      : x(std::move(of)), asked(std::move(request)), deadline(x.deadline_of_change(asked.timeout_ms)) {
    std::set<std::string_view> seen;
    for (auto& topic : asked.topics)
      if (!seen.insert(topic.name).second) twice.insert(topic.name);
  }

  exchange x;
  Request asked;
  instant deadline;
  std::set<std::string> twice; // names that stand in the request more than once
  Response out;                // with an entry for each topic whose turn has come
};

// The answer, when all topics have had their turn.
template <class Changes>
kj::Promise<answer> answer_changed(const std::shared_ptr<Changes>& r) {
  r->out.throttle_time_ms = throttle_ms(r->x.to().charge(quota_kind::mutations, 0));
  // Clients write to a new partition at once.
  auto ready = r->asked.validate_only ? kj::Promise<void>{kj::READY_NOW} : r->x.to().all_ready();
  return ready.then([r] { return in_room(r->x, [r] { return reply(r->x, r->out); }); });
}

} // namespace pessoa::kafka
