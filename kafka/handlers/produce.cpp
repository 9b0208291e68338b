// Produce: one batch to each partition, checked here, stored as it came. Record bytes are not copied: a batch goes to its
// partition where it lies in the request, and the request's memory lives until the last of them is on disk.
//
// Checks stand in Kafka's order (docs/formats/record-batch.md): the topic, the batch's form, acks, then what the partition decides.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/leader_hints.hpp"
#include "schema/limits.hpp"
#include "schema/records/group_records.hpp"

#include <atomic>

namespace pessoa::kafka {

namespace {

using protocol::acks;
using outcome = result<protocol::produced>;
using partition_entry = produce_response::topic::partition;

constexpr int16_t first_with_batch_v2 = 3, first_with_zstd = 7, first_with_record_errors = 8;
// A client's timeout is for the other replicas, and often small: a write that waits only for this node's disk
// gets at least this much.
constexpr int32_t own_disk_ms = 30'000;
// Each batch carries a copy. A text of up to 15 characters needs no memory of its own.
const error leader_ended{ec::not_leader, "leader ended"};

// Checks a batch as far as that needs no partition, and returns its facts. Errors: invalid_record,
// unsupported_compression, and those of validate_batch.
result<batch_facts> check(const exchange& x, const std::optional<payload>& records, int64_t message_bytes,
                          int32_t& wrong_record) {
  if (!records || records->empty()) return error{ec::invalid_record, "there is no record batch"};
  auto data = records->view();
  batch_limits limits;
  limits.batch_bytes_max = std::min(message_bytes_max, static_cast<size_t>(message_bytes));
  // Its form first, and the codec, which this version of the request may not know: then size, CRC and records.
  auto header = parse_batch_header(data);
  if (!header && header.error().code == ec::unsupported_version)
    return error{ec::invalid_record, "a record batch of version 2 is needed: " + header.error().message};
  if (header && header->size() < data.size())
    return error{ec::invalid_record, "more than one record batch for a partition, or trailing bytes"};
  if (header && header->codec() == compression::zstd && x.version < first_with_zstd)
    return error{ec::unsupported_compression, "zstd needs Produce version 7"};
  PESSOA_TRY(auto facts, validate_batch(data, limits, &wrong_record));
  if (facts.header.base_offset != offset{0})
    return error{ec::invalid_record, "a producer's batch begins at offset 0, this one at "
                                         + std::to_string(facts.header.base_offset.value())};
  if (facts.header.transactional())
    return error{ec::invalid_record, "the batch is transactional, and transactions are not supported yet"};
  return facts;
}

result<acks> read_acks(int16_t number) {
  if (number >= -1 && number <= 1) return static_cast<acks>(number);
  return error{ec::invalid_required_acks,
               "acks " + std::to_string(number) + " is not one of -1 (all), 1 and 0"};
}

bool has_one_replica(const actors::topic_route& route, int32_t partition) {
  auto index = static_cast<size_t>(partition);
  return partition >= 0 && index < route.partitions.size() && route.partitions[index].replicas.size() == 1;
}

partition_entry entry_of(const exchange& x, int32_t index, const outcome& done) {
  partition_entry out;
  out.index = index;
  out.base_offset = -1;
  if (!done) {
    out.error_code = x.number_of(done.error().code);
    if (x.version >= first_with_record_errors) out.error_message = client_text(done.error());
    return out;
  }
  out.base_offset = done->base.value();
  out.log_append_time_ms = done->append_time.value();
  out.log_start_offset = done->log_start.value();
  return out;
}

// Formats of before 2017. Their versions are advertised and refused, which tells an old client more than a closed
// connection does.
answer refuse_old_format(const exchange& x, const produce_request& asked) {
  error why{ec::unsupported_version,
            "Produce before version 3 carries message formats that are not stored here"};
  if (asked.acks == 0) return closing(why);
  produce_response out;
  answer_each(asked.topics, out.topics, [](auto& partition, auto& refused) {
    refused.index = partition.index;
    refused.error_code = +number::unsupported_for_message_format;
    refused.base_offset = -1;
  });
  return reply(x, out);
}

// Only a coordinator gives out transactions, and there is none.
answer refuse_transaction(const exchange& x, const produce_request& asked) {
  error why{ec::denied, "transactions are not supported yet"};
  if (asked.acks == 0) return closing(why);
  produce_response out;
  answer_each(asked.topics, out.topics, [&](auto& partition, auto& refused) {
    refused = entry_of(x, partition.index, why);
    refused.error_code = +number::transactional_id_authorization_failed;
  });
  return reply(x, out);
}

// A request from its beginning on the connection's loop until the last of its partitions has answered.
//
// Outcomes come on any thread, each to a place of its own; the last of them posts the answer to the loop.
class open_produce final : public std::enable_shared_from_this<open_produce> {
public:
  open_produce(exchange x, produce_request asked, std::shared_ptr<answer_listener> to, size_t partitions)
      : exchange_(std::move(x)), loop_(exchange_.to().loop()), asked_(std::move(asked)), to_(std::move(to)),
        outcomes_(partitions > 1 ? partitions : 0), open_(partitions + 1) {}

  void begin();

private:
  // A reply to one partition's batch; keeps the request until it has answered.
  struct held_reply {
    // The captures are small enough to be stored inside the function object.
    held_reply(std::shared_ptr<open_produce> request, size_t place)
        : of(std::move(request)),
          reply([to = of.get(), place](outcome done) { to->heard(place, std::move(done)); }, leader_ended) {}

    std::shared_ptr<open_produce> of;
    actors::responder<protocol::produced> reply;
  };

  result<void> send(const produce_request::topic& topic, const produce_request::topic::partition& in,
                    const actors::routing_snapshot& routes, size_t place);
  void heard(size_t place, outcome done);
  [[nodiscard]] std::optional<outcome>& outcome_at(size_t place) {
    return outcomes_.empty() ? only_outcome_ : outcomes_[place];
  }
  void finish();
  [[nodiscard]] answer build();
  void add_leader_hints(produce_response& out);

  exchange exchange_;
  std::weak_ptr<caller> caller_; // in place of exchange_.from, once the batches are sent
  io_loop& loop_;
  produce_request asked_;
  std::shared_ptr<answer_listener> to_;
  instant deadline_, own_disk_deadline_;
  std::map<size_t, int32_t> wrong_records_; // by place in the request: which record was it
  std::optional<outcome> only_outcome_;     // most requests have one partition
  std::vector<std::optional<outcome>> outcomes_;
  std::atomic<size_t> open_; // without an outcome, and begin() itself
};

void open_produce::begin() {
  deadline_ = exchange_.deadline_in(asked_.timeout_ms);
  own_disk_deadline_ = exchange_.deadline_in(std::max(asked_.timeout_ms, own_disk_ms));
  auto routes = exchange_.to().routes();
  size_t place = 0;
  for (auto& topic : asked_.topics) {
    for (auto& partition : topic.partitions) {
      if (auto sent = send(topic, partition, *routes, place); !sent) heard(place, sent.error());
      partition.records.reset(); // the partition's now: it may be stamped on another thread
      ++place;
    }
  }
  exchange_.frame = {};
  caller_ = std::exchange(exchange_.from, nullptr); // the connection need not wait for its partitions
  if (open_.fetch_sub(1) == 1) finish();
}

result<void> open_produce::send(const produce_request::topic& topic,
                                const produce_request::topic::partition& in,
                                const actors::routing_snapshot& routes, size_t place) {
  PESSOA_TRY(auto* route, topic_named(routes, topic.name));
  if (route->name == offsets_topic)
    return error{ec::invalid_topic_name, "only group coordinators may write to " + route->name};
  int32_t wrong_record = -1;
  auto facts = check(exchange_, in.records, route->config.max_message_bytes, wrong_record);
  if (wrong_record >= 0) wrong_records_.emplace(place, wrong_record);
  if (!facts) return facts.error();
  PESSOA_TRY(auto level, read_acks(asked_.acks));
  auto command = std::make_shared<actors::produce_command>();
  auto* at = exchange_.frame.data.get() + (in.records->view().data() - exchange_.frame.data.get());
  command->facts = *facts;
  command->batch = {exchange_.frame.data, at};
  command->charge = exchange_.frame.charge;
  command->level = level;
  bool own_disk_only = level != acks::all || has_one_replica(*route, in.index);
  command->deadline = own_disk_only ? own_disk_deadline_ : deadline_;
  if (auto* counted = exchange_.options->counted)
    counted->produced_bytes_in_place.fetch_add(in.records->size(), std::memory_order_relaxed);
  auto held = std::make_shared<held_reply>(shared_from_this(), place);
  command->reply = {held, &held->reply};
  exchange_.to().produce(route->id, partition_id{in.index}, std::move(command));
  return {};
}

void open_produce::heard(size_t place, outcome done) {
  outcome_at(place) = std::move(done);
  if (open_.fetch_sub(1) == 1) loop_.post([self = shared_from_this()] { self->finish(); });
}

void open_produce::finish() {
  auto told = build();
  if (told.close) exchange_.options->count_refused();
  // A partition may hold its reply for a moment longer.
  std::exchange(to_, nullptr)->answered(std::move(told));
}

answer open_produce::build() {
  if (asked_.acks == 0) {
    // The client waits for no answer, so closing the connection is the only way to report an error.
    for (size_t place = 0; place < std::max<size_t>(outcomes_.size(), 1); ++place)
      if (auto& done = outcome_at(place); done && !*done)
        return closing({done->error().code, "acks=0: " + done->error().message});
    return {};
  }
  produce_response out;
  size_t place = 0;
  answer_each(asked_.topics, out.topics, [&](auto& partition, auto& told) {
    auto& done = *outcome_at(place);
    told = entry_of(exchange_, partition.index, done);
    auto wrong = wrong_records_.find(place++);
    if (wrong != wrong_records_.end() && exchange_.version >= first_with_record_errors)
      told.record_errors.push_back({wrong->second, done.error().message});
  });
  add_leader_hints(out);
  return reply(exchange_, out);
}

void open_produce::add_leader_hints(produce_response& out) {
  exchange_.from = caller_.lock();
  if (!exchange_.from) return; // the connection has ended, and its gateway with it
  KJ_DEFER(exchange_.from.reset());
  leader_hints hints{exchange_};
  for (auto& topic : out.topics)
    for (auto& partition : topic.partitions)
      hints.add(topic.name, partition.index, partition);
  hints.write_endpoints(out.node_endpoints);
}

// Requests that are refused as a whole.
std::optional<answer> refuse(const exchange& x, const produce_request& asked, size_t partitions) {
  if (auto checked = check_partition_count(partitions); !checked) return closing(checked.error());
  if (x.version < first_with_batch_v2) return refuse_old_format(x, asked);
  if (asked.transactional_id) return refuse_transaction(x, asked);
  return std::nullopt;
}

} // namespace

void serve_produce(exchange x, produce_request asked, const std::shared_ptr<answer_listener>& to) {
  size_t partitions = 0;
  for (auto& topic : asked.topics)
    partitions += topic.partitions.size();
  if (auto refused = refuse(x, asked, partitions)) {
    if (refused->close) x.options->count_refused();
    return to->answered(std::move(*refused));
  }
  std::make_shared<open_produce>(std::move(x), std::move(asked), to, partitions)->begin();
}

} // namespace pessoa::kafka
