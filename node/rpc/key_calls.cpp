#include "node/rpc/key_calls.hpp"

#include "api/rights.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/index_errors.hpp"

namespace pessoa::node {

namespace {

constexpr size_t key_call_words = 32; // without a size, Cap'n Proto clears 8 KiB for each response

struct keyed_call {
  topic_id topic;
  uint32_t wait_ms = 0;
  int64_t at_least = -1;

  [[nodiscard]] duration relay_timeout() const {
    return std::chrono::milliseconds{std::min(wait_ms, api::wait_ms_max)} + relay_margin;
  }
};

// The client may have seen the topic, or its setting, before this node has.
kj::Promise<result<void>> prepare_keyed_call(api::front& node, const keyed_call& call) {
  const auto routes = node.routes();
  const auto* topic = routes->find(call.topic);
  if (routes->index.value() >= call.at_least || (topic != nullptr && topic->config.index_keys))
    return node.prepare_lookups(call.topic);
  return node.applied(metadata_index{call.at_least}, call.wait_ms)
      .then([&node, call](const result<metadata_index>& index) -> kj::Promise<result<void>> {
        if (!index) return result<void>{error{ec::leader_not_available, index.error().message}};
        return node.prepare_lookups(call.topic);
      });
}

// Runs `serve` with the topic's number of partitions, once the caller may look keys up in it.
template <class Context, class Serve>
kj::Promise<void> with_key_index(rpc_caller& caller, Context context, const keyed_call& call, Serve serve) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return prepare_keyed_call(caller.to, call)
      .then([&caller, context, call,
             serve = std::move(serve)](const result<void>& prepared) mutable -> kj::Promise<void> {
        if (!prepared) return fail(context, prepared.error());
        const auto routes = caller.to.routes();
        const auto* topic = routes->find(call.topic);
        if (topic == nullptr) return fail(context, api::no_topic_with_id(call.topic));
        return serve(static_cast<int32_t>(topic->partitions.size()));
      })
      .attach(std::move(*parked));
}

// -- get ---

decoded_record read_fetched_record(wire::FetchedRecord::Reader in) {
  const auto copy = [](auto data) {
    return data.isSome() ? std::optional{std::string{data.getSome().begin(), data.getSome().end()}}
                         : std::nullopt;
  };
  decoded_record out{offset{in.getOffset()}, leader_epoch{in.getEpoch()}, timestamp{in.getTimestamp()},
                     copy(in.getKey()),      copy(in.getValue()),         {}};
  for (const auto header : in.getHeaders())
    out.headers.push_back({text_of(header.getKey()), copy(header.getValue())});
  return out;
}

// One call's keys, of any partitions. A few partitions are asked at a time, which bounds the memory for their answers.
class key_lookup {
public:
  key_lookup(rpc_caller& caller, const keyed_call& call, std::vector<std::string> keys, int32_t partitions)
      : caller_(caller), call_(call), deadline_(caller.to.deadline_in(call.wait_ms)), entries_(keys.size()) {
    for (size_t i = 0; i < keys.size(); ++i) {
      entries_[i].partition = partition_of_key(as_bytes(keys[i]), partitions);
      auto& part = unasked_[entries_[i].partition];
      part.places.push_back(i);
      part.keys.push_back(std::move(keys[i]));
    }
  }

  kj::Promise<result<void>> run() {
    constexpr size_t partitions_in_parallel = 8;
    kj::Vector<kj::Promise<void>> asked;
    while (!unasked_.empty() && !is_full_ && asked.size() < partitions_in_parallel) {
      auto next = unasked_.extract(unasked_.begin());
      asked.add(ask(next.key(), std::move(next.mapped().keys))
                    .then([this, places = std::move(next.mapped().places)](result<newest_records> found) {
                      take(places, std::move(found));
                    }));
    }
    if (asked.empty()) return result<void>{};
    return kj::joinPromises(asked.releaseAsArray()).then([this]() -> kj::Promise<result<void>> {
      return outcome_ ? run() : outcome_;
    });
  }

  void write(get_context& context) const {
    auto out = context
                   .getResults(capnp::MessageSize{
                       bytes_ / sizeof(capnp::word) + 4 * entries_.size() + key_call_words, 0})
                   .initEntries(static_cast<unsigned>(entries_.size()));
    for (unsigned i = 0; i < out.size(); ++i) {
      out[i].setPartition(entries_[i].partition.value());
      if (!entries_[i].is_answered) out[i].setOmitted();
      if (entries_[i].record) write_record(*entries_[i].record, out[i].initRecord());
    }
  }

private:
  struct entry {
    partition_id partition;
    bool is_answered = false;
    std::optional<decoded_record> record = {};
  };
  struct keys_of_partition {
    std::vector<size_t> places;
    std::vector<std::string> keys;
  };

  kj::Promise<result<newest_records>> ask(partition_id partition, std::vector<std::string> keys) {
    if (const auto leader = caller_.leader_elsewhere(call_.topic, partition))
      return forward(leader, std::move(keys));
    return caller_.to.look_up({call_.topic, partition}, find_newest{std::move(keys)}, deadline_)
        .then([](result<index_answer> answer) -> result<newest_records> {
          PESSOA_CHECK(answer);
          return std::get<newest_records>(std::move(*answer));
        });
  }

  kj::Promise<result<newest_records>> forward(const std::shared_ptr<other_node>& leader,
                                              std::vector<std::string> keys) {
    auto send = [call = call_, keys = std::move(keys),
                 index = caller_.to.routes()->index](wire::Session::Client session) {
      auto request = session.consumerRequest().send().getConsumer().getRequest();
      wire::write(call.topic, request.initTopic());
      request.setWaitMs(call.wait_ms);
      request.setAtLeast(index.value());
      auto list = request.initKeys(static_cast<unsigned>(keys.size()));
      for (unsigned i = 0; i < list.size(); ++i)
        list.set(i, text(keys[i]).asBytes());
      return request.send();
    };
    const auto read = [](wire::Consumer::GetResults::Reader answer) {
      newest_records out;
      for (const auto found : answer.getEntries()) {
        if (found.isOmitted()) break;
        out.records.push_back(found.isRecord() ? std::optional{read_fetched_record(found.getRecord())}
                                               : std::nullopt);
      }
      return out;
    };
    return caller_.others.sessions().request<newest_records>(leader, call_.relay_timeout(),
                                                             ec::leader_not_available, std::move(send), read);
  }

  void take(const std::vector<size_t>& places, result<newest_records> found) {
    if (!found) {
      outcome_ = found.error();
      return;
    }
    for (size_t i = 0; i < std::min(places.size(), found->records.size()) && !is_full_; ++i) {
      auto& record = found->records[i];
      const auto bytes = record ? page_bytes(*record) : 0;
      is_full_ = bytes_ > 0 && bytes_ + bytes > fetch_bytes_max;
      if (is_full_) return;
      bytes_ += bytes;
      entries_[places[i]].is_answered = true;
      entries_[places[i]].record = std::move(record);
    }
  }

  rpc_caller& caller_;
  const keyed_call call_;
  const instant deadline_;
  std::vector<entry> entries_;
  std::map<partition_id, keys_of_partition> unasked_;
  size_t bytes_ = 0;
  bool is_full_ = false;
  result<void> outcome_;
};

// -- history ---

void write_history(const key_history& found, partition_id partition, wire::HistoryPage::Builder out) {
  out.setPartition(partition.value());
  out.setNext(found.next.value());
  out.setMore(found.has_more);
  out.setMayLackRecords(found.may_lack_records);
  auto records = out.initRecords(static_cast<unsigned>(found.records.size()));
  for (unsigned i = 0; i < records.size(); ++i)
    write_record(found.records[i], records[i]);
}

kj::Promise<void> serve_history(rpc_caller& caller, history_context context, const keyed_call& call,
                                int32_t partitions) {
  const auto in = context.getParams();
  std::string key{in.getKey().begin(), in.getKey().end()};
  const auto partition = partition_of_key(as_bytes(key), partitions);
  if (const auto leader = caller.leader_elsewhere(call.topic, partition))
    return caller.others.sessions().ask(
        leader, context, call.relay_timeout(), ec::leader_not_available,
        [context, index = caller.to.routes()->index](wire::Session::Client there) mutable {
          const auto asked = context.getParams();
          auto request = there.consumerRequest().send().getConsumer().historyRequest();
          request.setTopic(asked.getTopic());
          request.setKey(asked.getKey());
          request.setFrom(asked.getFrom());
          request.setRecordsMax(asked.getRecordsMax());
          request.setWaitMs(asked.getWaitMs());
          request.setAtLeast(index.value());
          return request.send();
        });
  find_history what{std::move(key), offset{in.getFrom()},
                    std::min<size_t>(in.getRecordsMax(), history_records_max)};
  return caller.to.look_up({call.topic, partition}, std::move(what), caller.to.deadline_in(call.wait_ms))
      .then([context, partition](const result<index_answer>& answer) mutable {
        if (!answer) return refuse(context, answer.error());
        write_history(std::get<key_history>(*answer), partition, context.getResults().initPage());
      });
}

// -- appendIf ---

error condition_has_failed(offset expected, offset present) {
  const auto wanted = expected == no_offset ? std::string{"to be absent"} : joined("at offset ", expected);
  return {ec::condition_failed,
          joined("the key was expected ", wanted, ", but ",
                 present == no_offset ? std::string{"it is absent"}
                                      : joined("its newest record is at offset ", present))};
}

void write_appended(const protocol::produced& done, partition_id partition, offset expected,
                    append_if_context& context) {
  using conflict = protocol::produced::conflict_kind;
  auto out = context.getResults(capnp::MessageSize{key_call_words, 0});
  out.setPartition(partition.value());
  if (done.conflict != conflict::none) {
    wire::write_error(condition_has_failed(expected, done.base), out.initError());
    out.initConflict().setPresent(done.base.value());
    return out.getConflict().setIsFinal(done.conflict == conflict::for_good);
  }
  auto stored = out.initResult();
  stored.setBaseOffset(done.base.value());
  stored.setAppendTime(done.append_time.value());
  stored.setLogStart(done.log_start.value());
  stored.setDuplicate(done.duplicate);
}

kj::Promise<void> serve_append(rpc_caller& caller, append_if_context context, const keyed_call& call,
                               append_if_request asked, int32_t partitions) {
  const auto partition = partition_of_key(as_bytes(asked.key), partitions);
  if (const auto leader = caller.leader_elsewhere(call.topic, partition))
    return caller.others.sessions().ask(
        leader, context, call.relay_timeout(), ec::unknown_result,
        [context, index = caller.to.routes()->index](wire::Session::Client there) mutable {
          auto request = there.producerRequest().send().getProducer().appendIfRequest();
          request.setRequest(context.getParams().getRequest());
          request.getRequest().setAtLeast(index.value());
          return request.send();
        });
  context.releaseParams();
  api::produce_request request;
  request.to = {call.topic, partition};
  request.size = asked.batch.size();
  request.batch = std::make_shared_for_overwrite<uint8_t[]>(request.size);
  std::ranges::copy(asked.batch, request.batch.get());
  request.charge = std::make_shared<byte_budget::ticket>(caller.connection->budget()->take(request.size));
  request.deadline = caller.to.deadline_in(call.wait_ms);
  request.condition = std::make_shared<const actors::append_condition>(
      actors::append_condition{std::move(asked.key), asked.expected});
  return caller.to.produce(std::move(request))
      .then([context, partition, expected = asked.expected](const result<protocol::produced>& done) mutable {
        done ? write_appended(*done, partition, expected, context) : refuse(context, done.error());
      });
}

} // namespace

kj::Promise<void> get_keys(rpc_caller& caller, get_context context) {
  const auto in = context.getParams();
  auto keys = read_keys(in.getKeys());
  if (!keys) return fail(context, keys.error());
  const keyed_call call{wire::read<topic_id>(in.getTopic()), in.getWaitMs(), in.getAtLeast()};
  return with_key_index(
      caller, context, call, [&caller, context, call, keys = std::move(*keys)](int32_t partitions) mutable {
        auto lookup = kj::heap<key_lookup>(caller, call, std::move(keys), partitions);
        auto done = lookup->run().then([context, &lookup = *lookup](const result<void>& outcome) mutable {
          outcome ? lookup.write(context) : refuse(context, outcome.error());
        });
        return done.attach(kj::mv(lookup));
      });
}

kj::Promise<void> read_history(rpc_caller& caller, history_context context) {
  const auto in = context.getParams();
  if (auto valid = check_indexed_key(in.getKey().size()); !valid) return fail(context, valid.error());
  if (in.getFrom() < 0 || in.getRecordsMax() == 0)
    return fail(context, {ec::invalid_argument, "`from` must be 0 or more, and `recordsMax` 1 or more"});
  const keyed_call call{wire::read<topic_id>(in.getTopic()), in.getWaitMs(), in.getAtLeast()};
  return with_key_index(caller, context, call, [&caller, context, call](int32_t partitions) {
    return serve_history(caller, context, call, partitions);
  });
}

kj::Promise<void> append_if(rpc_caller& caller, append_if_context context) {
  const auto in = context.getParams().getRequest();
  auto asked = read_append_if_request(in, caller.to.time().wall());
  if (!asked) return fail(context, asked.error());
  const keyed_call call{wire::read<topic_id>(in.getTopic()), in.getTimeoutMs(), in.getAtLeast()};
  if (caller.to.routes()->find(call.topic) != nullptr)
    if (auto allowed = api::permit(caller.to, api::rights::produce, call.topic); !allowed)
      return fail(context, allowed.error());
  return with_key_index(
      caller, context, call,
      [&caller, context, call, asked = std::move(*asked)](int32_t partitions) mutable -> kj::Promise<void> {
        // Here, because a forwarded call reaches the leader as that of a node.
        auto allowed = api::permit(caller.to, api::rights::produce, call.topic);
        if (allowed) allowed = caller.to.check_quota(quota_kind::produce_bytes, api::quota_pause_max);
        if (!allowed) return fail(context, allowed.error());
        const auto pause = caller.to.charge(quota_kind::produce_bytes, asked.batch.size());
        auto served = serve_append(caller, context, call, std::move(asked), partitions);
        return pause == duration{0} ? kj::mv(served)
                                    : served.then([&caller, pause] { return caller.to.after(pause); });
      });
}

} // namespace pessoa::node
