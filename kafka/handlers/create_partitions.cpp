// CreatePartitions: one topic after the other, as topics are created. An assignment by hand is honoured, and pinned.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "kafka/handlers/topic_changes.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::kafka {

namespace {

using topic_question = create_partitions_request::topic;
using outcome = result<controller_outcome>;
using open_request = topic_changes<create_partitions_request, create_partitions_response>;

std::optional<refusal> refuse_assignment(const topic_question& in, const actors::topic_route& topic) {
  if (!in.assignments) return std::nullopt;
  auto refuse = [](std::string why) {
    return refusal{+number::invalid_replica_assignment, {ec::invalid_replica_assignment, std::move(why)}};
  };
  const auto added = static_cast<size_t>(in.count) - topic.partitions.size();
  if (in.assignments->size() != added || added > static_cast<size_t>(partitions_per_topic_max))
    return refuse(std::to_string(in.assignments->size()) + " partitions are assigned, and "
                  + std::to_string(added) + " are new");
  const auto replicas = topic.partitions.front().replicas.size();
  for (auto& assigned : *in.assignments)
    if (assigned.broker_ids.size() != replicas)
      return refuse("a new partition has " + std::to_string(assigned.broker_ids.size())
                    + " replicas, and the first has " + std::to_string(replicas));
  return std::nullopt;
}

std::optional<refusal> refuse(const open_request& r, const topic_question& in) {
  auto because = [&](ec code, std::string what) {
    return refusal{r.x.number_of(code), {code, std::move(what)}};
  };
  if (r.twice.contains(in.name))
    return because(ec::invalid_argument, pessoa::quoted(in.name) + " is in the request twice");
  if (r.x.to().time().now() >= r.deadline)
    return because(ec::timed_out,
                   pessoa::quoted(in.name) + " was not changed: the request timed out in the queue");
  auto routes = r.x.to().routes();
  auto topic = r.x.topic_for(api::rights::add_partitions, *routes, in.name);
  if (!topic) return because(topic.error().code, topic.error().message);
  auto have = (*topic)->partitions.size();
  // Fewer and too many are the controller's to refuse; as many as there are would be no error to it.
  if (in.count > 0 && static_cast<size_t>(in.count) == have)
    return because(ec::invalid_partitions, "topic " + pessoa::quoted(in.name) + " has " + std::to_string(have)
                                               + " partitions already");
  if (in.count > 0 && static_cast<size_t>(in.count) > have) return refuse_assignment(in, **topic);
  return std::nullopt;
}

void fill(const open_request& r, create_partitions_response::result& out, const error& why) {
  out.error_code = r.x.number_of(why.code);
  out.error_message = client_text(why);
}

kj::Promise<void> add_next(const std::shared_ptr<open_request>& r) {
  while (r->out.results.size() < r->asked.topics.size()) {
    auto& in = r->asked.topics[r->out.results.size()];
    auto& out = r->out.results.emplace_back();
    out.name = in.name;
    if (auto refused = refuse(*r, in)) {
      fill(*r, out, refused->why);
      out.error_code = refused->code;
      continue;
    }
    alter_topic_request request;
    request.name = in.name;
    request.partitions = in.count == -1 ? 0 : in.count; // -1 would mean as many as there are
    request.validate_only = r->asked.validate_only;
    // With fewer partitions than there are, the controller refuses the number.
    if (in.assignments && in.assignments->size() <= static_cast<size_t>(partitions_per_topic_max))
      for (auto& assigned : *in.assignments)
        if (auto replicas = replica_list(assigned.broker_ids)) request.assignment.push_back({*replicas});
    return r->x.to().alter_topic(std::move(request)).then([r](const outcome& done) {
      if (!done) fill(*r, r->out.results.back(), done.error());
      return add_next(r);
    });
  }
  return kj::READY_NOW;
}

} // namespace

template <>
kj::Promise<answer> create_partitions_handler::handle(exchange x, create_partitions_request asked) {
  auto r = std::make_shared<open_request>(std::move(x), std::move(asked));
  return add_next(r).then([r] { return answer_changed(r); });
}

} // namespace pessoa::kafka
