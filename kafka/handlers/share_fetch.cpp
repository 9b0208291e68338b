// ShareFetch and ShareAcknowledge: a worker acknowledges records, and acquires more.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/leader_hints.hpp"
#include "schema/limits.hpp"

namespace pessoa::kafka {

namespace {

using protocol::queue_error;

constexpr size_t worker_id_bytes_max = 255;

std::optional<std::string> text_of(queue_error why) {
  switch (why) {
  case queue_error::timed_out:
    return "the group's coordinator has not confirmed it in time, so it may have taken effect or not";
  case queue_error::topic_denied:
    return "the user may not read the topic; an administrator can add an ACL that allows it";
  case queue_error::invalid_request:
    return "acknowledgements ascend without overlap, each with one known type or one for every offset";
  case queue_error::not_the_holder:
    return "this member does not hold some of the records; acknowledge or renew within "
           "share.record.lock.duration.ms";
  case queue_error::session_not_found:
  case queue_error::wrong_session_epoch:
    return "open a new share session with a ShareFetch of epoch 0";
  case queue_error::too_many_sessions:
    return "this broker or connection has too many share sessions; close some, or retry later";
  default:
    return std::nullopt;
  }
}

// A gap is a release: every acquired offset has its record, so the client has failed to read it.
std::optional<protocol::acknowledge_type> acknowledge_type_of(int8_t number, int16_t version) {
  using type = protocol::acknowledge_type;
  constexpr std::array types{type::release, type::accept, type::release, type::reject, type::renew};
  const auto known = version >= 2 ? std::ssize(types) : std::ssize(types) - 1;
  return number >= 0 && number < known ? std::optional{types[static_cast<size_t>(number)]} : std::nullopt;
}

// Appends them to `out`. nullopt: they are malformed.
template <class Batches>
std::optional<std::vector<protocol::acknowledgement>>
read_acknowledgements(const Batches& batches, int16_t version, std::vector<protocol::acknowledgement> out) {
  for (const auto& batch : batches) {
    const offset first{batch.first_offset}, last{batch.last_offset};
    const auto count = std::ssize(batch.acknowledge_types);
    if (first <= (out.empty() ? no_offset : out.back().last) || last < first || last.value() == INT64_MAX
        || (count != 1 && count - 1 != last - first))
      return std::nullopt;
    for (int64_t i = 0; i < count; ++i) {
      const auto type = acknowledge_type_of(batch.acknowledge_types[static_cast<size_t>(i)], version);
      if (!type) return std::nullopt;
      if (i == 0 || out.back().says != *type) out.push_back({first + i, first + i, *type});
      out.back().last = count == 1 ? last : first + i;
      // No worker holds so many records.
      if (out.size() > size_t{2} * open_records_max) return std::nullopt;
    }
  }
  return out;
}

struct worker_call {
  protocol::worker_request request;
  std::map<partition_key, queue_error>
      named; // the request's partitions, each with the refusal of its acknowledgements
};

template <class Request>
worker_call read_worker_call(const Request& asked, int16_t version) {
  worker_call out;
  out.request.worker = *asked.member_id;
  out.request.epoch = asked.share_session_epoch;
  auto& acknowledgements = out.request.acknowledgements;
  for (const auto& topic : asked.topics)
    for (const auto& partition : topic.partitions) {
      const partition_key key{topic.topic_id, partition_id{partition.partition_index}};
      auto& refusal = out.named[key];
      // A partition may be named more than once.
      auto read =
          read_acknowledgements(partition.acknowledgement_batches, version, std::move(acknowledgements[key]));
      if (!read) refusal = queue_error::invalid_request;
      if (refusal != queue_error::none || read->empty())
        acknowledgements.erase(key);
      else
        acknowledgements[key] = std::move(*read);
    }
  return out;
}

void write_part(protocol::partition_answer& part, share_acknowledge_response_partition& out) {
  out.error_code = static_cast<int16_t>(part.acknowledge_error);
  out.error_message = text_of(part.acknowledge_error);
}

void write_part(protocol::partition_answer& part, share_fetch_response_partition& out) {
  out.error_code = static_cast<int16_t>(part.fetch_error);
  out.error_message = text_of(part.fetch_error);
  out.acknowledge_error_code = static_cast<int16_t>(part.acknowledge_error);
  out.acknowledge_error_message = text_of(part.acknowledge_error);
  out.records = std::move(part.batches);
  for (const auto& range : part.acquired)
    out.acquired_records.push_back({range.first.value(), range.last.value(), range.deliveries});
}

template <class Response>
answer refuse_worker(const exchange& x, int16_t number, std::optional<std::string> text) {
  Response out;
  out.error_code = number;
  out.error_message = std::move(text);
  return reply(x, out);
}

template <class Response>
answer answer_worker(const exchange& x, const std::map<partition_key, queue_error>& named,
                     result<protocol::worker_answer> done) {
  if (!done && done.error().code != ec::not_leader)
    return refuse_worker<Response>(x, x.number_of(done.error().code), client_text(done.error()));
  if (const auto why = done ? done->error : queue_error::session_not_found; why != queue_error::none)
    return refuse_worker<Response>(x, static_cast<int16_t>(why), text_of(why));
  for (const auto& [key, refusal] : named)
    if (auto& part = done->partitions[key]; refusal != queue_error::none) part.acknowledge_error = refusal;

  Response out;
  out.acquisition_lock_timeout_ms = static_cast<int32_t>(done->lock / std::chrono::milliseconds{1});
  leader_hints hints{x};
  size_t bytes = 0;
  std::vector<std::shared_ptr<void>> charges;
  for (auto& [key, part] : done->partitions) {
    if (out.responses.empty() || out.responses.back().topic_id != key.topic)
      out.responses.emplace_back().topic_id = key.topic;
    bytes += part.batches.size();
    if (part.charge) charges.push_back(std::move(part.charge));
    auto& entry = out.responses.back().partitions.emplace_back();
    entry.partition_index = key.index.value();
    write_part(part, entry);
    hints.add(key.topic, entry.partition_index, entry);
  }
  hints.write_endpoints(out.node_endpoints);
  const auto pause = bytes > 0 ? x.to().charge(quota_kind::consume_bytes, bytes) : duration{0};
  out.throttle_time_ms = throttle_ms(pause);
  auto made = reply(x, out);
  made.charges = std::move(charges);
  made.mute = pause;
  return made;
}

// `complete` adds what only this kind of request has.
template <class Response, class Request, class Complete>
kj::Promise<answer> serve_worker(exchange x, const Request& asked, Complete complete) {
  if (const auto count = count_partitions(asked.topics); !count) return closing(count.error());
  const auto queue = asked.group_id.value_or("");
  const auto worker_bytes = asked.member_id.value_or("").size();
  if (queue.empty() || queue.size() > protocol::group_id_bytes_max || worker_bytes == 0
      || worker_bytes > worker_id_bytes_max)
    return refuse_worker<Response>(x, +number::invalid_request,
                                   "the group id or the member id is empty or too long");
  auto call = read_worker_call(asked, x.version);
  complete(call);
  x.frame = {};
  return x.to()
      .ask_dispatcher(queue, std::move(call.request))
      .then([x, named = std::move(call.named)](result<protocol::worker_answer> done) {
        return answer_worker<Response>(x, named, std::move(done));
      });
}

} // namespace

template <>
kj::Promise<answer> share_fetch_handler::handle(exchange x, share_fetch_request asked) {
  if (const auto count = count_partitions(asked.forgotten_topics_data); !count) return closing(count.error());
  const protocol::fetch_limits limits{
      asked.is_renew_ack ? 0 : static_cast<size_t>(std::max(asked.max_records, 0)),
      x.to().read_allowance(std::min(static_cast<size_t>(std::max(asked.max_bytes, 0)), fetch_bytes_max))};
  const auto wait_until = x.deadline_in(asked.max_wait_ms);
  return serve_worker<share_fetch_response>(std::move(x), asked, [&](worker_call& call) {
    call.request.fetch = limits;
    call.request.wait_until = wait_until;
    for (const auto& [key, refusal] : call.named)
      call.request.added.push_back(key);
    for (const auto& topic : asked.forgotten_topics_data)
      for (const auto index : topic.partitions)
        call.request.forgotten.push_back({topic.topic_id, partition_id{index}});
  });
}

template <>
kj::Promise<answer> share_acknowledge_handler::handle(exchange x, share_acknowledge_request asked) {
  return serve_worker<share_acknowledge_response>(std::move(x), asked, [](const worker_call& /*call*/) {});
}

} // namespace pessoa::kafka
