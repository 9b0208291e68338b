#include "node/rpc/queue_work.hpp"

#include "api/operator_requests.hpp"
#include "api/rights.hpp"
#include "node/rpc/queue_admin.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/utf8.hpp"

namespace pessoa::node {

namespace {

using protocol::queue_error;

constexpr size_t acknowledgements_per_call_max = 50'000;
constexpr int64_t queue_offset_max = INT64_MAX / 2;

std::string read_reason(capnp::Text::Reader in) {
  return std::string{whole_characters({in.cStr(), in.size()}, death_reason_bytes_max)};
}

result<protocol::acknowledgement> read_acknowledgement(wire::Acknowledgement::Reader in) {
  if (in.getOffset() < 0 || in.getOffset() > queue_offset_max || in.getDeliveries() < 1
      || in.getType() > wire::Acknowledgement::Type::GIVE_BACK)
    return error{ec::invalid_argument,
                 "an acknowledgement has a known type, and the offset and deliveries of an acquired record"};
  const offset at{in.getOffset()};
  return protocol::acknowledgement{at, at, static_cast<protocol::acknowledge_type>(in.getType()),
                                   in.getDeliveries(), read_reason(in.getReason())};
}

result<protocol::worker_request> read_work_request(wire::WorkRequest::Reader in, api::front& node) {
  constexpr size_t worker_bytes_max = 255;
  constexpr uint32_t lock_ms_min = 1'000, lock_ms_max = 3'600'000;
  if (in.getWorker().size() == 0 || in.getWorker().size() > worker_bytes_max)
    return error{ec::invalid_argument, joined("the id of a worker has 1 to ", worker_bytes_max, " bytes")};
  if (in.getLockMs() < lock_ms_min || in.getLockMs() > lock_ms_max)
    return error{ec::invalid_argument, joined("lockMs must be from ", lock_ms_min, " to ", lock_ms_max)};
  const error too_many{ec::invalid_argument,
                       joined("one call has at most ", partitions_per_request_max, " partitions and ",
                              acknowledgements_per_call_max, " acknowledgements")};
  if (in.getPartitions().size() > partitions_per_request_max) return too_many;
  protocol::worker_request out;
  out.worker = text_of(in.getWorker());
  out.epoch = in.getClose() ? protocol::worker_request::closes : protocol::worker_request::opens;
  out.lock = std::chrono::milliseconds{in.getLockMs()};
  out.fetch = {in.getRecordsMax(), node.read_allowance(std::min<size_t>(in.getBytesMax(), fetch_bytes_max))};
  out.wait_until = node.deadline_in(in.getWaitMs());
  size_t count = 0;
  for (const auto partition : in.getPartitions()) {
    const auto& key = out.added.emplace_back(
        partition_key{wire::read<topic_id>(partition.getTopic()), partition_id{partition.getPartition()}});
    count += partition.getAcknowledgements().size();
    if (count > acknowledgements_per_call_max) return too_many;
    for (const auto each : partition.getAcknowledgements()) {
      PESSOA_TRY(auto one, read_acknowledgement(each));
      out.acknowledgements[key].push_back(std::move(one));
    }
  }
  return out;
}

error error_of_queue(queue_error why) {
  switch (why) {
  case queue_error::unknown_partition:
    return {ec::unknown_partition, "the topic has no such partition"};
  case queue_error::unknown_topic_id:
    return {ec::unknown_topic_id, "this node knows no such topic"};
  case queue_error::topic_denied:
    return {ec::topic_denied, "the user may not read the topic"};
  case queue_error::unknown_queue:
    return {ec::not_found, "the queue has been deleted"};
  case queue_error::timed_out:
    return {ec::unknown_result, "the queue's coordinator has not confirmed it in time"};
  case queue_error::too_many_sessions:
    return {ec::overloaded, "this node or connection has too many workers or queues: close some"};
  default:
    return {ec::not_leader, "this node does not serve the partition for the queue now"};
  }
}

// The batches that do not fit the first answer. They count against the node's memory for answers until this goes.
class rest_of_batches final : public wire::WorkedPartition::Rest::Server {
public:
  rest_of_batches(bytes all, std::shared_ptr<void> charge)
      : all_(std::move(all)), charge_(std::move(charge)) {}

  kj::Promise<void> next(NextContext context) override {
    const auto part = all_.view().subspan(sent_, std::min(rpc_part_bytes_max, all_.size() - sent_));
    sent_ += part.size();
    context.getResults().setBatches(kj::arrayPtr(part.data(), part.size()));
    context.getResults().setMore(sent_ < all_.size());
    return kj::READY_NOW;
  }

private:
  bytes all_;
  std::shared_ptr<void> charge_;
  size_t sent_ = rpc_part_bytes_max;
};

void write_worked(const partition_key& key, protocol::partition_answer& part,
                  wire::WorkedPartition::Builder out) {
  constexpr size_t message_max = 100; // an answer may have thousands of them
  wire::write(key.topic, out.initTopic());
  out.setPartition(key.index.value());
  if (part.fetch_error != queue_error::none)
    wire::write_error(error_of_queue(part.fetch_error), out.initError(), message_max);
  if (part.acknowledge_error != queue_error::none && part.acknowledge_error != queue_error::not_the_holder)
    wire::write_error(error_of_queue(part.acknowledge_error), out.initAcknowledgeError(), message_max);
  out.setExpired(part.expired);
  auto refused = out.initRefused(static_cast<unsigned>(part.refused.size()));
  for (unsigned i = 0; i < refused.size(); ++i)
    refused.set(i, part.refused[i].value());
  auto acquired = out.initAcquired(static_cast<unsigned>(part.acquired.size()));
  for (unsigned i = 0; i < acquired.size(); ++i) {
    acquired[i].setFirst(part.acquired[i].first.value());
    acquired[i].setLast(part.acquired[i].last.value());
    acquired[i].setDeliveries(part.acquired[i].deliveries);
  }
  out.setBatches(kj::arrayPtr(part.batches.view().data(), std::min(part.batches.size(), rpc_part_bytes_max)));
  if (part.batches.size() > rpc_part_bytes_max)
    out.setRest(kj::heap<rest_of_batches>(std::move(part.batches), std::move(part.charge)));
}

template <class Context>
kj::Promise<void> submit_letters(rpc_caller& caller, Context context, bool is_selection,
                                 bool discards = false) {
  const auto in = context.getParams();
  const auto queue = text_of(in.getQueue());
  if (auto valid = check_queue_name(queue); !valid) return fail(context, valid.error());
  if (std::ssize(in.getLetters()) > open_records_max)
    return fail(context,
                {ec::invalid_argument, joined("one call has at most ", open_records_max, " letters")});
  protocol::worker_request asked;
  auto& retry = asked.retry.emplace();
  retry.partition = {wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
  retry.letter_topic = wire::read<topic_id>(in.getLetterTopic());
  retry.series = in.getSeries();
  retry.discards = discards;
  for (const auto letter : in.getLetters()) {
    const auto before = retry.letters.empty() ? no_offset : retry.letters.back().at;
    if (letter.getLetter() <= before.value() || letter.getLetter() > queue_offset_max
        || letter.getOffset() < 0)
      return fail(context, {ec::invalid_argument, "the letters must ascend, and no offset may be negative"});
    const auto from = is_selection ? letter.getFrom() : 0;
    if (from < 0 || from > letter.getLetter())
      return fail(context, {ec::invalid_argument, "`from` must lie between 0 and its letter"});
    retry.letters.push_back({offset{letter.getLetter()}, offset{letter.getOffset()}, offset{from}});
  }
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return caller.to.ask_dispatcher(queue, std::move(asked))
      .then([context](const result<protocol::worker_answer>& done) mutable {
        if (!done) return refuse(context, done.error());
        const auto* part = done->partitions.empty() ? nullptr : &done->partitions.begin()->second;
        if (part == nullptr || part->acknowledge_error != queue_error::none)
          return refuse(context, error_of_queue(part == nullptr ? done->error : part->acknowledge_error));
        auto outcomes = context.getResults().initOutcomes(static_cast<unsigned>(part->retried.size()));
        for (unsigned i = 0; i < outcomes.size(); ++i)
          outcomes.set(i, static_cast<wire::RetryOutcome>(part->retried[i]));
      })
      .attach(std::move(*parked));
}

} // namespace

kj::Promise<void> work(const std::shared_ptr<rpc_caller>& caller,
                       capnp::CallContext<wire::Consumer::WorkParams, wire::Consumer::WorkResults> context) {
  const auto in = context.getParams().getRequest();
  const auto queue = text_of(in.getQueue());
  if (auto valid = check_queue_name(queue); !valid) return fail(context, valid.error());
  auto asked = read_work_request(in, caller->to);
  if (!asked) return fail(context, asked.error());
  // A delayed answer would use up the locks of its records, so a quota delays the next fetch.
  const auto takes_records = asked->fetch->records > 0;
  if (auto reads = caller->check_reads_responses(); takes_records && !reads)
    return fail(context, reads.error());
  if (takes_records && caller->to.time().now() < caller->next_work_at) asked->fetch->records = 0;
  const auto idle_until = takes_records && asked->fetch->records == 0
                              ? std::min(asked->wait_until, caller->next_work_at)
                              : instant::min();
  auto parked = caller->park();
  if (!parked) return fail(context, parked.error());
  context.releaseParams();
  const bool closes = asked->epoch == protocol::worker_request::closes && asked->acknowledgements.empty();
  return caller->to.ask_dispatcher(queue, std::move(*asked))
      .then([caller, context, closes,
             idle_until](result<protocol::worker_answer> done) mutable -> kj::Promise<void> {
        if (!done) return fail(context, done.error());
        if (closes && done->error == queue_error::session_not_found) return kj::READY_NOW;
        if (done->error != queue_error::none) return fail(context, error_of_queue(done->error));
        auto list = context.getResults().initPartitions(static_cast<unsigned>(done->partitions.size()));
        unsigned index = 0;
        size_t bytes = 0;
        for (auto& [key, part] : done->partitions) {
          bytes += part.batches.size();
          write_worked(key, part, list[index++]);
        }
        const auto now = caller->to.time().now();
        if (bytes > 0) caller->next_work_at = now + caller->to.charge(quota_kind::consume_bytes, bytes);
        return idle_until > now ? caller->to.after(idle_until - now) : kj::READY_NOW;
      })
      .attach(std::move(*parked));
}

kj::Promise<void> retry_letters(
    rpc_caller& caller,
    capnp::CallContext<wire::Consumer::RetryLettersParams, wire::Consumer::RetryLettersResults> context) {
  return submit_letters(caller, context, false);
}

kj::Promise<void> retry_selected_letters(rpc_caller& caller, retry_selected_context context) {
  return submit_letters(caller, context, true);
}

kj::Promise<void> discard_letters(rpc_caller& caller, discard_letters_context context) {
  return submit_letters(caller, context, true, true);
}

} // namespace pessoa::node
