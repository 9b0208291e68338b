#include "simulations/workload/kafka_transactions.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/marker.hpp"
#include "simulations/workload/kafka_abort_filter.hpp"

#include <algorithm>
#include <array>

namespace pessoa::sim {

namespace {

using kafka::api_key;

constexpr std::array<int16_t, 14> retriable_numbers{3, 5, 6, 7, 14, 15, 16, 19, 20, 56, 74, 75, 88, 100};
constexpr int16_t invalid_txn_state = 48, concurrent_transactions = 51, unknown_producer_id = 59;

template <class Response>
int16_t error_number_in(const Response& answer) {
  int16_t code = 0;
  if constexpr (requires { answer.error_code; }) code = answer.error_code;
  if constexpr (requires { answer.topics; })
    if (code == 0) code = answer.topics.at(0).partitions.at(0).error_code;
  return code;
}

kafka_session_options with_transaction_versions(kafka_session_options session, bool version_2) {
  session.lowest = {
      {api_key::find_coordinator, 1}, {api_key::init_producer_id, 3}, {api_key::offset_fetch, 7}};
  session.highest = {{api_key::find_coordinator, 3}, {api_key::offset_fetch, 7}};
  for (const auto& [key, first] : std::map<api_key, int16_t>{
           {api_key::produce, 12}, {api_key::txn_offset_commit, 5}, {api_key::end_txn, 5}})
    version_2 ? session.lowest[key] = first : session.highest[key] = static_cast<int16_t>(first - 1);
  return session;
}

void append_read_records(const batch_header& header, byte_view batch, int64_t from,
                         std::vector<read_record>& to) {
  if (header.record_count == 0) return;
  auto reader = batch_reader::open(batch).value();
  while (const auto entry = reader.next().value())
    if (entry->at.value() >= from)
      to.push_back({entry->at.value(), std::string{as_text(entry->record.value.value_or(byte_view{}))}});
}

} // namespace

kafka_transactions::kafka_transactions(program& in, const history& past, transaction_history& transactions,
                                       kafka_session_options session,
                                       const transaction_writer_options& writer, bool version_2)
    : program_(in), history_(transactions), options_(writer), version_2_(version_2),
      like_librdkafka_(!version_2 && draw_kafka_style(in.of().seed(), in.name()) == kafka_style::librdkafka),
      decisions_(kafka_style_stream(in.of().seed(), in.name())), backoff_mean_(session.backoff_mean),
      cluster_(in, past, with_transaction_versions(std::move(session), version_2)) {
  cluster_.begin();
}

// -- requests ---

void kafka_transactions::find_coordinator(coordinator kind) {
  const auto& sessions = cluster_.sessions();
  auto& any = *sessions[program_.of().random().workload.below(sessions.size())];
  if (!any.up()) return;
  kafka::find_coordinator_request request;
  request.key = options_.id;
  request.key_type = static_cast<int8_t>(kind);
  program_.run(any.ask(request).then([this, kind](const result<kafka::find_coordinator_response>& got) {
    if (got && got->error_code == 0) coordinators_[kind] = {got->host, static_cast<uint16_t>(got->port)};
  }));
}

kafka_session* kafka_transactions::session_of(const addressee& to) {
  if (const auto* at = std::get_if<place>(&to)) return cluster_.leader_of(*at);
  const auto known = coordinators_.find(std::get<coordinator>(to));
  for (const auto& session : cluster_.sessions())
    if (known != coordinators_.end() && session->node() == known->second && session->up())
      return session.get();
  return nullptr;
}

template <class Request>
void kafka_transactions::ask(const addressee& to, const Request& request, answer_taker<Request> take,
                             const std::function<bool()>& gives_up, bool repeated) {
  auto again = [this, to, request, take, gives_up](bool was_sent) {
    if (const auto* kind = std::get_if<coordinator>(&to))
      find_coordinator(*kind);
    else
      cluster_.refresh();
    if (was_sent && gives_up && gives_up()) return;
    program_.after(around(program_.of().random().workload, backoff_mean_),
                   [=, this] { ask(to, request, take, gives_up, was_sent); });
  };
  auto* session = session_of(to);
  if (session == nullptr) return again(repeated);
  program_.run(session->ask(request).then([=](const result<kafka_answer_of<Request>>& got) {
    const auto code = got ? error_number_in(*got) : retriable_numbers.front();
    if (code == concurrent_transactions) return session->wrong("a request was answered with error 51");
    std::ranges::binary_search(retriable_numbers, code) ? again(true) : take(code, *got, repeated);
  }));
}

template <class Request>
Request kafka_transactions::request_with_identity() const {
  Request out;
  out.transactional_id = options_.id;
  out.producer_id = identity_.producer.value();
  out.producer_epoch = identity_.epoch.value();
  return out;
}

// -- instances ---

void kafka_transactions::set_identity(int64_t producer, int16_t epoch) {
  identity_ = {producer_id{producer}, producer_epoch{epoch}, 0, true};
  sequences_.clear();
}

// `recover`: after an error, a write may still be on its way, so the epoch has to rise (KIP-360).
void kafka_transactions::init(bool recover, const next_step& next) {
  if (!recover) identity_ = {};
  auto request = request_with_identity<kafka::init_producer_id_request>();
  request.transaction_timeout_ms = static_cast<int32_t>(options_.timeout / millisecond);
  ask(coordinator::transaction, request, [this, next](int16_t code, const auto& answer, bool /*repeated*/) {
    if (code == 0) set_identity(answer.producer_id, answer.producer_epoch);
    next(code == 0);
  });
}

void kafka_transactions::start_instance(std::function<void()> started) {
  init(false, [this, started](bool usable) {
    if (!usable)
      return cluster_.sessions().front()->wrong("a new instance of a transactional producer was refused");
    started();
  });
}

void kafka_transactions::read_counter(std::function<void(int64_t)> take) {
  kafka::offset_fetch_request request;
  request.group_id = options_.id;
  request.require_stable = true;
  auto& topic = request.topics.emplace().emplace_back();
  topic.name = counter_place.topic;
  topic.partition_indexes = {counter_place.partition};
  ask(coordinator::group, request, [this, take](int16_t code, const auto& answer, bool /*repeated*/) {
    if (code != 0)
      return cluster_.sessions().front()->wrong(
          joined("a stable OffsetFetch was answered with error ", code));
    take(std::max<int64_t>(answer.topics.at(0).partitions.at(0).committed_offset, 0));
  });
}

// -- one transaction ---

void kafka_transactions::run(planned_transaction& plan, next_step next) { add_partition(plan, 0, next); }

void kafka_transactions::add_partition(planned_transaction& plan, size_t index, const next_step& next) {
  if (index == plan.records.size()) return add_group(plan, next);
  const auto& at = plan.records[index].at;
  const auto first = std::ranges::find(plan.records, at, &planned_record::at);
  if (version_2_ || &*first != &plan.records[index]) return produce(plan, index, next);
  auto request = request_with_identity<kafka::add_partitions_to_txn_request>();
  auto& topic = request.topics.emplace_back();
  topic.name = at.topic;
  topic.partitions = {at.partition};
  ask(coordinator::transaction, request,
      [this, &plan, index, next](int16_t code, const auto& /*answer*/, bool /*repeated*/) {
        code == 0 ? produce(plan, index, next) : init(true, next);
      });
}

void kafka_transactions::produce(planned_transaction& plan, size_t index, const next_step& next) {
  const auto& record = plan.records[index];
  batch_builder builder;
  builder.add({program_.on().wall(), as_bytes(record.key), as_bytes(record.value), {}});
  identity_.base_sequence = sequences_[record.at]++;
  kafka::produce_request request;
  request.transactional_id = options_.id;
  request.acks = -1;
  request.timeout_ms = 2000;
  auto& topic = request.topics.emplace_back();
  topic.name = record.at.topic;
  auto& partition = topic.partitions.emplace_back();
  partition.index = record.at.partition;
  partition.records = kafka::payload{bytes::take(builder.finish(identity_))};
  ask(
      record.at, request,
      [this, &plan, index, next](int16_t code, const auto& answer, bool /*repeated*/) {
        if (code == unknown_producer_id && like_librdkafka_) return abort_and_bump_epoch(next);
        if (code != 0) return init(true, next);
        history_.stored(plan, index, answer.topics.at(0).partitions.at(0).base_offset);
        add_partition(plan, index + 1, next);
      },
      [this, &plan, at = record.at, next] { return abort_instead_of_retry(plan, at, next); });
}

// The purged batch may be stored, or may still arrive.
bool kafka_transactions::abort_instead_of_retry(planned_transaction& plan, const place& at,
                                                const next_step& next) {
  using ending = planned_transaction::ending;
  if (!like_librdkafka_ || plan.ends == ending::abandon) return false;
  if (plan.ends == ending::commit && !chance(decisions_, 40)) return false;
  --sequences_.at(at);
  plan.ends = ending::abort;
  finish(plan, next);
  return true;
}

// librdkafka ends the transaction in the old epoch, and only then asks for the next one.
void kafka_transactions::abort_and_bump_epoch(const next_step& next) {
  auto request = request_with_identity<kafka::end_txn_request>();
  request.committed = false;
  ask(coordinator::transaction, request,
      [this, next](int16_t /*code*/, const auto& /*answer*/, bool /*repeated*/) { init(true, next); });
}

void kafka_transactions::add_group(planned_transaction& plan, const next_step& next) {
  if (!plan.counter) return finish(plan, next);
  if (version_2_) return send_offset(plan, next);
  auto request = request_with_identity<kafka::add_offsets_to_txn_request>();
  request.group_id = options_.id;
  ask(coordinator::transaction, request,
      [this, &plan, next](int16_t code, const auto& /*answer*/, bool /*repeated*/) {
        code == 0 ? send_offset(plan, next) : init(true, next);
      });
}

void kafka_transactions::send_offset(planned_transaction& plan, const next_step& next) {
  auto request = request_with_identity<kafka::txn_offset_commit_request>();
  request.group_id = options_.id;
  auto& topic = request.topics.emplace_back();
  topic.name = counter_place.topic;
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index = counter_place.partition;
  partition.committed_offset = plan.counter.value_or(0);
  ask(coordinator::group, request,
      [this, &plan, next](int16_t code, const auto& /*answer*/, bool /*repeated*/) {
        code == 0 ? finish(plan, next) : init(true, next);
      });
}

void kafka_transactions::finish(planned_transaction& plan, const next_step& next) {
  if (plan.ends == planned_transaction::ending::abandon) return next(false);
  program_.after(plan.pause, [this, &plan, next] {
    auto request = request_with_identity<kafka::end_txn_request>();
    request.committed = plan.commit_sent = plan.ends == planned_transaction::ending::commit;
    ask(coordinator::transaction, request,
        [this, &plan, next](int16_t code, const auto& answer, bool repeated) {
          if (code == 0 && plan.commit_sent) history_.committed(plan, "its commit was acknowledged");
          if (code == invalid_txn_state || (code != 0 && !repeated))
            history_.aborted(plan, joined("EndTxn was answered with error ", code));
          if (code != 0) return init(true, next);
          if (version_2_) set_identity(answer.producer_id, answer.producer_epoch);
          next(true);
        });
  });
}

// -- the reader ---

kafka_committed_reader::kafka_committed_reader(program& in, const history& past,
                                               transaction_history& transactions,
                                               kafka_session_options session, int32_t partitions,
                                               bool asks_uncommitted)
    : program_(in), past_(past), history_(transactions), cluster_(in, past, std::move(session)),
      asks_uncommitted_(asks_uncommitted) {
  cluster_.begin();
  for (int32_t i = 0; i < partitions; ++i) {
    fetch({kept_topic, i}, 0);
    fetch({compacted_transactions_topic, i}, 0);
  }
}

void kafka_committed_reader::fetch(const place& at, int64_t from) {
  auto& random = program_.of().random().workload;
  auto go_on = [this, at, &random](int64_t next, bool failed) {
    if (failed) cluster_.refresh();
    const auto pause = around(random, (failed ? 200 : 60) * millisecond);
    program_.after(pause, [this, at, next = chance(random, 1) ? 0 : next] { fetch(at, next); });
  };
  auto* replica = cluster_.replica_of(at);
  if (replica == nullptr) return go_on(from, true);
  kafka::fetch_request request;
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  request.isolation_level = asks_uncommitted_ ? 0 : 1;
  auto& topic = request.topics.emplace_back();
  topic.topic = at.topic;
  auto& partition = topic.partitions.emplace_back();
  partition.partition = at.partition;
  partition.fetch_offset = from;
  partition.partition_max_bytes = chance(random, 30) ? 1000 : 100'000;
  program_.run(cluster_.fetch(*replica, request)
                   .then([this, at, from, go_on](const result<kafka::fetch_response>& got) {
                     if (!got || error_number_in(*got) != 0) return go_on(from, true);
                     go_on(take(at, from, got->topics.at(0).partitions.at(0)), false);
                   }));
}

int64_t kafka_committed_reader::take(const place& at, int64_t from,
                                     const kafka::fetch_response::topic::partition& answer) {
  listed_aborts listed;
  if (answer.aborted_transactions)
    for (const auto& range : *answer.aborted_transactions)
      listed.emplace(range.first_offset, range.producer_id);
  java_abort_filter java{listed};
  librdkafka_abort_filter librdkafka{listed};
  std::vector<read_record> by_java, by_librdkafka;
  auto end = from;
  const auto data = answer.records ? answer.records->view() : byte_view{};
  for (byte_view rest = data; !rest.empty();) {
    const auto header = parse_batch_header(rest).value();
    const auto batch = rest.first(header.size());
    rest = rest.subspan(batch.size());
    end = std::max(end, header.next_offset().value());
    const auto marker = read_marker(batch);
    const bool is_abort_marker = marker && !marker->commit;
    if (java.delivers(header, is_abort_marker)) append_read_records(header, batch, from, by_java);
    if (librdkafka.delivers(header, is_abort_marker)) append_read_records(header, batch, from, by_librdkafka);
  }
  history_.read(at, from, end, by_java);
  history_.read(at, from, end, by_librdkafka);
  // The history cannot tell a hidden record from one that compaction or retention has removed.
  if (!std::ranges::equal(by_java, by_librdkafka, {}, &read_record::offset, &read_record::offset)
      && !past_.any_damaged())
    program_.of().fail(transaction_history::atomicity,
                       joined("a fetch of ", at.topic, "[", at.partition, "] at offset ", from,
                              " gives Java ", by_java.size(), " committed records, and librdkafka ",
                              by_librdkafka.size()));
  return end;
}

} // namespace pessoa::sim
