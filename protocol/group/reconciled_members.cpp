#include "protocol/group/reconciled_members.hpp"

#include "protocol/group/topic_pattern.hpp"
#include "schema/base/assert.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr const char *uniform = "uniform", *by_range = "range"; // assignors, the first by default
// A member whose connection has ended must be back by then.
constexpr duration comes_back = std::chrono::seconds{10};
constexpr size_t client_text_bytes_max = 255, member_id_bytes_max = 255;

using parts = std::set<partition_key>;

parts without(const parts& all, const parts& some) {
  parts out;
  std::set_difference(all.begin(), all.end(), some.begin(), some.end(), std::inserter(out, out.end()));
  return out;
}
bool meet(const parts& a, const parts& b) {
  return std::any_of(a.begin(), a.end(), [&](auto& each) { return b.contains(each); });
}

size_t words_of(const reconciled_member_changed& who) {
  size_t out = who.pattern.size();
  for (auto& topic : who.topics)
    out += topic.size();
  return out;
}

} // namespace

// -- from the log ---

void reconciled_members::apply(const reconciled_member_changed& record) {
  members_[record.member].known = record;
}

void reconciled_members::begin(instant now, const group_settings& settings) {
  for (auto& [name, who] : members_) {
    renew(who, now, settings);
    if (!who.known.revoking.empty())
      who.gives_up_until = now + std::chrono::milliseconds{who.known.rebalance_ms};
    for (auto* some : {&who.known.owned, &who.known.revoking})
      for (auto& partition : *some)
        owners_[partition] = name;
  }
  assignor_ = choose_assignor();
}

void reconciled_members::renew(member& who, instant now, const group_settings& settings) {
  who.expires = now
                + (who.is_classic() ? duration{std::chrono::milliseconds{who.known.session_ms}}
                                    : settings.consumer_session);
}

std::vector<group_record> reconciled_members::records() const {
  std::vector<group_record> out;
  for (auto& [name, who] : members_)
    out.push_back(who.known);
  return out;
}

std::vector<group_record> reconciled_members::records_of(call& c) const {
  auto out = std::move(c.removed);
  for (auto& name : c.changed)
    if (auto found = members_.find(name); found != members_.end()) out.push_back(found->second.known);
  return out;
}

// -- heartbeats ---

reconciled_members::heard reconciled_members::hear(const consumer_group_heartbeat& asked, call& c) {
  if (auto refused = refuse(asked, c)) return std::move(*refused);
  if (asked.epoch < consumer_group_heartbeat::joins) return leave(asked, c);
  bool is_first = members_.empty(), joins = asked.epoch == consumer_group_heartbeat::joins,
       had_a_part = false;
  auto& who = joins ? admit(asked, c, had_a_part) : members_.at(asked.who.member);
  renew(who, c.at.now, c.at.settings);
  who.heard_on = c.at.connection;
  if (asked.owned) who.reported = *asked.owned;
  look_at_topics(c);
  // Commits of its earlier life have an older epoch than it has from now on.
  if (learn(who, asked) || joins) {
    c.changed.insert(who.known.member);
    assign(c, is_first || had_a_part);
  }
  bool is_news = reconcile(who, c);
  // A member that sends all its fields may have missed an answer.
  bool says_all = asked.owned && asked.rebalance_timeout && (asked.topics || asked.pattern);
  heard out;
  out.answer.member = who.known.member;
  out.answer.epoch = who.known.epoch;
  out.answer.interval = interval(who, c.at.settings);
  if (is_news || joins || says_all) out.answer.assignment = who.known.owned;
  return out;
}

std::optional<reconciled_members::heard> reconciled_members::refuse(const consumer_group_heartbeat& asked,
                                                                    const call& c) const {
  auto because = [&](group_error why, std::string reason, bool proven = false) {
    heard out;
    out.answer.error = why;
    out.answer.reason = std::move(reason);
    out.answer.member = asked.who.member;
    out.proven = proven;
    return out;
  };
  if (asked.epoch < consumer_group_heartbeat::steps_out || asked.who.member.size() > member_id_bytes_max)
    return because(group_error::invalid_request, "there is no such member epoch, or its id is too long");
  if (asked.epoch == consumer_group_heartbeat::joins) {
    if (!asked.topics && !asked.pattern)
      return because(group_error::invalid_request, "a joining member must name its subscription");
    auto old = asked.who.instance ? holder(*asked.who.instance) : members_.end();
    // A static member of the classic protocol says nothing when it ends, so the next one takes its place at once.
    if (old != members_.end() && old->first != asked.who.member && !old->second.is_classic()
        && old->second.known.epoch != consumer_group_heartbeat::steps_out)
      return because(group_error::unreleased_instance_id,
                     "another member has the instance id " + *asked.who.instance
                         + ": it must leave first, or its session must expire");
    if (!members_.contains(asked.who.member) && old == members_.end()
        && members_.size() >= c.at.settings.members_max)
      return because(group_error::group_max_size_reached, "the group is full");
    return refuse_words(asked, c);
  }
  auto found = members_.find(asked.who.member);
  if (auto old = asked.who.instance ? holder(*asked.who.instance) : found; old != found)
    return because(group_error::fenced_instance_id, "another member has replaced this one");
  if (found == members_.end() || found->second.is_classic())
    return because(group_error::unknown_member_id, "the member is not in the group: join again", true);
  if (asked.epoch < consumer_group_heartbeat::joins) return std::nullopt;
  auto& known = found->second.known;
  // The answer with the newer epoch was lost.
  bool lags = asked.epoch == known.epoch_before && asked.owned && without(*asked.owned, known.owned).empty();
  if (asked.epoch != known.epoch && !lags)
    return because(group_error::fenced_member_epoch, "the member's epoch is " + std::to_string(known.epoch)
                                                         + ", not " + std::to_string(asked.epoch)
                                                         + ": give up all partitions and join again");
  return refuse_words(asked, c);
}

// The fields that a member sends about itself.
std::optional<reconciled_members::heard>
reconciled_members::refuse_words(const consumer_group_heartbeat& asked, const call& c) const {
  heard out;
  out.answer.member = asked.who.member;
  if (asked.assignor && !asked.assignor->empty() && *asked.assignor != uniform
      && *asked.assignor != by_range) {
    out.answer.error = group_error::unsupported_assignor;
    out.answer.reason = "there is no assignor of this name, only uniform and range";
    return out;
  }
  if (asked.pattern && !asked.pattern->empty())
    if (auto parsed = topic_pattern::parse(*asked.pattern); !parsed) {
      out.answer.error = group_error::invalid_regular_expression;
      out.answer.reason = parsed.error().message;
      return out;
    }
  if (!asked.topics && !asked.pattern) return std::nullopt;
  size_t bytes = asked.pattern ? asked.pattern->size() : 0;
  if (asked.topics)
    for (auto& topic : *asked.topics)
      bytes += topic.size();
  for (auto& [name, who] : members_)
    if (name != asked.who.member) bytes += words_of(who.known);
  if (bytes <= c.at.settings.metadata_bytes_max) return std::nullopt;
  out.answer.error = group_error::group_max_size_reached;
  out.answer.reason = "the members of the group subscribe to too many topics by name";
  return out;
}

// Requires: not refused.
reconciled_members::member& reconciled_members::admit(const consumer_group_heartbeat& asked, call& c,
                                                      bool& had_a_part) {
  auto name = asked.who.member.empty() ? c.at.ids.next(asked.client_id) : asked.who.member;
  auto old = asked.who.instance ? holder(*asked.who.instance) : members_.end();
  if (old == members_.end()) old = members_.find(name);
  parts target;
  if (old != members_.end()) {
    // It holds nothing any more, and is given the same again.
    auto& known = old->second.known;
    had_a_part = !known.owned.empty() || !known.revoking.empty();
    release(old->second, known.owned);
    release(old->second, known.revoking);
    if (old->first != name) c.removed.push_back(reconciled_member_removed{group_, old->first});
    target = std::move(known.target);
    members_.erase(old);
  }
  auto& who = members_[name];
  who.known.target = std::move(target);
  who.known.group = group_;
  who.known.member = name;
  who.known.instance = asked.who.instance;
  who.known.client_id = asked.client_id.substr(0, client_text_bytes_max);
  who.known.client_host = asked.client_host.substr(0, client_text_bytes_max);
  return who;
}

bool reconciled_members::learn(member& who, const consumer_group_heartbeat& asked) {
  auto& known = who.known;
  auto before = known;
  if (asked.rack) known.rack = asked.rack->substr(0, client_text_bytes_max);
  if (asked.rebalance_timeout)
    known.rebalance_ms = static_cast<int32_t>(
        std::clamp<int64_t>(*asked.rebalance_timeout / std::chrono::milliseconds{1}, 0, INT32_MAX));
  if (asked.topics) {
    std::set<std::string> once{asked.topics->begin(), asked.topics->end()};
    known.topics.assign(once.begin(), once.end());
  }
  if (asked.pattern) known.pattern = *asked.pattern;
  if (asked.assignor) known.assignor = *asked.assignor;
  return !(known == before);
}

// The next step of a member towards its target. True: it has to hear of it.
bool reconciled_members::reconcile(member& who, call& c) {
  auto& known = who.known;
  if (!known.revoking.empty()) {
    // The confirmation must come on the connection of the request: a message on another one may be older than the request.
    bool has_let_go = who.asked_on == c.at.connection && who.reported && !meet(*who.reported, known.revoking);
    who.asked_on = c.at.connection;
    if (!has_let_go) return true;
    release(who, known.revoking);
    who.gives_up_until.reset();
    c.changed.insert(known.member);
  }
  if (auto surplus = without(known.owned, known.target); !surplus.empty()) {
    known.owned = without(known.owned, surplus);
    known.revoking = std::move(surplus);
    who.asked_on = c.at.connection;
    who.gives_up_until = c.at.now + std::chrono::milliseconds{known.rebalance_ms};
    c.changed.insert(known.member);
    return true;
  }
  bool gains = false;
  for (auto& partition : known.target)
    if (owners_.emplace(partition, known.member).second) gains = known.owned.insert(partition).second;
  if (known.epoch != c.epoch)
    known.epoch_before = std::exchange(known.epoch, c.epoch);
  else if (!gains)
    return false;
  c.changed.insert(known.member);
  return gains;
}

void reconciled_members::release(member& who, parts& what) {
  for (auto& partition : what)
    owners_.erase(partition);
  what.clear();
  who.asked_on.reset();
}

duration reconciled_members::interval(const member& who, const group_settings& settings) const {
  constexpr duration for_each =
      std::chrono::milliseconds{10}; // so a group asks a hundred times a second at most
  if (who.known.revoking.empty() && who.known.owned != who.known.target) return settings.heartbeat_min / 2;
  auto next =
      std::clamp<duration>(for_each * members_.size(), settings.heartbeat_min, settings.heartbeat_max);
  return std::min(next, settings.consumer_session / 3);
}

// -- going ---

reconciled_members::heard reconciled_members::leave(const consumer_group_heartbeat& asked, call& c) {
  auto which = members_.find(asked.who.member);
  auto& known = which->second.known;
  heard out;
  out.answer.member = asked.who.member;
  out.answer.epoch = asked.epoch;
  if (asked.epoch == consumer_group_heartbeat::steps_out && known.instance) {
    // Its place is kept for a member with the same instance id.
    release(which->second, known.revoking);
    which->second.gives_up_until.reset();
    which->second.expires = c.at.now + c.at.settings.consumer_session;
    known.epoch = asked.epoch;
    known.epoch_before = 0;
    c.changed.insert(asked.who.member);
    return out;
  }
  take_out(which, c);
  assign(c, false);
  return out;
}

reconciled_members::members::iterator reconciled_members::take_out(members::iterator which, call& c) {
  auto& [name, who] = *which;
  release(who, who.known.owned);
  release(who, who.known.revoking);
  c.removed.push_back(reconciled_member_removed{group_, name});
  return members_.erase(which);
}

group_error reconciled_members::remove(const member_name& asked, call& c) {
  auto which = asked.member.empty() && asked.instance ? holder(*asked.instance) : members_.find(asked.member);
  if (which == members_.end()) return group_error::unknown_member_id;
  if (asked.instance && which->second.known.instance != asked.instance)
    return group_error::fenced_instance_id;
  take_out(which, c);
  assign(c, false);
  return group_error::none;
}

void reconciled_members::lose_connection(const std::string& member, uint64_t connection, instant now) {
  auto found = members_.find(member);
  if (found == members_.end() || found->second.heard_on != connection || found->second.known.instance) return;
  auto& expires = found->second.expires;
  expires = std::min(expires, now + comes_back);
}

void reconciled_members::tick(call& c) {
  auto is_over = [&](auto& who) {
    return who.expires <= c.at.now || (who.gives_up_until && *who.gives_up_until <= c.at.now);
  };
  for (auto it = members_.begin(); it != members_.end();)
    it = is_over(it->second) ? take_out(it, c) : std::next(it);
  if (!c.removed.empty()) assign(c, false);
}

std::optional<instant> reconciled_members::next_deadline() const {
  std::optional<instant> out;
  for (auto& [name, who] : members_) {
    auto due = std::min(who.expires, who.gives_up_until.value_or(who.expires));
    out = std::min(out.value_or(due), due);
  }
  return out;
}

void reconciled_members::prolong(duration by) {
  for (auto& [name, who] : members_) {
    who.expires += by;
    if (who.gives_up_until) *who.gives_up_until += by;
  }
}

reconciled_members::members::iterator reconciled_members::holder(const std::string& instance) {
  return std::find_if(members_.begin(), members_.end(),
                      [&](auto& entry) { return entry.second.known.instance == instance; });
}
reconciled_members::members::const_iterator reconciled_members::holder(const std::string& instance) const {
  return std::find_if(members_.begin(), members_.end(),
                      [&](auto& entry) { return entry.second.known.instance == instance; });
}

// -- the target assignment ---

reconciled_members::subscriptions reconciled_members::understand(const group_topics& topics) const {
  subscriptions out;
  auto want = [&](const std::string& name) {
    if (auto found = topics.find(name)) out.topics.emplace(name, *found);
  };
  std::optional<std::vector<std::string>> names;
  for (auto& [name, who] : members_) {
    for (auto& topic : who.known.topics)
      want(topic);
    auto& pattern = who.known.pattern;
    if (pattern.empty() || out.matching.contains(pattern)) continue;
    auto& matching = out.matching[pattern];
    auto parsed = topic_pattern::parse(pattern);
    if (!parsed) continue; // a newer release knows more of them
    if (!names) names = topics.names();
    std::copy_if(names->begin(), names->end(), std::back_inserter(matching),
                 [&](auto& topic) { return parsed->matches(topic); });
    std::for_each(matching.begin(), matching.end(), want);
  }
  return out;
}

void reconciled_members::look_at_topics(call& c) {
  auto version = c.at.topics.version();
  if (std::exchange(topics_seen_, version) == version) return;
  if (understand(c.at.topics) != understood_) assign(c, false);
}

void reconciled_members::assign(call& c, bool is_new) {
  understood_ = understand(c.at.topics);
  assignor_ = choose_assignor();
  std::map<topic_id, std::string> names;
  for (auto& [name, topic] : understood_.topics)
    names[topic.id] = name;
  std::vector<share_claim> claims;
  for (auto& [member, who] : members_) {
    auto& claim = claims.emplace_back(share_claim{member, who.known.topics, {}});
    claim.rack = who.known.rack.value_or("");
    if (auto found = understood_.matching.find(who.known.pattern); found != understood_.matching.end())
      claim.topics.insert(claim.topics.end(), found->second.begin(), found->second.end());
    for (auto& partition : who.known.target)
      if (auto found = names.find(partition.topic); found != names.end())
        claim.owned.insert({found->second, partition.index.value()});
  }
  auto sizes = [this](const std::string& name) {
    auto found = understood_.topics.find(name);
    return found == understood_.topics.end() ? 0 : found->second.partitions;
  };
  auto racks = [&](const topic_part& part) {
    return c.at.topics.racks_of({understood_.topics.at(part.first).id, partition_id{part.second}});
  };
  auto shares =
      assignor_ == by_range ? share_by_range(claims, sizes) : share_all_partitions(claims, sizes, racks);
  for (auto& [member, who] : members_) {
    parts target;
    for (auto& [topic, index] : shares[member])
      target.insert({understood_.topics.at(topic).id, partition_id{index}});
    if (target == who.known.target) continue;
    who.known.target = std::move(target);
    c.changed.insert(member);
    is_new = true;
  }
  if (!is_new) return;
  ++c.epoch;
  c.at.out.announce_rebalance(group_);
}

// The one that most members name.
std::string reconciled_members::choose_assignor() const {
  auto named = [&](std::string_view which) {
    return std::count_if(members_.begin(), members_.end(),
                         [&](auto& entry) { return entry.second.known.assignor == which; });
  };
  return named(by_range) > named(uniform) ? by_range : uniform;
}

// -- offsets ---

group_error reconciled_members::check(const member_name& asked, int32_t epoch) const {
  auto found = members_.find(asked.member);
  if (found == members_.end()) return group_error::unknown_member_id;
  auto& known = found->second.known;
  if (asked.instance && asked.instance != known.instance) return group_error::fenced_instance_id;
  bool is_known = epoch == known.epoch || (epoch > 0 && epoch == known.epoch_before);
  if (is_known) return group_error::none;
  return found->second.is_classic() ? group_error::illegal_generation : group_error::stale_member_epoch;
}

bool reconciled_members::may_commit(const std::string& member, uint64_t connection) {
  auto& who = members_.at(member);
  if (connection < who.committed_on) return false;
  who.committed_on = connection;
  return true;
}

bool reconciled_members::belongs_to_another(const partition_key& partition, const std::string& member) const {
  auto found = owners_.find(partition);
  return found != owners_.end() && found->second != member;
}

std::set<std::string> reconciled_members::subscribed_topics(const group_topics& topics) const {
  std::set<std::string> out;
  for (auto& [name, topic] : understand(topics).topics)
    out.insert(name);
  return out;
}

void reconciled_members::add_interest(group_interest& to, const group_topics& topics) const {
  auto understood = understand(topics);
  for (const auto& [name, who] : members_) {
    auto& wanted = to.subscriptions[name] = who.known.topics;
    const auto& matching = understood.matching[who.known.pattern];
    wanted.insert(wanted.end(), matching.begin(), matching.end());
    to.newly_matched.insert(matching.begin(), matching.end());
  }
  if (to.newly_matched.empty()) return;
  // The target assignment has every topic that matched when it was made.
  for (const auto& [name, who] : members_)
    for (const auto& partition : who.known.target)
      to.newly_matched.erase(topics.name_of(partition.topic));
}

// -- facts ---

bool reconciled_members::is_settled(int32_t epoch) const {
  return std::all_of(members_.begin(), members_.end(), [&](auto& entry) {
    auto& known = entry.second.known;
    // A classic member keeps its epoch while its part stays.
    bool is_there = known.epoch == epoch || known.epoch == consumer_group_heartbeat::steps_out
                    || entry.second.is_classic();
    return is_there && known.revoking.empty() && known.owned == known.target;
  });
}

std::vector<group_description::member> reconciled_members::describe(const group_topics& topics) const {
  std::vector<group_description::member> out;
  for (auto& [name, who] : members_) {
    auto& known = who.known;
    auto& told = out.emplace_back(
        group_description::member{name, known.instance, known.client_id, known.client_host, {}, {}});
    told.metadata = write_consumer_subscription({known.topics, {}});
    told.assignment = assignment_of(known.owned, topics);
    told.epoch = known.epoch;
    told.rack = known.rack;
    if (!known.pattern.empty()) told.pattern = known.pattern;
    told.topics = known.topics;
    told.owned = known.owned;
    told.target = known.target;
    told.is_classic = who.is_classic();
  }
  return out;
}

} // namespace pessoa::protocol
