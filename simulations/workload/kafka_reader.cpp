#include "simulations/workload/kafka_reader.hpp"

#include "actors/routing.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::sim {

namespace {

constexpr int64_t the_start = -2, the_end = -1; // ListOffsets' words
constexpr int16_t offset_out_of_range = 1, corrupt_message = 2;
constexpr int starts_refused_max = 10;
constexpr int16_t session_not_found = 70;
constexpr int16_t first_with_sessions = 7, first_with_epochs = 9, first_with_last_epoch = 12;

// Readers rightly fail at a damaged batch until another replica is in sync again.
bool is_damaged_on_lone_leader(world& in, const place& at) {
  return std::ranges::any_of(in.nodes(), [&at](const node_place& node) {
    if (!node.ready()) return false;
    const auto routes = node.environment()->routes->load();
    const auto* topic = routes->find(at.topic);
    return topic != nullptr && node.environment()->damage.contains({topic->id, partition_id{at.partition}});
  });
}

// The node or the partition is not there now; a client looks for it and asks again.
bool comes_again(int16_t code) {
  switch (code) {
  case 3:   // unknown topic or partition
  case 5:   // leader not available
  case 6:   // not leader
  case 7:   // request timed out
  case 56:  // storage error
  case 74:  // fenced leader epoch
  case 75:  // unknown leader epoch
  case 78:  // offset not available
  case 100: // unknown topic id
    return true;
  default:
    return false;
  }
}

template <class Topics>
auto& topic_in(Topics& topics, const std::string& name, std::string Topics::value_type::*field) {
  if (topics.empty() || topics.back().*field != name) topics.emplace_back().*field = name;
  return topics.back();
}

} // namespace

kafka_reader::kafka_reader(program& in, history& past, kafka_reader_options options)
    : program_(in), history_(past), options_(std::move(options)), cluster_(in, past, options_.session) {
  cluster_.on_up = [this] {
    for (auto& [name, topic] : cluster_.view().topics)
      for (size_t i = 0; i < topic.partitions.size(); ++i)
        positions_.try_emplace({name, static_cast<int32_t>(i)});
    if (!asking_) ask_next();
  };
}

void kafka_reader::start() { cluster_.begin(); }

void kafka_reader::catch_up() {
  catching_up_ = true;
  for (auto& [at, from] : positions_)
    from.at_end = false;
}

std::optional<std::string> kafka_reader::behind() const {
  if (positions_.empty()) return program_.name() + " never heard of a topic";
  for (auto& [at, from] : positions_)
    if (!from.at_end && !dropped(at))
      return program_.name() + " is at offset " + std::to_string(from.next) + " of " + at.topic + "["
             + std::to_string(at.partition) + "]"
             + (cluster_.leader_of(at) != nullptr ? "" : ", without a connection to its leader")
             + (from.error == 0 ? "" : ", and was answered with error " + std::to_string(from.error));
  return std::nullopt;
}

void kafka_reader::fail(const char* check, const place& at, const std::string& what) {
  program_.of().fail(check,
                     program_.name() + ", " + at.topic + "[" + std::to_string(at.partition) + "]: " + what);
}

// -- one question after the other ---

void kafka_reader::ask_next() {
  asking_ = cluster_.any() != nullptr;
  if (!asking_) return; // on_up goes on
  bool lost = std::any_of(positions_.begin(), positions_.end(),
                          [this](auto& entry) { return entry.second.next < 0 && !dropped(entry.first); });
  auto find_both = [this](kafka_session& at) {
    return find(at, the_start).then([this, &at] { return find(at, the_end); });
  };
  // Like a lag monitor, so that a leader is also asked while it is cut off.
  bool curious = cluster_.sessions().size() > 1 && !catching_up_ && chance(random(), 20);
  auto found = lost || curious ? ask_each(find_both) : kj::Promise<void>{kj::READY_NOW};
  program_.run(
      found.then([this] { return ask_each([this](kafka_session& at) { return fetch(at); }); }).then([this] {
        rest(around(random(), catching_up_ ? millisecond : options_.pause_mean));
      }));
}

kj::Promise<void> kafka_reader::ask_each(std::function<kj::Promise<void>(kafka_session&)> question,
                                         size_t from) {
  auto& sessions = cluster_.sessions();
  while (from < sessions.size() && !sessions[from]->up())
    ++from;
  if (from == sessions.size()) return kj::READY_NOW;
  return question(*sessions[from]).then([this, question, from] { return ask_each(question, from + 1); });
}

void kafka_reader::rest(world_time span) {
  program_.after(span, [this] {
    if (!catching_up_ && random().below(1000) < options_.rewind_per_mille)
      for (auto& [at, from] : positions_)
        from.next = from.epoch = -1;
    ask_next();
  });
}

// -- where partitions begin and end ---

kj::Promise<void> kafka_reader::find(kafka_session& to, int64_t timestamp) {
  if (!to.up()) return kj::READY_NOW;
  kafka::list_offsets_request asked;
  asked.isolation_level = to.version<kafka::list_offsets_request>() >= 2 ? options_.isolation : int8_t{0};
  for (auto& [at, from] : positions_) {
    if (dropped(at) || cluster_.leader_of(at) != &to) continue;
    auto& topic = topic_in(asked.topics, at.topic, &kafka::list_offsets_request::topic::name);
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = at.partition;
    partition.timestamp = timestamp;
    from.end_floor = std::max(from.furthest, history_.read_end(at));
    from.floor = history_.start_of(at);
  }
  if (asked.topics.empty()) return kj::READY_NOW;
  return to.ask(asked).then([this, &to, timestamp](result<kafka::list_offsets_response> got) {
    if (got) take_offsets(to, *got, timestamp);
  });
}

void kafka_reader::take_offsets(kafka_session& by, const kafka::list_offsets_response& got,
                                int64_t timestamp) {
  for (auto& topic : got.topics)
    for (auto& told : topic.partitions) {
      auto found = positions_.find({topic.name, told.partition_index});
      if (found == positions_.end())
        return by.wrong("ListOffsets tells of a partition that nobody asked for");
      auto& [at, from] = *found;
      if (told.error_code != 0) {
        take_error(at, from, told.error_code);
        continue;
      }
      if (timestamp == the_start) {
        history_.start_told(at, told.offset, from.floor);
        if (from.next < 0) from.next = told.offset;
        if (std::exchange(from.start, told.offset) != told.offset) from.refused_there = 0;
      }
      if (timestamp == the_end && told.offset < from.end_floor && !dropped(at))
        fail("high_watermark_stays", at,
             "it ends at " + std::to_string(told.offset) + ", and a reader was at "
                 + std::to_string(from.end_floor));
      // Like seekToEnd(). The consumer keeps its follower, which may not know that end yet.
      if (timestamp == the_end && cluster_.names_rack() && !catching_up_ && chance(random(), 30))
        from.next = std::max(from.next, told.offset);
    }
}

// -- fetching ---

kafka::fetch_request kafka_reader::question(kafka_session& to, size_t& partitions) {
  kafka::fetch_request out;
  auto version = to.version<kafka::fetch_request>();
  out.max_wait_ms = options_.max_wait_ms;
  out.min_bytes = 1;
  out.max_bytes = options_.bytes_max;
  out.isolation_level = options_.isolation;
  for (auto& [at, from] : positions_) {
    if (catching_up_ && from.at_end) continue; // its answer would wait for more, and the others with it
    const auto* replica = cluster_.replica_of(at);
    if (dropped(at) || replica != &to || from.next < 0) {
      if (replica == nullptr) cluster_.refresh();
      continue;
    }
    from.at_follower = replica != cluster_.leader_of(at);
    auto& topic = topic_in(out.topics, at.topic, &kafka::fetch_request::topic::topic);
    auto& partition = topic.partitions.emplace_back();
    partition.partition = at.partition;
    partition.fetch_offset = from.next;
    partition.partition_max_bytes = options_.partition_bytes_max;
    from.floor = history_.start_of(at);
    if (version >= first_with_epochs) partition.current_leader_epoch = cluster_.view().leader_of(at)->epoch;
    // The real consumers send none, and one that does is served by the leader.
    if (version >= first_with_last_epoch && !cluster_.names_rack()) partition.last_fetched_epoch = from.epoch;
    ++partitions;
  }
  return out;
}

kj::Promise<void> kafka_reader::fetch(kafka_session& at) {
  if (!at.up()) return kj::READY_NOW;
  size_t partitions = 0;
  auto asked = question(at, partitions);
  if (partitions == 0) return kj::READY_NOW;
  if (at.version<kafka::fetch_request>() >= first_with_sessions) {
    auto& session = fetch_sessions_[&at];
    if (catching_up_) session.reset(); // only a full response confirms the end
    session.reduce(asked, cluster_.view());
  }
  return cluster_.fetch(at, std::move(asked))
      .then([this, &at, partitions](result<kafka::fetch_response> got) {
        if (got && got->error_code != session_not_found) return take_fetched(at, *got, partitions);
        fetch_sessions_[&at].reset();
      });
}

// Without faults, a leader knows at once what any reader has been given.
void kafka_reader::check_omitted(const kafka_fetch_session& session) {
  constexpr world_time silence_max = 3 * second;
  if (!options_.undisturbed || options_.isolation != 0) return;
  const auto now = program_.of().now();
  for (auto& [at, from] : positions_) {
    if (!session.contains(at) || dropped(at) || from.told_end >= history_.read_end(at)) continue;
    if (!from.omitted_since) from.omitted_since = now;
    if (now - *from.omitted_since > silence_max)
      return fail("sessions_tell_news", at,
                  "its fetch session still ends at " + std::to_string(from.told_end) + ", and a reader is at "
                      + std::to_string(history_.read_end(at)));
  }
}

void kafka_reader::take_fetched(kafka_session& by, const kafka::fetch_response& got, size_t partitions) {
  if (got.error_code != 0) return by.wrong("Fetch is answered with error " + std::to_string(got.error_code));
  auto& session = fetch_sessions_[&by];
  const bool incremental = session.is_incremental();
  session.advance(got.session_id);
  size_t told = 0;
  for (auto& topic : got.topics)
    for (auto& partition : topic.partitions) {
      auto found = positions_.find({topic.topic, partition.partition_index});
      if (found == positions_.end() || (incremental && !session.contains(found->first)))
        return by.wrong("Fetch tells of a partition that nobody asked for");
      ++told;
      found->second.told_end = partition.high_watermark;
      found->second.omitted_since.reset();
      take_partition(found->first, found->second, partition);
    }
  if (incremental) check_omitted(session);
  if (told > partitions || (told < partitions && !incremental))
    by.wrong("Fetch tells of " + std::to_string(told) + " partitions, and was asked for "
             + std::to_string(partitions));
}

void kafka_reader::take_partition(const place& at, position& from,
                                  const kafka::fetch_response::topic::partition& got) {
  if (dropped(at)) return;
  if (got.error_code != 0) return take_error(at, from, got.error_code);
  from.error = 0;
  // Records given to a reader are committed: no leader's log parts from it.
  if (got.diverging_epoch.epoch >= 0)
    return fail("offsets_hold", at, "a reader is told that what it read is not in the log");
  if (got.high_watermark < from.furthest && !from.at_follower)
    return fail("high_watermark_stays", at,
                "the high watermark is " + std::to_string(got.high_watermark) + ", and a reader was at "
                    + std::to_string(from.furthest));
  auto rest = got.records ? got.records->view() : byte_view{};
  while (!rest.empty()) {
    auto header = parse_batch_header(rest);
    if (!header || header->size() > rest.size())
      return fail("no_wrong_bytes", at, "an answer ends inside a batch");
    take_batch(at, from, rest.first(header->size()), got.high_watermark);
    if (program_.of().failed()) return;
    rest = rest.subspan(header->size());
  }
  // Only the leader knows the end, and it tells it also when it names a follower.
  if (from.next >= got.high_watermark && !from.at_follower) from.at_end = true;
  if (from.next >= got.high_watermark && catching_up_) cluster_.return_to_leader(at);
  from.refused_there = 0;
  if (got.log_start_offset >= 0) history_.start_told(at, got.log_start_offset, from.floor);
}

void kafka_reader::take_batch(const place& at, position& from, byte_view batch, int64_t high_watermark) {
  if (!batch_crc_matches(batch)) return fail("no_wrong_bytes", at, "a batch contradicts its checksum");
  auto opened = batch_reader::open(batch);
  if (!opened) return fail("no_wrong_bytes", at, to_string(opened.error()));
  auto& header = opened->header();
  if (header.next_offset().value() > high_watermark)
    return fail("reads_are_committed", at,
                "a batch up to " + std::to_string(header.last_offset().value())
                    + " lies above the high watermark " + std::to_string(high_watermark));
  while (!header.control()) {
    auto next = opened->next();
    if (!next) return fail("no_wrong_bytes", at, to_string(next.error()));
    if (!*next) break;
    if ((*next)->at.value() >= from.next) take_record(at, from, (*next)->at.value(), (*next)->record);
  }
  from.epoch = header.epoch.value();
}

void kafka_reader::take_record(const place& at, position& from, int64_t offset, const record_view& record) {
  if (offset > from.next && !history_.may_begin_at(at, offset))
    fail("no_gap", at, "offset " + std::to_string(offset) + " comes after " + std::to_string(from.next - 1));
  from.next = offset + 1;
  from.furthest = std::max(from.furthest, from.next);
  history_.read(at, offset, std::string{as_text(record.value.value_or(byte_view{}))});
}

void kafka_reader::take_error(const place& at, position& from, int16_t code) {
  if (dropped(at)) return;
  from.error = code;
  if (comes_again(code) || (code == corrupt_message && is_damaged_on_lone_leader(program_.of(), at)))
    return cluster_.refresh();
  if (code == offset_out_of_range && history_.may_begin_at(at, from.next + 1)) {
    // It may have moved between the two answers; not again and again to the same place.
    if (from.next == from.start && ++from.refused_there == starts_refused_max)
      fail("readers_find_the_start", at,
           "it is told to begin at " + std::to_string(from.start) + ", which is out of range each time");
    from.next = from.epoch = -1;
    return;
  }
  auto what = "a reader at " + std::to_string(from.next) + " is answered with error " + std::to_string(code);
  if (code == offset_out_of_range) return fail("acknowledged_is_there", at, what);
  fail(code == corrupt_message ? "no_wrong_bytes" : "kafka_is_spoken_right", at, what);
}

} // namespace pessoa::sim
