#include "client/rpc/key_calls.hpp"

#include "client/core/due_header.hpp"
#include "client/rpc/wire_words.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

#include <limits>

namespace pessoa::client {

namespace {

constexpr size_t key_request_words = 32, lookup_bytes_max = 1U << 20U;

// A node answers before the client gives its connection up.
uint32_t wait_ms_of(const engine& core) {
  constexpr std::chrono::milliseconds most{5'000};
  return static_cast<uint32_t>(
      std::min(std::chrono::duration_cast<std::chrono::milliseconds>(core.config().request_timeout / 2), most)
          .count());
}

// Ends a call whose leader stays cut off. Where a majority of the nodes is up, the client finds a successor long before.
template <class T, class Ask>
auto until_cut_off(engine& core, Ask ask) {
  return [&core, ask = std::move(ask), since = std::make_shared<std::optional<instant>>()](
             link& at, const known_topic& topic) -> kj::Promise<result<T>> {
    return ask(at, topic).then([&core, since](result<T> answer) -> result<T> {
      constexpr duration patience = std::chrono::seconds{4};
      const auto began = std::exchange(*since, std::nullopt).value_or(core.now());
      if (answer || answer.error().reason != error_reason::leader_cut_off) return answer;
      *since = began;
      auto why = answer.error();
      core.leave_if_isolated(why);
      if (core.now() - began < patience) return why;
      why.code = ec::timed_out;
      why.category = error_category::environment;
      why.hint = "start the nodes that are down; 'pessoa status' names them";
      return why;
    });
  };
}

error lookup_error(wire::Error::Reader in) {
  auto why = error_of(in);
  if (why.code == ec::message_too_large) why.hint.clear(); // no setting helps, and the message has the way on
  return why;
}

keyed_record read_keyed_record(wire::FetchedRecord::Reader in, int32_t partition) {
  const auto copy = [](auto data) {
    return data.isSome() ? std::optional{std::string{data.getSome().begin(), data.getSome().end()}}
                         : std::nullopt;
  };
  keyed_record out{partition, in.getOffset(), in.getTimestamp(), copy(in.getValue())};
  for (const auto header : in.getHeaders())
    out.headers.push_back({text(header.getKey()), copy(header.getValue())});
  return out;
}

void write_appended_record(const record& from, wire::Record::Builder out) {
  out.setTimestamp(from.timestamp_ms.value_or(-1));
  if (from.value) out.getValue().setSome(text(*from.value).asBytes());
  auto headers = out.initHeaders(static_cast<unsigned>(from.headers.size()));
  for (unsigned i = 0; i < headers.size(); ++i) {
    headers[i].setKey(text(from.headers[i].key));
    if (from.headers[i].value) headers[i].getValue().setSome(text(*from.headers[i].value).asBytes());
  }
}

// With their timestamps and due headers, so that every attempt sends the same.
result<std::vector<record>> records_to_append(const conditional_append& append, const topic_info& topic,
                                              size_t bytes_max, timestamp now) {
  constexpr size_t framing_bytes = 32, wire_framing_bytes = 80; // of a record or a header
  if (append.records.empty()) return {ec::invalid_argument, "a conditional append needs at least one record"};
  if (append.expected.value_or(0) < 0)
    return {ec::invalid_argument, "the expected offset is negative: give none for a key that is absent"};
  PESSOA_CHECK(check_indexed_key(append.key.size()));
  auto out = append.records;
  size_t bytes = 0, parts = 0;
  for (auto& each : out) {
    if (each.key.value_or(append.key) != append.key || each.partition)
      return {ec::invalid_argument,
              "the records of a conditional append have its key, and no partition of their own"};
    each.timestamp_ms = each.timestamp_ms.value_or(now.value());
    if (*each.timestamp_ms < 0)
      return {ec::invalid_timestamp,
              joined("a record's timestamp is ", *each.timestamp_ms, " ms, before 1970")};
    if (each.delay || each.due_ms) {
      PESSOA_TRY(auto due, due_header_of(each, topic.name, due_horizon_of(topic), now));
      each.headers.push_back({std::string{due_header}, std::move(due)});
    }
    parts += 1 + each.headers.size();
    bytes += framing_bytes + append.key.size() + (each.value ? each.value->size() : 0);
    for (const auto& header : each.headers)
      bytes += framing_bytes + header.key.size() + (header.value ? header.value->size() : 0);
  }
  if (bytes > bytes_max)
    return {ec::message_too_large, joined("the records of a conditional append take ", bytes,
                                          " bytes, and max.request.size is ", bytes_max)};
  // A node closes the connection at a larger request, and every retry would end so.
  if (bytes + parts * (wire_framing_bytes - framing_bytes) > message_bytes_max)
    return {ec::message_too_large,
            joined("the ", out.size(), " records of a conditional append do not fit into one request")};
  return out;
}

} // namespace

kj::Promise<result<std::shared_ptr<key_calls>>> key_calls::open(engine& core, const std::string& topic) {
  return core.topic(topic).then(
      [&core](const result<known_topic>& known) -> result<std::shared_ptr<key_calls>> {
        PESSOA_CHECK(known);
        if (!has_setting(known->info, index_keys_setting))
          return index_is_missing(known->info.name, index_keys_setting);
        core.follow(known->info.name);
        return std::make_shared<key_calls>(*known);
      });
}

topic_partition key_calls::place_of(const std::string& key) const {
  return {name_, partition_of_key(as_bytes(key), partitions_).value()};
}

result<void> key_calls::check_is_same(const known_topic& topic) const {
  if (topic.id == id_ && std::ssize(topic.info.partitions) == partitions_) return {};
  error why{ec::unknown_topic_id,
            joined("topic ", pessoa::quoted(name_),
                   " was created again, or has gained partitions, since it was opened")};
  why.category = error_category::request;
  why.hint = "open it again, and forget the offsets of its keys";
  return why;
}

// -- lookups ---

struct key_calls::lookup {
  std::vector<std::string> keys;
  entries found;
};

kj::Promise<result<key_calls::entries>> key_calls::get(engine& core, std::vector<std::string> keys) {
  std::map<int32_t, std::vector<size_t>> places;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (auto valid = check_indexed_key(keys[i].size()); !valid) return result<entries>{valid.error()};
    places[partition_of_key(as_bytes(keys[i]), partitions_).value()].push_back(i);
  }
  const auto count = keys.size();
  const auto all = std::make_shared<lookup>(lookup{std::move(keys), entries(count)});
  auto asked = kj::heapArrayBuilder<kj::Promise<result<void>>>(places.size());
  for (auto& of_partition : places)
    asked.add(get_in_partition(core, all, std::move(of_partition.second)));
  return kj::joinPromises(asked.finish())
      .then([all](const kj::Array<result<void>>& outcomes) -> result<entries> {
        for (const auto& outcome : outcomes)
          PESSOA_CHECK(outcome);
        return std::move(all->found);
      });
}

kj::Promise<result<void>> key_calls::get_in_partition(engine& core, const std::shared_ptr<lookup>& all,
                                                      std::vector<size_t> places) {
  std::vector<size_t> first;
  size_t bytes = 0;
  while (first.size() < std::min(places.size(), keys_per_lookup_max) && bytes < lookup_bytes_max)
    bytes += all->keys[first.emplace_back(places[first.size()])].size() + 2 * sizeof(capnp::word);
  // It returns how many of the first keys have their entries.
  auto ask = [self = shared_from_this(), &core, all, first,
              bytes](link& at, const known_topic& topic) -> kj::Promise<result<size_t>> {
    if (auto same = self->check_is_same(topic); !same) return result<size_t>{same.error()};
    auto call =
        at.consumer().getRequest(capnp::MessageSize{bytes / sizeof(capnp::word) + key_request_words, 0});
    wire::write(topic.id, call.initTopic());
    call.setWaitMs(wait_ms_of(core));
    call.setAtLeast(core.metadata().index().value());
    auto list = call.initKeys(static_cast<unsigned>(first.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      list.set(i, text(all->keys[first[i]]).asBytes());
    return call.send().then([all, first](auto&& answer) -> result<size_t> {
      if (answer.hasError()) return lookup_error(answer.getError());
      size_t count = 0;
      for (const auto entry : answer.getEntries()) {
        if (entry.isOmitted() || count == first.size()) break;
        if (entry.isRecord())
          all->found[first[count]] = read_keyed_record(entry.getRecord(), entry.getPartition());
        ++count;
      }
      if (count == 0) return {ec::malformed_message, "the node has answered none of the keys"};
      return count;
    });
  };
  const auto at = place_of(all->keys[places.front()]);
  return core
      .ask_leader<size_t>("looking up a key of " + name_, link_role::consume, at,
                          until_cut_off<size_t>(core, std::move(ask)))
      .then([self = shared_from_this(), &core, all,
             places = std::move(places)](const result<size_t>& count) mutable -> kj::Promise<result<void>> {
        if (!count) return result<void>{count.error()};
        places.erase(places.begin(), places.begin() + static_cast<ptrdiff_t>(*count));
        return places.empty() ? result<void>{} : self->get_in_partition(core, all, std::move(places));
      });
}

kj::Promise<result<history_page>> key_calls::history(engine& core, const std::string& key, int64_t from,
                                                     size_t limit) {
  if (auto valid = check_indexed_key(key.size()); !valid) return result<history_page>{valid.error()};
  if (from < 0 || limit == 0)
    return result<history_page>{ec::invalid_argument,
                                "a history begins at an offset of 0 or more, and has a limit of 1 or more"};
  auto ask = [self = shared_from_this(), &core, key, from,
              limit](link& at, const known_topic& topic) -> kj::Promise<result<history_page>> {
    if (auto same = self->check_is_same(topic); !same) return result<history_page>{same.error()};
    auto call = at.consumer().historyRequest();
    wire::write(topic.id, call.initTopic());
    call.setKey(text(key).asBytes());
    call.setFrom(from);
    call.setRecordsMax(static_cast<uint32_t>(std::min(limit, history_records_max)));
    call.setWaitMs(wait_ms_of(core));
    call.setAtLeast(core.metadata().index().value());
    return call.send().then([](auto&& answer) -> result<history_page> {
      if (answer.hasError()) return lookup_error(answer.getError());
      const auto page = answer.getPage();
      history_page out{{}, page.getNext(), page.getMore(), page.getMayLackRecords()};
      for (const auto record : page.getRecords())
        out.records.push_back(read_keyed_record(record, page.getPartition()));
      return out;
    });
  };
  return core.ask_leader<history_page>("reading a key's history in " + name_, link_role::consume,
                                       place_of(key), until_cut_off<history_page>(core, std::move(ask)));
}

// -- conditional appends ---

struct key_calls::attempts {
  std::shared_ptr<const conditional_append> asked;
  lane on;
  std::vector<record> records = {}; // from the first attempt on
  int unanswered = 0;               // those that may have stored them

  result<delivery> take(wire::Producer::AppendIfResults::Reader answer) {
    if (!answer.hasError()) {
      const auto stored = answer.getResult();
      return delivery{answer.getPartition(), stored.getBaseOffset() + std::ssize(records) - 1,
                      stored.getAppendTime() >= 0 ? stored.getAppendTime() : *records.back().timestamp_ms};
    }
    auto why = error_of(answer.getError());
    if (!why.in_doubt()) --unanswered;
    if (why.code != ec::condition_failed) return why;
    if (answer.getConflict().getIsFinal()) unanswered = 0;
    if (answer.getConflict().getPresent() >= 0) why.present_offset = answer.getConflict().getPresent();
    return why;
  }

  [[nodiscard]] error final_error(error why) const {
    if (unanswered == 0) {
      if (why.in_doubt()) why.category = error_category::retriable;
      return why;
    }
    error unknown{ec::unknown_result,
                  "the records may have been stored by an attempt without an answer; after that, "
                      + why.message,
                  why.reason};
    unknown.attempts = why.attempts;
    unknown.last_causes = std::move(why.last_causes);
    unknown.hint = "read the key's history to see whether they are there";
    return unknown;
  }
};

kj::Promise<result<key_calls::lane>> key_calls::take_lane(engine& core) {
  if (!idle_lanes_.empty()) {
    const auto idle = idle_lanes_.back();
    idle_lanes_.pop_back();
    return result<lane>{idle};
  }
  return core.ask<lane>("getting a producer id", engine::repeat::always, [&core](link& at) {
    auto call = at.session().producerRequest();
    call.setIdempotent(true);
    return call.send().then([&core](auto&& answer) -> result<lane> {
      if (!answer.hasError()) return lane{answer.getProducerId()};
      auto why = error_of(answer.getError());
      core.leave_if_isolated(why);
      return why;
    });
  });
}

kj::Promise<result<delivery>> key_calls::send_append(engine& core, const std::shared_ptr<attempts>& append) {
  auto ask = [self = shared_from_this(), &core,
              append](link& at, const known_topic& topic) -> kj::Promise<result<delivery>> {
    if (auto same = self->check_is_same(topic); !same) return result<delivery>{same.error()};
    if (append->records.empty()) {
      auto records =
          records_to_append(*append->asked, topic.info, core.config().request_bytes_max, core.wall());
      if (!records) return result<delivery>{records.error()};
      append->records = std::move(*records);
    }
    auto call = at.producer().appendIfRequest(capnp::MessageSize{2 * key_request_words, 0});
    auto out = call.initRequest();
    wire::write(topic.id, out.initTopic());
    out.setKey(text(append->asked->key).asBytes());
    out.setExpected(append->asked->expected.value_or(-1));
    out.setTimeoutMs(wait_ms_of(core));
    out.setProducerId(append->on.producer);
    out.setProducerEpoch(append->on.epoch);
    out.setAtLeast(core.metadata().index().value());
    auto list = out.initRecords(static_cast<unsigned>(append->records.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      write_appended_record(append->records[i], list[i]);
    ++append->unanswered;
    return call.send().then([append](auto&& answer) { return append->take(answer); });
  };
  return core.ask_leader<delivery>("appending to a key of " + name_, link_role::produce,
                                   place_of(append->asked->key),
                                   until_cut_off<delivery>(core, std::move(ask)));
}

kj::Promise<result<delivery>> key_calls::append_if(engine& core,
                                                   const std::shared_ptr<const conditional_append>& append) {
  return take_lane(core).then([self = shared_from_this(), &core,
                               append](const result<lane>& taken) -> kj::Promise<result<delivery>> {
    auto tried = std::make_shared<attempts>(attempts{append, taken ? *taken : lane{}});
    if (!taken) return result<delivery>{tried->final_error(taken.error())};
    return self->send_append(core, tried).then([self, tried](result<delivery> stored) -> result<delivery> {
      if (const auto [producer, epoch] = tried->on; epoch < std::numeric_limits<int16_t>::max() - 1)
        self->idle_lanes_.push_back({producer, static_cast<int16_t>(epoch + 1)});
      return stored ? std::move(stored) : tried->final_error(stored.error());
    });
  });
}

} // namespace pessoa::client
