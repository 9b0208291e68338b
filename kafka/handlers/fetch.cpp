// Fetch: record batches from where the client stands, as they lie in the log (but see fetched_batches.hpp). How partitions share the bound and how they
// are waited for: fetch_reads.hpp. Which of them a session reads: fetch_session.hpp.
#include "api/read_locality.hpp"
#include "kafka/handlers/fetch_reads.hpp"
#include "kafka/handlers/fetch_session.hpp"
#include "kafka/handlers/fetched_batches.hpp"
#include "kafka/handlers/follower_refusals.hpp"
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/leader_hints.hpp"
#include "kafka/handlers/read_ahead.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/batch/marker.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"

namespace pessoa::kafka {

namespace {

using partition_entry = fetch_response::topic::partition;

constexpr int8_t read_uncommitted = 0, read_committed = 1;
constexpr auto held_back_pause = std::chrono::milliseconds{100};
// kafka-go, which asks with version 10 at most, goes back to offset 1 after a response with only an empty batch.
constexpr int16_t first_with_empty_batch_at_end = 11;
// kafka-go also hands markers to the application, as if they were records.
constexpr int16_t first_with_marker_for_empty_batch = 11;

struct open_request;
kj::Promise<answer> after_reading(open_request& r);

struct open_request {
  open_request(exchange x, fetch_request asked, fetch_bounds bounds, std::shared_ptr<fetch_session> session)
      : x(std::move(x)), asked(std::move(asked)), bounds(std::move(bounds)), session(std::move(session)) {}

  exchange x;
  fetch_request asked;
  fetch_bounds bounds;
  std::shared_ptr<fetch_session> session; // or null
  fetch_reads reads{x.to(), bounds, [this] { return after_reading(*this); }};
  int restarts_left = fetch_rounds_max; // for idle partitions that wake
  bool withholds = false;               // a batch at offset 0, which the client cannot pass yet

  [[nodiscard]] bool is_incremental() const { return session != nullptr && asked.session_epoch != 0; }
};

size_t bytes_of(int32_t asked, size_t most) {
  return std::min(static_cast<size_t>(std::max(asked, 0)), most);
}

// Errors: unknown_topic for a name, unknown_topic_id for an id.
result<const actors::topic_route*> find_topic(const exchange& x, const actors::routing_snapshot& routes,
                                              const fetch_request::topic& wanted) {
  if (x.version < first_fetch_with_topic_ids) return x.topic_for(api::rights::fetch, routes, wanted.topic);
  PESSOA_CHECK(api::permit(x.to(), api::rights::fetch, wanted.topic_id));
  if (auto* found = routes.find(wanted.topic_id)) return found;
  return error{ec::unknown_topic_id, "there is no topic with the id " + to_string(wanted.topic_id)};
}

void fill_read(const exchange& x, const fetch_request& asked, const result<const actors::topic_route*>& topic,
               const fetch_request::topic::partition& in, partition_read& out) {
  out.partition = partition_id{in.partition};
  out.from = offset{in.fetch_offset};
  out.committed_only = topic && (*topic)->config.ownership.committed_only;
  out.committed = out.committed_only || asked.isolation_level == read_committed;
  out.bytes_max = bytes_of(in.partition_max_bytes, fetch_bytes_max);
  if (in.current_leader_epoch >= 0) out.known_epoch = leader_epoch{in.current_leader_epoch};
  if (x.version >= 12 && in.last_fetched_epoch >= 0) out.last_epoch = leader_epoch{in.last_fetched_epoch};
  if (asked.replica_id >= 0 || asked.replica_state.replica_id >= 0) // up to version 14, and from 15 on
    out.failed = error{ec::invalid_argument,
                       "replicas do not use the Kafka protocol here: leave the replica id at -1"};
  else if (!topic)
    out.failed = topic.error();
  else
    out.topic = (*topic)->id;
}

// Reads on until a record is left or the log ends, because clients take responses without a record for a batch that is
// too large for them. Otherwise an empty batch lets the client advance.
kj::Promise<void> translate_offsets(api::front& to, partition_read& read, offset from, int reads_left) {
  auto done = translate_offset_records(read.got.batches, from, *to.routes());
  if (!done) {
    read.failed = done.error();
    return kj::READY_NOW;
  }
  read.got.batches = std::move(done->batches);
  if (!read.got.batches.empty() || done->next == from) return kj::READY_NOW;
  read.got.batches =
      bytes::take(make_gap(std::max(read.from, done->next - gap_offsets_max), done->next, done->epoch));
  if (reads_left == 0 || done->next >= read.got.high_watermark) return kj::READY_NOW;
  auto command = std::make_shared<actors::fetch_command>();
  command->from = done->next;
  command->bytes_min = 0;
  command->bytes_max = read.bytes_max;
  command->deadline = to.time().now();
  command->known_epoch = read.known_epoch;
  read.got.charge.reset();
  return to.fetch(read.topic, read.partition, std::move(command))
      .then([&to, &read, next = done->next, reads_left](result<actors::fetched> more) -> kj::Promise<void> {
        if (!more || more->batches.empty()) return kj::READY_NOW; // the next request reports an error
        read.got = std::move(*more);
        return translate_offsets(to, read, next, reads_left - 1);
      });
}

// A leader that does not know that it is deposed lacks records which the client may have read from its successor. The client would
// reset its position, and repeat or skip records. The answer to a query for the end is confirmed by the followers.
kj::Promise<void> confirm_out_of_range(api::front& to, partition_read& read) {
  const auto known = to.readable_offsets({read.topic, read.partition});
  if (known && read.from <= known->high_watermark) return kj::READY_NOW;
  return to.find_offset(read.topic, read.partition, std::make_shared<actors::offset_query>())
      .then([&read, known](result<actors::offset_answer> end) {
        if (!end)
          read.failed = end.error();
        else if (known && end->epoch != known->epoch)
          read.failed = error{ec::not_leader, "the leader has changed during the request"};
      });
}

// kafka-python 2.0 asks with version 4, and kafka-go with version 10 and no leader epoch. Both return markers and aborted
// records to the application, whatever their isolation level.
bool ignores_transactions(int16_t version, const partition_read& read) {
  constexpr int16_t kafka_python_version = 4, kafka_go_version = 10;
  return version <= kafka_python_version || (version == kafka_go_version && !read.known_epoch);
}

// Other clients skip markers themselves, and with read_committed also aborted batches.
void leave_only_committed(const open_request& r, partition_read& read) {
  const bool is_unaware = ignores_transactions(r.x.version, read);
  auto& got = read.got;
  if (!got.aborted.empty() && (is_unaware || r.asked.isolation_level != read_committed)) {
    got.batches = without_aborted(std::move(got.batches), got.aborted);
    got.aborted.clear();
    got.all_have_records = false;
  }
  if (is_unaware) got.batches = without_markers(std::move(got.batches), read.from);
}

// Offset 0 had nothing for the client, which gets past it only together with a later batch.
kj::Promise<void> read_behind_first_offset(open_request& r, partition_read& read) {
  r.withholds = true;
  if (read.end() <= offset{1}) return kj::READY_NOW;
  auto command = read.command(read.bytes_max, r.x.to().time().now());
  command->from = offset{1};
  command->whole_batch = true;
  read.got.charge.reset();
  return r.x.to()
      .fetch(read.topic, read.partition, std::move(command))
      .then([&r, &read](result<actors::fetched> more) {
        if (!more || more->batches.empty()) return; // the next request reports an error
        read.got = std::move(*more);
        leave_only_committed(r, read);
      });
}

// Returns the work that is left, if there is any.
std::optional<kj::Promise<void>> adapt_batches(open_request& r) {
  constexpr int reads_max = 64;
  const auto routes = r.x.to().routes();
  const auto* offsets = routes->find(offsets_topic);
  std::optional<kj::Promise<void>> all;
  for (auto& read : r.reads.all()) {
    if (read.failed && read.failed->code == ec::offset_out_of_range) {
      auto confirmed = confirm_out_of_range(r.x.to(), read).eagerlyEvaluate(nullptr);
      if (!all) all.emplace(kj::READY_NOW);
      all = all->then([confirmed = kj::mv(confirmed)]() mutable { return kj::mv(confirmed); });
    }
    if (read.got.batches.empty()) continue;
    if (read.committed_only) leave_only_committed(r, read);
    if (offsets != nullptr && read.topic == offsets->id) {
      if (!all) all.emplace(kj::READY_NOW);
      all = all->then([&to = r.x.to(), &read] { return translate_offsets(to, read, read.from, reads_max); });
    } else if (read.got.batches.empty() && read.from == offset{0}) {
      if (!all) all.emplace(kj::READY_NOW);
      all = all->then([&r, &read] { return read_behind_first_offset(r, read); });
    } else if (!read.got.all_have_records) {
      read.got.batches = without_empty_batches(std::move(read.got.batches));
    }
  }
  return all;
}

void fill_entry(const open_request& r, const partition_read& from, partition_entry& out) {
  out.partition_index = from.partition.value();
  out.records = payload{}; // not null: several clients want to see an empty one
  if (r.asked.isolation_level == read_committed) out.aborted_transactions.emplace();
  if (from.failed) {
    out.error_code = r.x.number_of(from.failed->code);
    out.high_watermark = -1;
    return;
  }
  if (from.diverging) {
    out.diverging_epoch = {from.diverging->epoch.value(), from.diverging->end.value()};
    out.high_watermark = -1;
    return;
  }
  // Clients take these for the partition's end, so a follower that has nothing to give tells what they are at most.
  out.high_watermark = std::max(from.got.high_watermark, from.got.end_max).value();
  out.last_stable_offset =
      std::max(from.got.stable_end(), from.committed ? from.got.end_max : no_offset).value();
  out.preferred_read_replica = from.got.read_replica.value();
  out.log_start_offset = from.got.log_start.value();
  auto aborted = out.aborted_transactions ? from.got.aborted : std::vector<aborted_range>{};
  std::ranges::sort(aborted, {}, &aborted_range::first);
  for (const auto& range : aborted)
    out.aborted_transactions->push_back({range.producer.value(), range.first.value()});
  if (from.got.batches.empty()) return;
  out.records =
      payload{r.x.version >= first_with_marker_for_empty_batch ? with_marker_for_empty_batch(from.got.batches)
                                                               : from.got.batches};
}

// How much of the records goes out from where the log was read to; the rest is small and was copied.
void count(counters& to, const std::vector<partition_read>& reads, const encoded& message) {
  uint64_t in_place = 0, all = 0;
  auto piece = message.pieces.begin();
  for (auto& read : reads) {
    all += read.got.batches.size();
    if (read.got.batches.size() < payload_bytes_by_reference_min) continue;
    auto is_it = [&](const bytes& b) { return b.data() == read.got.batches.data(); };
    auto found = std::find_if(piece, message.pieces.end(), is_it);
    if (found == message.pieces.end()) continue;
    in_place += found->size();
    piece = std::next(found);
  }
  to.fetched_bytes_in_place.fetch_add(in_place, std::memory_order_relaxed);
  to.fetched_bytes_moved.fetch_add(all - in_place, std::memory_order_relaxed);
}

// Returns whether the response names a leader as the replica to read from.
bool send_back_to_leaders(open_request& r) {
  if (r.asked.rack_id.empty()) return false;
  auto& refusals = r.x.from->refusals;
  if (!refusals) refusals = std::make_shared<follower_refusals>();
  return refusals->apply(r.x, r.reads.all());
}

answer finish(open_request& r) {
  const bool names_leader = send_back_to_leaders(r);
  fetch_response out;
  answer made;
  leader_hints hints{r.x};
  size_t i = 0;
  auto& reads = r.reads.all();
  for (auto& topic : r.asked.topics) {
    auto& entry = out.topics.emplace_back();
    entry.topic = topic.topic;
    entry.topic_id = topic.topic_id;
    entry.partitions.resize(topic.partitions.size());
    for (auto& partition : entry.partitions) {
      const auto& read = reads[i++];
      fill_entry(r, read, partition);
      hints.add(read.topic, read.partition.value(), partition);
    }
  }
  hints.write_endpoints(out.node_endpoints);
  if (r.session) r.session->finish(reads, r.is_incremental(), out);
  size_t bytes = 0;
  for (const auto& read : reads)
    bytes += read.got.batches.size();
  // The leader may name this follower again, and Java's client follows without a pause.
  const bool pauses = r.reads.held_back() || ((names_leader || r.withholds) && bytes == 0);
  made.mute = std::max<duration>(r.x.to().charge(quota_kind::consume_bytes, bytes),
                                 pauses ? held_back_pause : duration{0});
  out.throttle_time_ms = throttle_ms(made.mute);
  auto sent = reply(r.x, out);
  made.message = std::move(sent.message);
  made.close = std::move(sent.close);
  if (made.message && r.x.options->counted != nullptr) count(*r.x.options->counted, reads, *made.message);
  for (auto& read : reads)
    if (read.got.charge) made.charges.push_back(std::move(read.got.charge));
  if (made.mute == duration{0}) r.bounds.ahead->begin(reads, r.bounds.bytes_max);
  return made;
}

// Moves the reads that have found only an empty batch at the end of their log behind it. Returns whether that leaves
// nothing to answer with.
bool skip_empty_ends(std::vector<partition_read>& reads) {
  bool skipped = false, has_news = false;
  for (auto& read : reads) {
    if (read.got.batches.size() == batch_header_size) {
      const auto header = parse_batch_header(read.got.batches);
      if (header && header->next_offset() >= read.end()) {
        read.from = header->next_offset();
        read.got.batches = {};
        skipped = true;
      }
    }
    has_news = has_news || read.settled() || !read.got.batches.empty();
  }
  return skipped && !has_news;
}

std::vector<partition_read> plan_reads(open_request& r) {
  if (r.is_incremental()) r.asked.topics = r.session->take_active_topics();
  const auto routes = r.x.to().routes();
  size_t partitions = 0;
  for (const auto& topic : r.asked.topics)
    partitions += topic.partitions.size();
  std::vector<partition_read> all;
  all.reserve(partitions);
  for (auto& topic : r.asked.topics) {
    auto found = find_topic(r.x, *routes, topic);
    for (auto& partition : topic.partitions) {
      auto& read = all.emplace_back();
      fill_read(r.x, r.asked, found, partition, read);
      // Only the leader can tell whether a client's log has diverged.
      if (!read.failed && !read.last_epoch && !r.asked.rack_id.empty())
        read.locality = api::locate_read(
            *routes, r.x.to().self(), {read.topic, read.partition}, r.asked.rack_id,
            [&x = r.x](const node_registered& node) { return listener_address(x, node).has_value(); });
    }
  }
  return all;
}

kj::Promise<answer> answer_or_read_again(open_request& r) {
  if (r.reads.interrupted()) {
    if (--r.restarts_left == 0) r.bounds.bytes_min = 0;
    return r.reads.gather(plan_reads(r));
  }
  const bool waits = r.x.version < first_with_empty_batch_at_end && skip_empty_ends(r.reads.all());
  if (!waits || r.reads.held_back() || r.x.to().time().now() >= r.bounds.deadline) return finish(r);
  return r.reads.gather(std::move(r.reads.all()));
}

kj::Promise<answer> after_reading(open_request& r) {
  auto adapting = adapt_batches(r);
  return adapting ? adapting->then([&r] { return answer_or_read_again(r); }) : answer_or_read_again(r);
}

} // namespace

template <>
kj::Promise<answer> fetch_handler::handle(exchange x, fetch_request asked) {
  if (asked.isolation_level != read_uncommitted && asked.isolation_level != read_committed)
    return closing({ec::malformed_message,
                    "isolation level " + std::to_string(asked.isolation_level) + " is neither 0 nor 1"});
  auto count = count_partitions(asked.topics, partitions_per_node_max);
  if (!count) return closing(count.error());

  auto [session, error_code] = fetch_session::open(x, asked);
  if (error_code != 0) {
    fetch_response out;
    out.error_code = error_code;
    return reply(x, out);
  }
  fetch_bounds bounds;
  if (!x.from->ahead) x.from->ahead = std::make_shared<read_ahead>(x.to());
  bounds.ahead = x.from->ahead;
  const bool has_memory = bounds.ahead->has_reads() || x.to().has_spare_reply_memory();
  const auto most = has_memory ? fetch_answer_bytes_max : fetch_answer_bytes_max / 2;
  bounds.bytes_max = x.to().read_allowance(bytes_of(asked.max_bytes, most));
  bounds.bytes_min =
      std::min(bytes_of(asked.min_bytes, fetch_answer_bytes_max / 2), std::max<size_t>(bounds.bytes_max, 1));
  bounds.deadline = x.deadline_in(asked.max_wait_ms);
  if (session != nullptr && asked.session_epoch != 0 && session->may_be_interrupted())
    bounds.interruption = [of = session.get()] { return of->when_woken(); };
  auto r = kj::heap<open_request>(std::move(x), std::move(asked), std::move(bounds), std::move(session));
  auto answered = r->reads.gather(plan_reads(*r));
  return answered.attach(kj::mv(r));
}

} // namespace pessoa::kafka
