#include "node/rpc/consumer.hpp"

#include "api/read_locality.hpp"
#include "node/rpc/call_rights.hpp"
#include "node/rpc/key_calls.hpp"
#include "node/rpc/pending_outcomes.hpp"
#include "node/rpc/queue_work.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/cancellation.hpp"

namespace pessoa::node {

namespace {

template <class Fetched, class Builder>
void write_marks(const Fetched& fetched, Builder out) {
  out.setTombstonesEnd(fetched.purged.tombstones_end.value());
  out.setUnclassifiedEnd(fetched.purged.unclassified_end.value());
  out.setCleanedByAll(fetched.cleaned_by_all.value());
}

void write_records(const api::fetched_records& fetched, const fetch_request& request,
                   wire::FetchedRecords::Builder out) {
  auto& page = fetched.page;
  auto records = out.initRecords(static_cast<unsigned>(page.records.size()));
  for (unsigned i = 0; i < records.size(); ++i)
    write_record(page.records[i], records[i]);
  auto next = out.initNext();
  wire::write(request.topic, next.initTopic());
  next.setPartition(request.partition.value());
  next.setOffset(page.next.value());
  next.setEpoch((page.last_epoch != no_epoch ? page.last_epoch : request.epoch_before).value());
  out.setHighWatermark(fetched.high_watermark.value());
  out.setLogStart(fetched.log_start.value());
  out.setLastStable(fetched.last_stable.value());
  out.setDownloading(fetched.downloading);
  write_marks(fetched, out);
}

void write_aborted(const std::vector<aborted_range>& ranges, wire::Fetched::Builder out) {
  if (ranges.empty()) return;
  auto list = out.initAborted(static_cast<unsigned>(ranges.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setProducerId(ranges[i].producer.value());
    list[i].setFirst(ranges[i].first.value());
    list[i].setMarker(ranges[i].marker.value());
  }
}

// The bytes for one answer: everything that was read, or the requested part of a batch that is larger than
// an answer.
result<bytes> part_of(const bytes& all, const std::optional<size_t>& at) {
  static_assert(fetch_bytes_max <= rpc_part_bytes_max);
  if (all.size() <= rpc_part_bytes_max) return all;
  if (!at)
    return error{ec::message_too_large, "the next batch has " + std::to_string(all.size())
                                            + " bytes, and this client takes at most "
                                            + std::to_string(rpc_part_bytes_max)
                                            + ": read it with a newer one, or with a Kafka client"};
  if (*at >= all.size())
    return error{ec::invalid_argument, "the batch has " + std::to_string(all.size())
                                           + " bytes, and none from byte " + std::to_string(*at) + " on"};
  // A slice would keep the whole batch in memory until the client reads, and count only as the part.
  return bytes::copy(all.view().subspan(*at, std::min(rpc_part_bytes_max, all.size() - *at)));
}

// Where the log was truncated, if that is why the leader has refused the fetch; otherwise the refusal.
kj::Promise<result<offset>> find_truncation(api::front& node, const fetch_request& asked,
                                            const error& refusal) {
  const auto routes = node.routes();
  const auto* route = routes->find_partition({asked.topic, asked.partition});
  if ((refusal.code != ec::offset_out_of_range && refusal.code != ec::invalid_argument) || route == nullptr
      || !asked.detects_truncation || asked.epoch_before <= no_epoch || asked.epoch_before >= route->epoch)
    return result<offset>{refusal};
  auto query = std::make_shared<actors::epoch_query>();
  query->epoch = asked.epoch_before;
  return node.find_epoch_end(asked.topic, asked.partition, std::move(query))
      .then([from = asked.from, refusal](const result<protocol::epoch_end>& found) -> result<offset> {
        if (!found) return found.error();
        if (found->end == no_offset || found->end >= from) return refusal;
        return found->end;
      });
}

// A client that does not ask for the check may keep an old epoch when it seeks. The leader's refusal shows that the epoch is
// not newer than its own, which is all that such a client wants to know, so the fetch is repeated without it.
std::optional<fetch_request> without_old_epoch(fetch_request asked, const error& refusal) {
  if (asked.detects_truncation || asked.epoch_before == no_epoch || refusal.code != ec::invalid_argument)
    return std::nullopt;
  asked.epoch_before = no_epoch;
  return asked;
}

struct fetch_kind {
  struct value {
    actors::fetched read;
    pessoa::bytes part;                   // of `read.batches`
    std::optional<error> truncation = {}; // then only `read.next` counts
  };
  using outcomes = wire::FetchOutcomes;
  static constexpr duration linger{0};

  static size_t bytes(const value& got) {
    return got.part.size() + got.read.aborted.size() * sizeof(aborted_range);
  }
  static size_t copied_bytes(const value& got) {
    return bytes(got) - got.part.size() + data_writer::copied_bytes(got.part);
  }
  // The client may have sent many fetches at once, so the bytes that wait for it are bounded here.
  static result<void> check(const rpc_caller& caller) { return caller.check_reads_responses(); }
  static void write(const value& got, wire::Fetched::Builder out, const data_writer& data) {
    const auto& read = got.read;
    out.adoptBatches(data.make(capnp::Orphanage::getForMessageContaining(out), got.part));
    if (got.part.size() < read.batches.size()) out.setBatchBytes(static_cast<uint32_t>(read.batches.size()));
    out.setHighWatermark(read.high_watermark.value());
    out.setLogStart(read.log_start.value());
    out.setNextOffset(read.next.value());
    out.setLastStable(read.stable_end().value());
    out.setReadReplica(read.read_replica.value());
    out.setDownloading(read.downloading);
    write_marks(read, out);
    write_aborted(read.aborted, out);
  }
  template <class Builder>
  static void write_outcome(const value& got, Builder out, const data_writer& data) {
    if (!got.truncation) return write(got, out.initResult(), data);
    wire::write_error(*got.truncation, out.initError());
    out.initResult().setNextOffset(got.read.next.value());
  }
  static result<value> refused(const error& why, const result<offset>& truncated_at) {
    if (!truncated_at) return truncated_at.error();
    value out{{}, {}, why};
    out.read.next = *truncated_at;
    return out;
  }
};

class consumer final : public guarded_server<wire::Consumer> {
public:
  explicit consumer(std::shared_ptr<rpc_caller> caller)
      : guarded_server(*caller), caller_(std::move(caller)) {}

  kj::Promise<void> fetch(FetchContext context) override {
    auto asked = read_fetch_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    if (auto reads = caller_->check_reads_responses(); !reads) return fail(context, reads.error());
    if (auto leader = caller_->leader_elsewhere(asked->topic, asked->partition);
        leader && !locality_of(*asked).in_rack) {
      allow_cancellation(context);
      auto relayed =
          caller_->others.sessions().ask(leader, context, relay_timeout(*asked), ec::leader_not_available,
                                         [context](wire::Session::Client there) mutable {
                                           auto request =
                                               there.consumerRequest().send().getConsumer().fetchRequest();
                                           request.setRequest(context.getParams().getRequest());
                                           return request.send();
                                         });
      return relayed.then([this, context]() mutable { return pause_for_results(context); });
    }
    auto place = caller_->park();
    if (!place) return fail(context, place.error());

    context.releaseParams();
    allow_cancellation(context);
    return read(*asked)
        .then([this, context](result<fetch_kind::value> got) mutable {
          if (!got) return refuse(context, got.error());
          if (auto reads = fetch_kind::check(*caller_); !reads) return refuse(context, reads.error());
          capnp::MessageSize size{fetch_kind::copied_bytes(*got) / sizeof(capnp::word) + 64, 0};
          const auto data = caller_->connection->begin_response([&] { context.getResults(size); });
          fetch_kind::write_outcome(*got, context.getResults(), data);
        })
        .attach(std::move(*place));
  }

  kj::Promise<void> fetchMany(FetchManyContext context) override {
    auto asked = read_fetch_requests(context.getParams().getRequests());
    if (!asked) return fail(context, asked.error());
    if (auto reads = caller_->check_reads_responses(); !reads) return fail(context, reads.error());
    context.releaseParams();
    auto pending = kj::refcounted<pending_outcomes<fetch_kind>>(caller_);
    for (const auto& one : *asked)
      pending->add([&] { return read(one, asked->size()); });
    return pending->respond(context);
  }

  kj::Promise<void> fetchRecords(FetchRecordsContext context) override {
    auto asked = read_fetch_records_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    if (auto reads = caller_->check_reads_responses(); !reads) return fail(context, reads.error());
    allow_cancellation(context);
    auto range = asked->batches;
    if (auto leader = caller_->leader_elsewhere(range.topic, range.partition))
      return caller_->others.sessions()
          .ask(leader, context, relay_timeout(range), ec::leader_not_available,
               [context](wire::Session::Client there) mutable {
                 auto request = there.consumerRequest().send().getConsumer().fetchRecordsRequest();
                 request.setRequest(context.getParams().getRequest());
                 return request.send();
               })
          .then([this, context]() mutable { return pause_for_results(context); });
    auto parked = caller_->park();
    if (!parked) return fail(context, parked.error());
    context.releaseParams();
    return read_records(range, asked->page)
        .then([this, context, range](result<api::fetched_records> fetched) mutable {
          if (!fetched) return refuse(context, fetched.error());
          if (auto reads = caller_->check_reads_responses(); !reads) return refuse(context, reads.error());
          capnp::MessageSize size{fetched->page.bytes / sizeof(capnp::word) + 64, 0};
          write_records(*fetched, range, context.getResults(size).initResult());
        })
        .then([this, context]() mutable { return pause_for_results(context); })
        .attach(std::move(*parked));
  }

  kj::Promise<void> offset(OffsetContext context) override {
    auto asked = read_offset_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    if (auto leader = caller_->leader_elsewhere(asked->topic, asked->partition))
      return caller_->others.sessions().ask(
          leader, context, relay_margin, ec::leader_not_available,
          [context](wire::Session::Client there) mutable {
            auto request = there.consumerRequest().send().getConsumer().offsetRequest();
            request.setRequest(context.getParams().getRequest());
            return request.send();
          });
    auto query = std::make_shared<actors::offset_query>();
    query->at = place_of(asked->at);
    query->time = asked->time;
    query->committed = asked->committed;
    return caller_->to.find_offset(asked->topic, asked->partition, std::move(query))
        .then([context](result<actors::offset_answer> outcome) mutable {
          if (!outcome) return refuse(context, outcome.error());
          auto out = context.getResults().initResult();
          out.setOffset(outcome->at.value());
          out.setTimestamp(outcome->time.value());
          out.setEpoch(outcome->epoch.value());
          out.setLogEnd(outcome->log_end.value());
        });
  }

  kj::Promise<void> work(WorkContext context) override { return node::work(caller_, context); }
  kj::Promise<void> retryLetters(RetryLettersContext context) override {
    return retry_letters(*caller_, context);
  }
  kj::Promise<void> retrySelectedLetters(RetrySelectedLettersContext context) override {
    return retry_selected_letters(*caller_, context);
  }
  kj::Promise<void> discardLetters(DiscardLettersContext context) override {
    return discard_letters(*caller_, context);
  }

  kj::Promise<void> get(GetContext context) override {
    return get_keys(*caller_, context).then([this, context]() mutable { return pause_for_results(context); });
  }
  kj::Promise<void> history(HistoryContext context) override {
    return read_history(*caller_, context).then([this, context]() mutable {
      return pause_for_results(context);
    });
  }

private:
  // A quota delays the answer, not the connection, which also carries heartbeats.
  kj::Promise<result<fetch_kind::value>> read(const fetch_request& asked, size_t readers = 1) {
    using outcome = result<fetch_kind::value>;
    return caller_->to.fetch(asked.topic, asked.partition, command_for(asked, readers, asked.part_at))
        .then([this, alive = thisCap(), caller = caller_, asked,
               readers](result<actors::fetched> read) -> kj::Promise<outcome> {
          if (const auto again = read ? std::nullopt : without_old_epoch(asked, read.error()))
            return this->read(*again, readers);
          if (!read)
            return find_truncation(caller->to, asked, read.error())
                .then([why = read.error()](const result<pessoa::offset>& at) {
                  return fetch_kind::refused(why, at);
                });
          const auto part = part_of(read->batches, asked.part_at);
          if (!part) return outcome{part.error()};
          outcome got = fetch_kind::value{std::move(*read), *part};
          const auto pause =
              part->empty() ? duration{0} : caller->to.charge(quota_kind::consume_bytes, part->size());
          if (pause == duration{0}) return got;
          return caller->to.after(pause).then([got = std::move(got)]() mutable { return std::move(got); });
        });
  }

  // Goes back to where the log was truncated, if the position lies beyond that.
  kj::Promise<result<api::fetched_records>> read_records(const fetch_request& asked,
                                                         const page_limits& limits) {
    using outcome = result<api::fetched_records>;
    auto read_again = [this, again = asked,
                       limits](const result<pessoa::offset>& from) mutable -> kj::Promise<outcome> {
      if (!from) return outcome{from.error()};
      again.from = *from;
      return read_records(again, limits);
    };
    return caller_->to.fetch_records(asked.topic, asked.partition, command_for(asked), limits)
        .then([this, asked, limits, read_again](outcome got) mutable -> kj::Promise<outcome> {
          if (got) return got;
          if (const auto again = without_old_epoch(asked, got.error())) return read_records(*again, limits);
          return find_truncation(caller_->to, asked, got.error()).then(std::move(read_again));
        });
  }

  template <class Context>
  kj::Promise<void> pause_for_results(Context& context) {
    if (caller_->to.routes()->access->quotas.empty()) return kj::READY_NOW;
    const auto pause = caller_->to.charge(quota_kind::consume_bytes,
                                          context.getResults().totalSize().wordCount * sizeof(capnp::word));
    return pause == duration{0} ? kj::READY_NOW : caller_->to.after(pause);
  }

  [[nodiscard]] std::shared_ptr<actors::fetch_command>
  command_for(const fetch_request& request, size_t readers = 1, std::optional<size_t> part_at = {}) const {
    auto command = std::make_shared<actors::fetch_command>();
    if (part_at) command->part_end = *part_at + rpc_part_bytes_max;
    command->from = request.from;
    command->epoch_before = request.epoch_before;
    command->bytes_max = caller_->to.read_allowance(request.bytes_max, readers);
    command->bytes_min = command->bytes_max < request.bytes_max
                             ? std::min<size_t>(request.bytes_min, command->bytes_max)
                             : request.bytes_min;
    command->deadline = caller_->to.deadline_in(request.wait_ms);
    command->committed = request.committed;
    command->with_aborted = request.with_aborted;
    command->locality = locality_of(request);
    return command;
  }
  [[nodiscard]] actors::read_locality locality_of(const fetch_request& request) const {
    if (request.rack.empty()) return {};
    return api::locate_read(*caller_->to.routes(), caller_->to.self(), {request.topic, request.partition},
                            request.rack, [this](const node_registered& node) {
                              return !rpc_address_on(caller_->node.listener, node).empty();
                            });
  }
  static duration relay_timeout(const fetch_request& request) {
    return std::chrono::milliseconds{std::min(request.wait_ms, api::wait_ms_max)} + relay_margin;
  }

  static actors::offset_query::place place_of(offset_request::place at) {
    switch (at) {
    case offset_request::place::start:
      return actors::offset_query::place::start;
    case offset_request::place::end:
      return actors::offset_query::place::end;
    case offset_request::place::time:
      break;
    }
    return actors::offset_query::place::time;
  }

  std::shared_ptr<rpc_caller> caller_;
};

} // namespace

wire::Consumer::Client make_consumer(std::shared_ptr<rpc_caller> caller) {
  return kj::heap<consumer>(std::move(caller));
}

} // namespace pessoa::node
