#include "node/rpc/consumer.hpp"

#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"

namespace pessoa::node {

namespace {

capnp::Data::Reader data_of(const std::string& value) { return text(value).asBytes(); }

void write_record(const decoded_record& record, wire::FetchedRecord::Builder out) {
  out.setOffset(record.at.value());
  out.setEpoch(record.epoch.value());
  out.setTimestamp(record.time.value());
  if (record.key) out.getKey().setSome(data_of(*record.key));
  if (record.value) out.getValue().setSome(data_of(*record.value));
  if (record.headers.empty()) return;
  auto headers = out.initHeaders(static_cast<unsigned>(record.headers.size()));
  for (unsigned i = 0; i < headers.size(); ++i) {
    auto& header = record.headers[i];
    headers[i].setKey(text(header.key));
    if (header.value) headers[i].getValue().setSome(data_of(*header.value));
  }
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

class consumer final : public wire::Consumer::Server {
public:
  explicit consumer(std::shared_ptr<rpc_caller> caller) : caller_(std::move(caller)) {}

  kj::Promise<void> fetch(FetchContext context) override {
    auto asked = read_fetch_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    if (reads_too_slowly()) return fail(context, slow_reader());
    if (auto leader = caller_->leader_elsewhere(asked->topic, asked->partition)) {
      context.allowCancellation();
      return caller_->others.sessions().ask(leader, context, relay_timeout(*asked), ec::leader_not_available,
                                            [context](wire::Session::Client there) mutable {
                                              auto request =
                                                  there.consumerRequest().send().getConsumer().fetchRequest();
                                              request.setRequest(context.getParams().getRequest());
                                              return request.send();
                                            });
    }
    auto place = caller_->park();
    if (!place) return fail(context, place.error());

    context.releaseParams();
    context.allowCancellation();
    return caller_->to.fetch(asked->topic, asked->partition, command_for(*asked))
        .then([this, context, part_at = asked->part_at](result<actors::fetched> outcome) mutable {
          // The client may have sent many fetches at once, so the bytes that wait for it are bounded here.
          if (outcome && reads_too_slowly()) outcome = slow_reader();
          if (!outcome) return refuse(context, outcome.error());
          auto& got = *outcome;
          auto sent = part_of(got.batches, part_at);
          if (!sent) return refuse(context, sent.error());
          auto out =
              context.getResults(capnp::MessageSize{sent->size() / sizeof(capnp::word) + 64, 0}).initResult();
          auto data = out.initBatches(static_cast<unsigned>(sent->size()));
          if (!sent->empty()) std::memcpy(data.begin(), sent->data(), sent->size());
          if (sent->size() < got.batches.size()) out.setBatchBytes(static_cast<uint32_t>(got.batches.size()));
          out.setHighWatermark(got.high_watermark.value());
          out.setLogStart(got.log_start.value());
          out.setNextOffset(got.next.value());
          out.setLastStable(got.stable_end().value());
          write_aborted(got.aborted, out);
        })
        .attach(std::move(*place));
  }

  kj::Promise<void> fetchRecords(FetchRecordsContext context) override {
    auto asked = read_fetch_records_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    if (reads_too_slowly()) return fail(context, slow_reader());
    context.allowCancellation();
    auto range = asked->batches;
    if (auto leader = caller_->leader_elsewhere(range.topic, range.partition))
      return caller_->others.sessions().ask(
          leader, context, relay_timeout(range), ec::leader_not_available,
          [context](wire::Session::Client there) mutable {
            auto request = there.consumerRequest().send().getConsumer().fetchRecordsRequest();
            request.setRequest(context.getParams().getRequest());
            return request.send();
          });
    auto parked = caller_->park();
    if (!parked) return fail(context, parked.error());
    context.releaseParams();
    return caller_->to.fetch_records(range.topic, range.partition, command_for(range), asked->page)
        .then([this, context, range](result<api::fetched_records> fetched) mutable {
          if (fetched && reads_too_slowly()) fetched = slow_reader();
          if (!fetched) return refuse(context, fetched.error());
          capnp::MessageSize size{fetched->page.bytes / sizeof(capnp::word) + 64, 0};
          write_records(*fetched, range, context.getResults(size).initResult());
        })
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

private:
  [[nodiscard]] std::shared_ptr<actors::fetch_command> command_for(const fetch_request& request) const {
    auto command = std::make_shared<actors::fetch_command>();
    command->from = request.from;
    command->epoch_before = request.epoch_before;
    command->bytes_min = request.bytes_min;
    command->bytes_max = request.bytes_max;
    command->deadline = caller_->to.deadline_in(request.wait_ms);
    command->committed = request.committed;
    return command;
  }
  static duration relay_timeout(const fetch_request& request) {
    return std::chrono::milliseconds{std::min(request.wait_ms, api::wait_ms_max)} + relay_margin;
  }

  // The bytes for one answer: everything that was read, or the requested part of a batch that is larger than
  // an answer.
  static result<byte_view> part_of(const bytes& all, const std::optional<size_t>& at) {
    static_assert(fetch_bytes_max <= rpc_part_bytes_max);
    byte_view whole = all;
    if (whole.size() <= rpc_part_bytes_max) return whole;
    if (!at)
      return error{ec::message_too_large, "the next batch has " + std::to_string(all.size())
                                              + " bytes, and this client takes at most "
                                              + std::to_string(rpc_part_bytes_max)
                                              + ": read it with a newer one, or with a Kafka client"};
    if (*at >= all.size())
      return error{ec::invalid_argument, "the batch has " + std::to_string(all.size())
                                             + " bytes, and none from byte " + std::to_string(*at) + " on"};
    return whole.subspan(*at, std::min(rpc_part_bytes_max, all.size() - *at));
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
  [[nodiscard]] bool reads_too_slowly() const {
    return caller_->connection->outgoing_bytes() > unread_answers_bytes_max;
  }
  static error slow_reader() {
    return {ec::overloaded, "more than " + std::to_string(unread_answers_bytes_max)
                                + " bytes of responses are unread on this connection"};
  }

  std::shared_ptr<rpc_caller> caller_;
};

} // namespace

wire::Consumer::Client make_consumer(std::shared_ptr<rpc_caller> caller) {
  return kj::heap<consumer>(std::move(caller));
}

} // namespace pessoa::node
