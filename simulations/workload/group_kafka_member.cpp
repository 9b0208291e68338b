#include "simulations/workload/group_kafka_member.hpp"

#include "schema/records/consumer_assignment.hpp"

#include <algorithm>

namespace pessoa::sim {

using protocol::topic_part;
using protocol::topic_parts;

namespace {

constexpr world_time no_rest = 0;
constexpr int32_t leaves = -1; // instead of a member's epoch
constexpr int16_t first_of_many_coordinators = 4, first_of_many_groups = 8, first_with_members = 3,
                  first_with_protocol = 5, first_with_rebalance_timeout = 1, first_with_asker = 9;

constexpr int16_t offset_out_of_range = 1, unknown_topic_or_partition = 3, request_timed_out = 7,
                  coordinator_loading = 14, coordinator_not_available = 15, not_coordinator = 16,
                  illegal_generation = 22, unknown_member = 25, rebalance_in_progress = 27,
                  member_id_required = 79, fenced_instance_id = 82, fenced_member_epoch = 110,
                  stale_member_epoch = 113;

kafka::payload as_payload(const std::string& text) { return kafka::payload{bytes::copy(as_bytes(text))}; }

partitions_by_topic by_topic(const std::vector<topic_part>& parts) {
  partitions_by_topic out;
  for (auto& [topic, partition] : parts) {
    if (out.empty() || out.back().first != topic) out.emplace_back(topic, std::vector<int32_t>{});
    out.back().second.push_back(partition);
  }
  return out;
}

topic_parts as_set(const partitions_by_topic& partitions) {
  topic_parts out;
  for (auto& [topic, indexes] : partitions)
    for (auto index : indexes)
      out.emplace(topic, index);
  return out;
}

template <class Topics>
auto& topic_in(Topics& topics, const std::string& name, std::string Topics::value_type::*field) {
  if (topics.empty() || topics.back().*field != name) topics.emplace_back().*field = name;
  return topics.back();
}

place place_of(const topic_part& at) { return {at.first, at.second}; }

void add_offset(kafka::offset_commit_request& asked, const topic_part& at, int64_t next) {
  auto& partition =
      topic_in(asked.topics, at.first, &kafka::offset_commit_request_topic::name).partitions.emplace_back();
  partition.partition_index = at.second;
  partition.committed_offset = next;
}

} // namespace

group_kafka_member::group_kafka_member(program& in, history& past, group_history& group,
                                       group_kafka_member_options options)
    : program_(in), history_(past), group_(group), options_(std::move(options)),
      groups_(in, past, options_.session), records_(in, past, options_.session) {}

std::map<kafka::api_key, int16_t> group_kafka_member::lowest_to_stay() {
  return {{kafka::api_key::join_group, 5},
          {kafka::api_key::sync_group, 3},
          {kafka::api_key::heartbeat, 3},
          {kafka::api_key::offset_commit, 7}};
}

void group_kafka_member::start() {
  groups_.begin();
  records_.begin();
  go_on(backoff());
  read_on();
}

// -- the group ---

void group_kafka_member::go_on(world_time rest) {
  program_.after(rest, [this] { program_.run(step().then([this](world_time next) { go_on(next); })); });
}

kj::Promise<world_time> group_kafka_member::step() {
  auto* to = coordinator();
  if (to == nullptr) return find();
  if (options_.only_looks) return watch(*to);
  if (is_replaced_) return second; // for good
  if (gone_) return say_goodbye(*to);
  if (options_.newer) return follow(*to);
  if (leads_ && std::any_of(sizes_.begin(), sizes_.end(), [this](auto& topic) {
        return partitions_of(topic.first) != topic.second;
      }))
    rejoin();
  if (!joins_) return heartbeat(*to);
  if (options_.cooperative || parts_.empty()) return join(*to);
  // Eagerly: what was processed is committed, and everything given up.
  return commit(*to, all()).then([this](world_time) {
    parts_.clear();
    return no_rest;
  });
}

kafka_session* group_kafka_member::coordinator() const {
  if (!coordinator_) return nullptr;
  for (auto& session : groups_.sessions())
    if (session->node() == *coordinator_) return session->up() ? session.get() : nullptr;
  return nullptr;
}

kj::Promise<world_time> group_kafka_member::find() {
  std::vector<kafka_session*> there;
  for (auto& session : groups_.sessions())
    if (session->up()) there.push_back(session.get());
  if (there.empty()) return backoff();
  auto* to = there[random().below(there.size())];
  kafka::find_coordinator_request asked;
  if (to->version<kafka::find_coordinator_request>() < first_of_many_coordinators)
    asked.key = options_.group;
  else
    asked.coordinator_keys = {options_.group};
  return to->ask(asked).then([this](result<kafka::find_coordinator_response> got) {
    if (!got) return backoff();
    auto code = got->error_code;
    host_port at{got->host, static_cast<uint16_t>(got->port)};
    if (!got->coordinators.empty()) {
      code = got->coordinators.front().error_code;
      at = {got->coordinators.front().host, static_cast<uint16_t>(got->coordinators.front().port)};
    }
    if (code == 0) coordinator_ = at;
    return backoff();
  });
}

world_time group_kafka_member::react(const char* to, int16_t code) {
  switch (code) {
  case 0:
    return no_rest;
  case request_timed_out:
  case coordinator_loading:
    return backoff();
  case coordinator_not_available:
  case not_coordinator:
    coordinator_.reset();
    return backoff();
  case rebalance_in_progress:
    rejoin();
    return around(random(), 10 * millisecond);
  case stale_member_epoch: // a heartbeat tells the newer one
    says_all_ = true;
    return backoff();
  case illegal_generation:
  case unknown_member:
  case fenced_member_epoch:
    lose_place();
    return no_rest;
  case fenced_instance_id:
    parts_.clear();
    is_replaced_ = true;
    return no_rest;
  default:
    program_.of().fail("kafka_is_spoken_right",
                       program_.name() + ": " + to + " is answered with error " + std::to_string(code));
    return backoff();
  }
}

// A coordinator that does not answer may be one no more.
world_time group_kafka_member::look_elsewhere() {
  coordinator_.reset();
  return backoff();
}

// Others may read what it had: nothing of it is committed any more.
void group_kafka_member::lose_place() {
  parts_.clear();
  if (!options_.newer) id_.clear(); // else it may come back with its own
  generation_ = -1;
  leads_ = false;
  says_all_ = true;
  rejoin();
}

// -- joining ---

kj::Promise<world_time> group_kafka_member::join(kafka_session& to) {
  kafka::join_group_request asked;
  asked.group_id = options_.group;
  asked.member_id = id_;
  asked.group_instance_id = options_.instance;
  asked.session_timeout_ms = static_cast<int32_t>(options_.session_timeout / millisecond);
  auto waits = options_.session_timeout;
  if (to.version<kafka::join_group_request>() >= first_with_rebalance_timeout) {
    asked.rebalance_timeout_ms = static_cast<int32_t>(options_.rebalance_timeout / millisecond);
    waits = options_.rebalance_timeout;
  }
  asked.protocol_type = "consumer";
  auto& protocol = asked.protocols.emplace_back();
  protocol.name = options_.cooperative ? "cooperative-sticky" : "range";
  protocol.metadata =
      as_payload(write_consumer_subscription({options_.session.topics, by_topic(all()), generation_}));
  joins_anew_ = id_.empty();
  // Members that are in the group may wait for longer than this one would.
  return to.ask(asked, waits + 20 * second)
      .then([this](result<kafka::join_group_response> got) -> kj::Promise<world_time> {
        if (std::exchange(joins_anew_, false)) joined_anew_at_ = program_.of().now();
        if (!got) return look_elsewhere();
        return joined(*got);
      });
}

kj::Promise<world_time> group_kafka_member::joined(const kafka::join_group_response& got) {
  if (got.error_code == member_id_required) {
    id_ = got.member_id;
    return no_rest;
  }
  if (got.error_code != 0) return react("JoinGroup", got.error_code);
  auto* to = coordinator();
  if (to == nullptr) return backoff();
  id_ = got.member_id;
  generation_ = got.generation_id;
  leads_ = got.leader == id_;
  return sync(*to, leads_ ? share(got) : std::vector<kafka::sync_group_request_assignment>{});
}

int32_t group_kafka_member::partitions_of(const std::string& topic) const {
  auto found = records_.view().topics.find(topic);
  return found == records_.view().topics.end() ? 0 : static_cast<int32_t>(found->second.partitions.size());
}

std::vector<kafka::sync_group_request_assignment>
group_kafka_member::share(const kafka::join_group_response& got) {
  std::vector<protocol::share_claim> claims;
  sizes_.clear();
  for (auto& member : got.members) {
    auto said = read_consumer_subscription(std::string{as_text(member.metadata.view())});
    if (!said) {
      program_.of().fail("kafka_is_spoken_right",
                         program_.name() + " cannot read what " + member.member_id + " said of itself");
      return {};
    }
    for (auto& topic : said->topics)
      sizes_[topic] = partitions_of(topic);
    auto owned = options_.cooperative ? as_set(said->owned) : topic_parts{};
    claims.push_back({member.member_id, std::move(said->topics), std::move(owned), said->generation});
  }
  std::vector<kafka::sync_group_request_assignment> out;
  for (auto& [member, given] :
       protocol::share_partitions(claims, [this](auto& topic) { return sizes_.at(topic); }))
    out.push_back({member, as_payload(write_consumer_assignment(by_topic({given.begin(), given.end()})))});
  return out;
}

kj::Promise<world_time> group_kafka_member::sync(kafka_session& to,
                                                 std::vector<kafka::sync_group_request_assignment> assigned) {
  kafka::sync_group_request asked;
  asked.group_id = options_.group;
  asked.generation_id = generation_;
  asked.member_id = id_;
  asked.group_instance_id = options_.instance;
  asked.assignments = std::move(assigned);
  if (to.version<kafka::sync_group_request>() >= first_with_protocol) {
    asked.protocol_type = "consumer";
    asked.protocol_name = options_.cooperative ? "cooperative-sticky" : "range";
  }
  return to.ask(asked, options_.rebalance_timeout + 20 * second)
      .then([this](result<kafka::sync_group_response> got) -> kj::Promise<world_time> {
        if (!got) return look_elsewhere(); // it joins again
        if (got->error_code != 0) return react("SyncGroup", got->error_code);
        return this->assigned(got->assignment.view());
      });
}

kj::Promise<world_time> group_kafka_member::assigned(byte_view assignment) {
  auto read =
      assignment.empty()
          ? partitions_by_topic{}
          : read_consumer_assignment(std::string{as_text(assignment)}).value_or(partitions_by_topic{});
  auto given = as_set(read);
  for (auto& at : given)
    group_.given(options_.instance.value_or(id_), generation_, place_of(at));
  joins_ = false;
  std::vector<topic_part> revoked;
  for (auto& [at, known] : parts_)
    if (!given.contains(at)) revoked.push_back(at);
  for (auto& at : given)
    parts_.try_emplace(at);
  auto* to = coordinator();
  if (revoked.empty() || to == nullptr) {
    for (auto& at : revoked)
      parts_.erase(at);
    return no_rest;
  }
  // No other member gets them before this one has joined without them.
  return commit(*to, revoked).then([this, revoked](world_time) {
    for (auto& at : revoked)
      parts_.erase(at);
    rejoin();
    return no_rest;
  });
}

// -- being there ---

// Goes on with a coordinator as long as that answers. A member that commits would notice that it is one no more.
kj::Promise<world_time> group_kafka_member::watch(kafka_session& to) {
  return ask_where(to, everything()).then([this](world_time rest) {
    return std::max(rest, options_.heartbeats_apart);
  });
}

kj::Promise<world_time> group_kafka_member::heartbeat(kafka_session& to) {
  if (auto fresh = without_place(); !fresh.empty()) return ask_where(to, fresh);
  if (program_.of().now() - committed_at_ >= options_.commits_apart) {
    committed_at_ = program_.of().now();
    return commit(to, all());
  }
  // As a program that watches how far its group is behind.
  if (chance(random(), options_.looks_percent)) return ask_where(to, everything());
  kafka::heartbeat_request asked;
  asked.group_id = options_.group;
  asked.generation_id = generation_;
  asked.member_id = id_;
  asked.group_instance_id = options_.instance;
  return to.ask(asked).then([this](result<kafka::heartbeat_response> got) {
    if (!got) return look_elsewhere();
    auto rest = react("Heartbeat", got->error_code);
    return joins_ ? rest : std::max(rest, options_.heartbeats_apart);
  });
}

kj::Promise<world_time> group_kafka_member::ask_where(kafka_session& to,
                                                      const std::vector<topic_part>& about) {
  kafka::offset_fetch_request asked;
  std::vector<std::pair<topic_part, int64_t>> floors; // what was acknowledged when it asked
  bool many = to.version<kafka::offset_fetch_request>() >= first_of_many_groups;
  if (many) asked.groups.emplace_back().group_id = options_.group;
  if (options_.newer && generation_ > 0 && to.version<kafka::offset_fetch_request>() >= first_with_asker) {
    asked.groups.front().member_id = id_;
    asked.groups.front().member_epoch = generation_;
  }
  if (!many) asked.group_id = options_.group;
  for (auto& at : about) {
    floors.emplace_back(at, group_.acknowledged_end(place_of(at)));
    if (many)
      topic_in(*asked.groups.front().topics, at.first, &kafka::offset_fetch_request_group_topic::name)
          .partition_indexes.push_back(at.second);
    else
      topic_in(*asked.topics, at.first, &kafka::offset_fetch_request_topic::name)
          .partition_indexes.push_back(at.second);
  }
  return to.ask(asked).then([this, floors = std::move(floors)](result<kafka::offset_fetch_response> got) {
    if (!got) return look_elsewhere();
    std::map<topic_part, int64_t> told;
    auto code = got->error_code;
    auto learn = [&](auto& topics, auto partitions) {
      for (auto& topic : topics)
        for (auto& partition : topic.*partitions) {
          if (partition.error_code != 0) code = partition.error_code;
          told[{topic.name, partition.partition_index}] = partition.committed_offset;
        }
    };
    learn(got->topics, &kafka::offset_fetch_response_topic::partitions);
    for (auto& group : got->groups) {
      if (group.error_code != 0) code = group.error_code;
      learn(group.topics, &kafka::offset_fetch_response_group_topic::partitions);
    }
    if (code != 0) return react("OffsetFetch", code);
    for (auto& [at, floor] : floors) {
      auto known = parts_.find(at);
      auto found = told.find(at);
      if (found == told.end()) continue;
      // A partition that is younger than the group stands at 0 without a commit.
      if (found->second == 0 && floor < 0) found->second = -1;
      group_.told(program_.name(), place_of(at), found->second, floor);
      if (known == parts_.end() || known->second.next >= 0) continue;
      known->second.committed = found->second;
      known->second.next = std::max<int64_t>(found->second, 0); // from the start
    }
    return no_rest;
  });
}

kj::Promise<world_time> group_kafka_member::commit(kafka_session& to, const std::vector<topic_part>& of) {
  kafka::offset_commit_request asked;
  asked.group_id = options_.group;
  asked.generation_id = generation_;
  asked.member_id = id_;
  asked.group_instance_id = options_.instance;
  std::vector<group_history::commit> sent;
  for (auto& at : of) {
    auto known = parts_.find(at);
    if (known == parts_.end() || known->second.next < 0 || known->second.next == known->second.committed)
      continue;
    sent.push_back(group_.sent(program_.name(), place_of(at), known->second.next));
    add_offset(asked, at, known->second.next);
    last_commits_[at] = known->second.next;
  }
  if (sent.empty()) return no_rest;
  auto moved = add_stale_commits(asked);
  return to.ask(asked).then([this, sent = std::move(sent), moved](result<kafka::offset_commit_response> got) {
    if (!got) return look_elsewhere();
    std::map<place, int16_t> codes;
    for (auto& topic : got->topics)
      for (auto& partition : topic.partitions)
        codes[{topic.name, partition.partition_index}] = partition.error_code;
    for (auto& at : moved)
      if (codes[sent.front().at] == 0 && codes[at] != 0)
        program_.of().fail("kafka_is_spoken_right", program_.name()
                                                        + ": a commit for a moved partition gets error "
                                                        + std::to_string(codes[at]));
    world_time rest = no_rest;
    for (auto& commit : sent) {
      auto code = codes.contains(commit.at) ? codes[commit.at] : int16_t{-1};
      if (code == 0) {
        group_.acknowledged(commit);
        auto known = parts_.find({commit.at.topic, commit.at.partition});
        if (known != parts_.end()) known->second.committed = std::max(known->second.committed, commit.offset);
      } else if (code != unknown_topic_or_partition) { // this node may hear of new partitions later
        rest = std::max(rest, react("OffsetCommit", code));
      }
    }
    return rest;
  });
}

std::vector<place> group_kafka_member::add_stale_commits(kafka::offset_commit_request& asked) const {
  std::vector<place> out;
  for (auto& [at, next] : last_commits_) {
    if (!options_.commits_moved || !group_.given_to_another(id_, generation_, place_of(at))) continue;
    if (parts_.contains(at)) continue; // it has joined, and not yet heard of its assignment
    add_offset(asked, at, next);
    out.push_back(place_of(at));
  }
  return out;
}

kj::Promise<world_time> group_kafka_member::say_goodbye(kafka_session& to) {
  return commit(to, all()).then([this](world_time) -> kj::Promise<world_time> {
    auto* there = coordinator();
    // The place of a static member is kept for its next process.
    if (there == nullptr || id_.empty() || options_.instance) return gone_(), second;
    if (options_.newer)
      return beat(*there, leaves).then([this](world_time) {
        gone_();
        return second;
      });
    kafka::leave_group_request asked;
    asked.group_id = options_.group;
    if (there->version<kafka::leave_group_request>() >= first_with_members)
      asked.members.emplace_back().member_id = id_;
    else
      asked.member_id = id_;
    return there->ask(asked).then([this](const result<kafka::leave_group_response>&) {
      gone_();
      return second;
    });
  });
}

std::vector<topic_part> group_kafka_member::all() const {
  std::vector<topic_part> out;
  for (auto& [at, known] : parts_)
    out.push_back(at);
  return out;
}

std::vector<topic_part> group_kafka_member::without_place() const {
  std::vector<topic_part> out;
  for (auto& [at, known] : parts_)
    if (known.next < 0) out.push_back(at);
  return out;
}

std::vector<topic_part> group_kafka_member::everything() const {
  std::vector<topic_part> out;
  for (auto& [name, topic] : records_.view().topics)
    for (int32_t i = 0; i < static_cast<int32_t>(topic.partitions.size()); ++i)
      out.emplace_back(name, i);
  return out;
}

// -- records ---

void group_kafka_member::read_on() {
  program_.after(around(random(), options_.pause_mean),
                 [this] { program_.run(fetch_from(0).then([this] { read_on(); })); });
}

// One node after the other.
kj::Promise<void> group_kafka_member::fetch_from(size_t index) {
  if (index == records_.sessions().size()) return kj::READY_NOW;
  auto& to = *records_.sessions()[index];
  kafka::fetch_request asked;
  asked.max_wait_ms = options_.max_wait_ms;
  asked.min_bytes = 1;
  asked.max_bytes = options_.bytes_max;
  asked.session_epoch = -1;
  auto from = std::make_shared<std::map<topic_part, int64_t>>();
  for (auto& [at, known] : parts_) {
    const auto* replica = records_.replica_of(place_of(at));
    if (replica == nullptr) records_.refresh();
    if (replica != &to || known.next < 0) continue;
    auto& partition =
        topic_in(asked.topics, at.first, &kafka::fetch_request::topic::topic).partitions.emplace_back();
    partition.partition = at.second;
    partition.fetch_offset = known.next;
    partition.partition_max_bytes = options_.bytes_max;
    from->emplace(at, known.next);
  }
  if (from->empty()) return fetch_from(index + 1);
  return records_.fetch(to, std::move(asked)).then([this, index, from](result<kafka::fetch_response> got) {
    if (got)
      for (auto& topic : got->topics)
        for (auto& partition : topic.partitions) {
          topic_part at{topic.topic, partition.partition_index};
          auto known = parts_.find(at);
          auto asked_at = from->find(at);
          // It may have been given up since, and even come back.
          if (known == parts_.end() || asked_at == from->end() || known->second.next != asked_at->second)
            continue;
          take(at, known->second, partition);
        }
    return fetch_from(index + 1);
  });
}

void group_kafka_member::take(const topic_part& at, part& from,
                              const kafka::fetch_response::topic::partition& got) {
  if (got.error_code == offset_out_of_range && history_.may_begin_at(place_of(at), from.next + 1))
    from.next = std::max(from.next, history_.start_of(place_of(at)));
  if (got.error_code != 0) return records_.refresh();
  for (auto rest = got.records ? got.records->view() : byte_view{}; !rest.empty();) {
    auto header = parse_batch_header(rest);
    auto opened =
        header ? batch_reader::open(rest.first(header->size())) : result<batch_reader>{header.error()};
    if (!opened)
      return program_.of().fail("no_wrong_bytes", program_.name() + ": " + to_string(opened.error()));
    for (auto next = opened->next(); next && *next; next = opened->next()) {
      auto offset = (*next)->at.value();
      if (offset < from.next || header->control()) continue;
      history_.read(place_of(at), offset, std::string{as_text((*next)->record.value.value_or(byte_view{}))});
      group_.processed(place_of(at), offset);
      from.next = offset + 1;
    }
    rest = rest.subspan(header->size());
  }
}

} // namespace pessoa::sim
