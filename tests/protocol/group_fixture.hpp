// A coordinator of groups with a log and a table in memory, which may be slow, and may lose what was not committed.
#pragma once

#include "protocol/group/group_coordinator.hpp"
#include "tests/support/memory_table.hpp"

#include <catch2/catch.hpp>

namespace pessoa::test {

using namespace std::chrono_literals;
namespace p = protocol;
using p::group_error;

inline const topic_id topic_t{{1}};

inline partition_key at(int32_t index) { return {topic_t, partition_id{index}}; }

// As Kafka's consumers write it: partitions of the topic "t".
inline std::string assignment_of(const std::vector<int32_t>& partitions) {
  std::string out{"\0\0\0\0\0\1\0\1t\0\0\0", 12};
  out.push_back(static_cast<char>(partitions.size()));
  for (auto index : partitions)
    out += std::string{"\0\0\0", 3} + static_cast<char>(index);
  return out + std::string(4, '\0');
}

// The topics of a cluster.
class named_topics final : public p::group_topics {
public:
  leader_epoch epoch{0}; // of every partition
  std::set<std::string> compacted;
  int32_t level = 0;
  bool has_due = false, has_loss = false;

  [[nodiscard]] int32_t feature_level() const override { return level; }
  [[nodiscard]] leader_epoch epoch_of(const partition_key& /*partition*/) const override { return epoch; }
  [[nodiscard]] bool is_compacted(const std::string& name) const override { return compacted.contains(name); }
  [[nodiscard]] std::string owner_of(const topic_id& /*id*/) const override { return owner; }
  std::string owner;
  [[nodiscard]] bool has_due_times(const topic_id& /*id*/) const override { return has_due; }
  [[nodiscard]] bool may_have_lost_records(const partition_key& /*partition*/,
                                           offset /*end*/) const override {
    return has_loss;
  }
  void set(const std::string& name, int32_t partitions) {
    topics_.try_emplace(name, topic{topic_id{{static_cast<uint8_t>(topics_.size() + 1)}}, 0})
        .first->second.partitions = partitions;
    ++version_;
  }
  void remove(const std::string& name) {
    topics_.erase(name);
    ++version_;
  }
  [[nodiscard]] int64_t version() const override { return version_; }
  [[nodiscard]] std::optional<topic> find(const std::string& name) const override {
    auto found = topics_.find(name);
    return found == topics_.end() ? std::nullopt : std::optional{found->second};
  }
  [[nodiscard]] std::string name_of(const topic_id& id) const override {
    for (auto& [name, topic] : topics_)
      if (topic.id == id) return name;
    return {};
  }
  [[nodiscard]] std::vector<std::string> names() const override {
    std::vector<std::string> out;
    for (auto& [name, topic] : topics_)
      out.push_back(name);
    return out;
  }
  // Partitions in two racks in turn.
  [[nodiscard]] std::set<std::string> racks_of(const partition_key& partition) const override {
    return {partition.index.value() % 2 == 0 ? "even" : "odd"};
  }

private:
  std::map<std::string, topic> topics_;
  int64_t version_ = 0;
};

class group_world {
public:
  group_world() { begin(); }

  instant now{1h};
  timestamp wall{1'700'000'000'000};
  p::group_settings settings;
  named_topics topics;
  std::vector<encoded_group_record> log; // committed
  memory_table table;                    // of `log`
  size_t reads = 0;                      // of the table
  bool hold_reads = false;               // their answers wait for finish_reads()
  bool hold = false;                     // batches wait for commit()
  std::map<p::request_id, p::group_answer> answers;
  std::vector<p::epoch_question> questions; // for leaders
  std::optional<p::group_coordinator> groups;

  p::request_id send(p::group_request asked, uint64_t connection = 1) {
    auto id = next_id_++;
    groups->handle(id, asked, connection, now, wall);
    run();
    return id;
  }
  template <class Answer>
  Answer take(p::request_id id) {
    auto found = answers.find(id);
    REQUIRE(found != answers.end());
    auto out = std::get<Answer>(std::move(found->second));
    answers.erase(found);
    return out;
  }
  template <class Answer>
  Answer ask(p::group_request asked, uint64_t connection = 1) {
    return take<Answer>(send(std::move(asked), connection));
  }
  [[nodiscard]] bool answered(p::request_id id) const { return answers.contains(id); }

  // Time goes by, deadline by deadline.
  void pass(duration span) {
    for (auto end = now + span;;) {
      auto next = groups->next_deadline();
      auto until = next && *next < end ? std::max(*next, now) : end;
      wall += (until - now) / 1ms;
      now = until;
      groups->tick(now, wall);
      std::ranges::move(groups->take_epoch_questions(now), std::back_inserter(questions));
      run();
      if (now >= end) return;
    }
  }
  [[nodiscard]] bool busy() const { return !on_its_way_.empty(); } // a batch waits for commit()
  void commit() {
    REQUIRE_FALSE(on_its_way_.empty());
    append(std::exchange(on_its_way_, {}));
    groups->decisions().committed();
    run();
  }
  void append(const std::vector<encoded_group_record>& records) {
    log.insert(log.end(), records.begin(), records.end());
    table.apply(records);
  }
  void answer(const p::epoch_question& question, leader_epoch found) {
    groups->on_epoch_found({question, found});
    run();
  }
  void finish_reads() {
    hold_reads = false;
    run();
  }
  void clean_up(const std::set<topic_id>& deleted = {}) {
    groups->clean_up([&](auto& topic) { return deleted.contains(topic); }, now, wall);
    run();
  }
  // Another node leads the partition. Uncommitted records are lost, or (`kept`) were on enough replicas after
  // all.
  void fail_over(bool kept = false) {
    if (kept) append(on_its_way_);
    read_.reset();
    on_its_way_.clear();
    answers.clear();
    begin();
  }

private:
  void begin() {
    ids_.emplace(++epoch_);
    groups.emplace(*ids_, settings, topics);
    groups->begin(p::read_active_groups(table).value(), now);
  }
  void run() {
    for (;;) {
      for (auto& [id, answer] : groups->decisions().take_answers())
        REQUIRE(answers.emplace(id, std::move(answer)).second);
      if (auto query = groups->next_query()) {
        ++reads;
        read_ = p::read_groups(table, *query).value();
      }
      if (read_ && !hold_reads) {
        groups->on_read(*std::exchange(read_, std::nullopt), now, wall);
        continue;
      }
      if (!on_its_way_.empty()) return;
      on_its_way_ = groups->decisions().next_batch(1 << 20);
      if (on_its_way_.empty() || hold) return;
      append(std::exchange(on_its_way_, {}));
      groups->decisions().committed();
    }
  }

  std::optional<p::stored_groups> read_;
  leader_epoch epoch_{0};
  std::optional<p::member_ids> ids_;
  std::vector<encoded_group_record> on_its_way_;
  p::request_id next_id_ = 1;
};

// Requests with the usual values.
inline p::join_group join(std::string member = {}, std::string metadata = "m", std::string group = "g") {
  p::join_group out;
  out.group = std::move(group);
  out.who.member = std::move(member);
  out.client_id = "c";
  out.client_host = "/127.0.0.1";
  out.session_timeout = 10s;
  out.rebalance_timeout = 60s;
  out.protocol_type = "consumer";
  out.protocols = {{"range", std::move(metadata)}};
  return out;
}
inline p::sync_group sync(int32_t generation, std::string member,
                          std::vector<std::pair<std::string, std::string>> assignments = {}) {
  return {"g", generation, {std::move(member), {}}, {}, {}, std::move(assignments)};
}
inline p::group_heartbeat heartbeat(int32_t generation, std::string member) {
  return {"g", generation, {std::move(member), {}}};
}
inline p::commit_offsets commit(int32_t generation, std::string member, int32_t partition, int64_t next) {
  return {"g",
          generation,
          {std::move(member), {}},
          {{at(partition), "t", offset{next}, leader_epoch{3}, "note"}}};
}
inline p::fetch_offsets fetch(int32_t partition) { return {"g", std::vector{at(partition)}}; }
inline p::leave_group leave(std::string member) { return {"g", {{std::move(member), {}}}}; }

// Two members in one generation: the first leads and has partition 0, the second has partition 1.
struct two_members {
  std::string first, second;
  int32_t generation = 0;

  explicit two_members(group_world& w) {
    auto a = w.send(join()), b = w.send(join());
    w.pass(w.settings.first_join_delay);
    auto one = w.take<p::group_joined>(a), two = w.take<p::group_joined>(b);
    first = one.member;
    second = two.member;
    generation = one.generation;
    REQUIRE(one.leader == first);
    share(w, {0}, {1});
  }
  void share(group_world& w, const std::vector<int32_t>& of_first, const std::vector<int32_t>& of_second) {
    auto waits = w.send(sync(generation, second));
    auto leads = w.ask<p::group_synced>(
        sync(generation, first, {{first, assignment_of(of_first)}, {second, assignment_of(of_second)}}));
    REQUIRE(leads.error == group_error::none);
    REQUIRE(leads.assignment == assignment_of(of_first));
    REQUIRE(w.take<p::group_synced>(waits).assignment == assignment_of(of_second));
  }
  // Both join again.
  void join_again(group_world& w) {
    auto a = w.send(join(first, "new")), b = w.send(join(second, "new"));
    auto one = w.take<p::group_joined>(a);
    REQUIRE(w.take<p::group_joined>(b).generation == one.generation);
    REQUIRE(one.generation > generation);
    generation = one.generation;
  }
};

} // namespace pessoa::test
