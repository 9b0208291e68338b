// One partition on three nodes, with the real rules of leader and follower, and everything around them made simple: logs
// are vectors, the controller decides in one step, messages wait in a bag until a test delivers, repeats or drops them.
//
// After every step the world checks what must never be otherwise; broken() says what was, in words.
#pragma once

#include "protocol/partition/partition_follower.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

// The records of the controller; each has the complete state of the partition.
struct world_record {
  partition_state state;
  std::map<node_id, incarnation> registered;
  std::set<node_id> fenced;

  [[nodiscard]] std::map<node_id, incarnation> lives() const {
    auto out = registered;
    std::erase_if(out, [&](auto& entry) { return fenced.contains(entry.first); });
    return out;
  }
};

struct world_batch {
  batch_header header;
  bytes data;
  [[nodiscard]] std::pair<producer_epoch, int32_t> sequence() const {
    return {header.pepoch, header.base_sequence};
  }
  friend bool operator==(const world_batch& a, const world_batch& b) {
    return a.header.epoch == b.header.epoch && a.sequence() == b.sequence();
  }
};

struct world_log {
  offset start{0};                       // the local one
  std::deque<world_batch> batches;       // one record each; on disk
  producer_table before;                 // of what was removed from the start
  offset log_start{0};                   // the records from here to `start` are evicted
  std::vector<epoch_begin> earlier = {}; // the epochs of those

  [[nodiscard]] offset end() const { return start + static_cast<int64_t>(batches.size()); }
  [[nodiscard]] const world_batch& at(offset o) const { return batches[static_cast<size_t>(o - start)]; }
  void cut(offset to) { batches.resize(static_cast<size_t>(std::max<int64_t>(0, to - start))); }
  void remove_before(offset to) {
    evict_before(to);
    log_start = std::max(log_start, std::min(to, start));
    if (log_start == start) earlier.clear();
  }
  void evict_before(offset to) {
    earlier = lineage();
    std::erase_if(earlier, [&](const epoch_begin& begun) { return begun.start >= std::max(to, start); });
    for (; start < to && !batches.empty(); ++start) {
      before.apply(batches.front().header, timestamp{1});
      batches.pop_front();
    }
  }
  [[nodiscard]] std::vector<epoch_begin> lineage() const {
    auto out = earlier;
    for (auto& b : batches)
      if (out.empty() || out.back().epoch != b.header.epoch)
        out.push_back({b.header.epoch, b.header.base_offset});
    return out;
  }
  [[nodiscard]] producer_table producers() const {
    auto out = before;
    for (auto& b : batches)
      out.apply(b.header, timestamp{1});
    return out;
  }
};

struct world_node {
  node_id id;
  bool up = true, wiped = false;
  bool lost_disk = false; // ever
  incarnation life{0};
  world_log log;
  std::vector<world_batch> pending; // handed to the log, not on disk yet
  size_t applied = 0;               // records of the controller
  leader_epoch epoch{-1};
  offset high_watermark{0}; // known in this life
  std::optional<partition_leader> leader;
  std::optional<partition_follower> follower;
  std::optional<follower_effect> cutting;
};

struct world_message {
  node_id from, to;
  incarnation from_life, to_life; // a link ends with either process
  peer::replica_message what;
};
struct world_question { // to the controller, or its answer on the way back
  node_id from;
  incarnation life;
  change_in_sync_request request;
  bool answered = false;
  std::optional<partition_changed> record;
};

class replication_world {
public:
  explicit replication_world(int nodes = 3, int min_in_sync = 2) {
    world_record first;
    first.state.leader = node_id{1};
    first.state.epoch = leader_epoch{0};
    first.state.min_in_sync = static_cast<int16_t>(min_in_sync);
    for (int i = 1; i <= nodes; ++i) {
      node_id id{i};
      first.state.replicas.push_back(id);
      first.state.isr.push_back(id);
      first.registered[id] = incarnation{i};
      world_node node;
      node.id = id;
      node.life = incarnation{i};
      this->nodes.push_back(std::move(node));
    }
    next_life_ = nodes + 1;
    history.push_back(first);
    for (auto& node : this->nodes)
      apply(node);
  }

  // -- open to the test ---
  std::vector<world_node> nodes;
  std::vector<world_record> history;
  std::vector<world_message> messages;
  std::vector<world_question> questions;
  instant now{};
  size_t acknowledged = 0, elections = 0, truncations = 0, restarts_of_log = 0, proposals = 0, removals = 0;
  size_t evictions = 0, begun_at_local_start = 0;

  [[nodiscard]] const std::string& broken() const { return broken_; }
  [[nodiscard]] const world_record& newest() const { return history.back(); }
  world_node& at(node_id id) { return nodes[static_cast<size_t>(id.value() - 1)]; }

  // -- clients ---
  // The next record of the one producer, or its last once more.
  bool produce(world_node& node, bool again = false) {
    if (!node.up || !node.leader) return false;
    if (again && sequence_ == 0) return false;
    auto sequence = again ? sequence_ - 1 : sequence_;
    batch_builder builder;
    record_view record;
    record.time = timestamp{1'000'000};
    builder.add(record);
    auto raw = builder.finish({producer_id{1}, client_epoch_, sequence});
    produce_input in;
    in.id = ++next_id_;
    auto header = parse_batch_header(raw);
    in.facts.header = header.value();
    in.facts.min_timestamp = in.facts.max_timestamp = record.time;
    in.deadline = now + std::chrono::seconds{30};
    batches_[in.id] = std::move(raw);
    perform(node, node.leader->produce(in, now, timestamp{1'000'000}));
    // The client goes on only when the last record is sure, or it would make the gap itself.
    if (!again && node.leader && accepted_.contains(in.id)) ++sequence_;
    return true;
  }

  // -- disks ---
  // The followers may get these records before the leader has synced them.
  bool write(world_node& node) {
    if (!node.up || !node.leader || node.pending.empty()) return false;
    perform(node, node.leader->written(node.log.end() + std::ssize(node.pending), now));
    return true;
  }
  bool sync(world_node& node) {
    if (!node.up || (node.pending.empty() && !node.cutting)) return false;
    if (!node.pending.empty()) {
      to_disk(node, node.pending.size());
      if (node.leader) perform(node, node.leader->committed(node.log.end()));
      if (node.follower) perform(node, node.follower->synced(node.log.end(), now));
    }
    if (!node.cutting) return true;
    // One writer: a log is cut when what was handed to it is written.
    auto how = *std::exchange(node.cutting, std::nullopt);
    if (auto* cut = std::get_if<truncate_log>(&how)) {
      ++truncations;
      node.log.cut(cut->to);
    } else if (const auto& anew = std::get<begin_log_at>(how); anew.evicted) {
      ++begun_at_local_start;
      check_uploaded(node.log, anew.evicted->log_start);
      node.log = {anew.at,
                  {},
                  anew.producers,
                  std::max(node.log.log_start, anew.evicted->log_start),
                  anew.evicted->lineage};
    } else {
      ++restarts_of_log;
      node.log = {anew.at, {}, {}, anew.at};
    }
    if (node.follower)
      perform(node, node.follower->log_cut(node.log.log_start, node.log.end(), node.log.lineage(), now,
                                           node.log.start));
    return true;
  }
  bool retain(world_node& node, offset to) {
    if (!node.up || !node.leader || to > node.leader->high_watermark()) return false;
    perform(node, node.leader->remove_before(to, now));
    return true;
  }
  // An object ends there, and the leader evicts up to it.
  bool evict(world_node& node, offset to) {
    if (!node.up || !node.leader || to <= node.log.start || to > node.leader->high_watermark()) return false;
    check(); // it notes the committed records
    ++evictions;
    object_ends_.insert(to);
    node.log.evict_before(to);
    perform(node, node.leader->local_start_moved(to, now));
    return true;
  }

  // The leader is told of links that are down, rightly or not.
  bool set_links(world_node& node, const reachability& links) {
    if (!node.up || !node.leader) return false;
    perform(node, node.leader->links_changed(links, true, now));
    return true;
  }

  // -- processes ---
  // `kept` of what was not synced has reached the disk all the same.
  bool crash(world_node& node, size_t kept) {
    if (!node.up) return false;
    to_disk(node, std::min(kept, node.pending.size()));
    node.pending.clear();
    node.cutting.reset();
    node.leader.reset();
    node.follower.reset();
    node.up = false;
    node.epoch = no_epoch;
    node.high_watermark = offset{0};
    return true;
  }
  bool restart(world_node& node, bool wipe) {
    if (node.up) return false;
    node.up = true;
    node.life = incarnation{next_life_++};
    if (wipe) node.log = {}, node.wiped = node.lost_disk = true;
    if (node.applied > 0) --node.applied;
    return true;
  }
  bool pass(duration span) {
    now += span;
    for (auto& node : nodes) {
      if (node.leader) perform(node, node.leader->tick(now, timestamp{1'000'000}));
      if (node.follower) perform(node, node.follower->tick(now));
    }
    return true;
  }
  // The next record of the controller, and what it means here.
  bool apply(world_node& node) {
    if (!node.up || node.applied >= history.size()) return false;
    auto& record = history[node.applied++];
    auto mine = record.registered.find(node.id);
    // Records from before this process registered are about an earlier one.
    if (mine == record.registered.end() || mine->second != node.life) return true;
    if (record.state.epoch <= node.epoch) {
      if (node.leader) perform(node, node.leader->learn({record.state, record.lives()}, now));
      if (node.follower) perform(node, node.follower->learn(contains(record.state.isr, node.id), now));
      return true;
    }
    end_role(node);
    node.epoch = record.state.epoch;
    if (record.state.leader == node.id)
      lead(node, record);
    else if (record.state.leader != node_id{-1})
      follow(node, record);
    return true;
  }

  // -- the network ---
  bool deliver(size_t index, bool keep) {
    if (index >= messages.size()) return false;
    auto message = messages[index];
    if (!keep) messages.erase(messages.begin() + static_cast<ptrdiff_t>(index));
    auto& node = at(message.to);
    if (!node.up || node.life != message.to_life) return true;
    if (auto* m = std::get_if<peer::replica_fetch>(&message.what)) {
      if (node.leader)
        perform(node, node.leader->follower_asks(message.from, *m, now));
      else
        refuse(node, message, *m);
    } else if (auto* p = std::get_if<peer::replica_progress>(&message.what)) {
      if (node.leader) perform(node, node.leader->follower_reports(message.from, *p, now));
    } else if (node.follower) {
      std::visit(
          [&](auto& word) {
            if constexpr (requires { node.follower->hear(word, now); })
              perform(node, node.follower->hear(word, now));
          },
          message.what);
    }
    return true;
  }
  bool drop(size_t index) {
    if (index >= messages.size()) return false;
    messages.erase(messages.begin() + static_cast<ptrdiff_t>(index));
    return true;
  }
  // A proposal reaches the controller, or the answer its leader. Lost: the leader hears that nothing is known.
  bool ask(size_t index, bool lost) {
    if (index >= questions.size()) return false;
    auto question = questions[index];
    questions.erase(questions.begin() + static_cast<ptrdiff_t>(index));
    if (!question.answered) {
      question.answered = true;
      if (!lost) question.record = decide(question);
      questions.push_back(question);
      return true;
    }
    auto& node = at(question.from);
    if (!node.up || node.life != question.life || !node.leader || node.epoch != question.request.epoch)
      return true;
    perform(node, node.leader->proposal_answered(lost ? std::nullopt : question.record, now));
    return true;
  }

  // -- the controller ---
  bool register_node(world_node& node) {
    auto next = newest();
    if (!node.up || next.registered.at(node.id) == node.life) return false;
    next.registered[node.id] = node.life;
    auto led = next.state.leader == node.id;
    if (std::exchange(node.wiped, false)) {
      auto isr = next.state.isr;
      std::erase(isr, node.id);
      set_in_sync(next.state, isr);
      std::erase(next.state.eligible, node.id);
    }
    if (led) {
      if (!has(next.state.isr, node.id)) next.state.leader = node_id{-1};
      ++next.state.epoch;
      ++next.state.partition_epoch;
    }
    history.push_back(next);
    return true;
  }
  bool fence(world_node& node) {
    auto next = newest();
    if (!next.fenced.insert(node.id).second) return false;
    auto isr = next.state.isr;
    std::erase(isr, node.id);
    set_in_sync(next.state, isr);
    if (next.state.leader == node.id) {
      next.state.leader = node_id{-1};
      ++next.state.epoch;
    }
    history.push_back(next);
    return true;
  }
  bool unfence(world_node& node) {
    auto next = newest();
    if (!node.up || next.registered.at(node.id) != node.life || next.fenced.erase(node.id) == 0) return false;
    history.push_back(next);
    return true;
  }
  bool elect(world_node& node) {
    auto next = newest();
    auto& p = next.state;
    if (next.fenced.contains(node.id) || p.leader == node.id) return false;
    if (!has(p.isr, node.id)) {
      if (!p.isr.empty() || !has(p.eligible, node.id)) return false;
      set_in_sync(p, {node.id});
    }
    p.leader = node.id;
    ++p.epoch;
    ++p.partition_epoch;
    ++elections;
    history.push_back(next);
    return true;
  }

  // The invariants between any two steps.
  void check() {
    for (auto& node : nodes) {
      check_held(node.leader     ? node.leader->cleaned_by_all()
                 : node.follower ? node.follower->cleaned_by_all()
                                 : offset{0});
      if (node.follower) note(node.follower->check_invariants());
      if (node.log.start > node.log.log_start && !object_ends_.contains(node.log.start))
        return fail("a local start where no object ends");
      if (!node.leader) continue;
      note(node.leader->check_invariants());
      auto mark = node.leader->high_watermark();
      for (auto o = std::max(node.log.start, offset{0}); o < mark; ++o) {
        if (o >= node.log.end()) return fail("a high watermark above what is on disk");
        auto known = committed_.find(o);
        if (known == committed_.end()) {
          for (auto& [other, batch] : committed_)
            // A log that began anew knows nothing of the producers before.
            if (restarts_of_log == 0 && batch.sequence() == node.log.at(o).sequence())
              return fail("a record is committed twice");
          committed_[o] = node.log.at(o);
        } else if (!(known->second == node.log.at(o))) {
          return fail(joined("another record at committed offset ", o));
        }
      }
      if (node.epoch != newest().state.epoch) continue;
      if (!committed_.empty() && node.leader->log_end() <= committed_.rbegin()->first)
        return fail("the new leader lacks a committed record");
      if (node.leader->log_start() < gone_below_)
        return fail("records came back that were said to be removed");
      if (!node.leader->serves()) continue;
      if (mark < told_) return fail("the high watermark that consumers see went back");
      told_ = mark;
    }
  }

  // The whole of it, for a failure's text.
  [[nodiscard]] std::string text() const {
    auto& p = newest().state;
    auto out = joined("epoch ", p.epoch, ", leader ", p.leader, ", partition epoch ", p.partition_epoch,
                      ", in sync");
    for (auto id : p.isr)
      out += joined(" ", id);
    out += ", eligible";
    for (auto id : p.eligible)
      out += joined(" ", id);
    for (auto& node : nodes) {
      out += joined("\n  node ", node.id, node.up ? "" : " is down,", " life ", node.life, ", epoch ",
                    node.epoch, ", log ", node.log.start, " to ", node.log.end(), ":");
      for (auto& begin : node.log.lineage())
        out += joined(" epoch ", begin.epoch, " from ", begin.start);
      if (node.leader)
        out +=
            joined(", leads, high watermark ", node.leader->high_watermark(), ", in sync ",
                   node.leader->in_sync().size(), node.leader->in_sync().outstanding() ? ", proposes" : "");
      if (node.follower) out += joined(", follows, ", node.follower->matched() ? "matched" : "not matched");
    }
    return out;
  }

private:
  // Records that differ from the bucket's must be truncated, and so set aside, before the log begins anew.
  void check_uploaded(const world_log& log, offset from) {
    for (auto at = std::max(from, log.start); at < log.end(); ++at)
      if (const auto known = committed_.find(at); known != committed_.end() && !(known->second == log.at(at)))
        return fail(joined("the record at offset ", at, " is erased, and the bucket has another"));
  }
  void check_held(offset by_all) {
    for (auto& node : nodes)
      if (node.log.end() < by_all && !node.lost_disk && restarts_of_log == 0)
        return fail("a replica lacks what all are said to hold");
  }
  static bool has(const std::vector<node_id>& ids, node_id wanted) {
    return std::find(ids.begin(), ids.end(), wanted) != ids.end();
  }
  void fail(const std::string& why) {
    if (broken_.empty()) broken_ = why;
  }
  void note(const std::optional<std::string>& why) {
    if (why) fail(*why);
  }

  static void set_in_sync(partition_state& p, std::vector<node_id> isr) {
    auto size = static_cast<int>(isr.size());
    for (auto id : p.isr)
      if (!has(isr, id) && !has(p.eligible, id)) p.eligible.push_back(id);
    std::erase_if(p.eligible, [&](node_id id) { return has(isr, id); });
    if (size >= p.min_in_sync) p.eligible.clear();
    p.isr = std::move(isr);
    ++p.partition_epoch;
  }
  std::optional<partition_changed> decide(const world_question& q) {
    auto next = newest();
    auto& p = next.state;
    auto& r = q.request;
    bool stale = r.epoch != p.epoch || r.partition_epoch != p.partition_epoch || p.leader != q.from;
    if (stale) return std::nullopt;
    std::vector<node_id> isr;
    bool fine = true;
    for (auto& member : r.isr) {
      isr.push_back(member.node);
      fine = fine && !next.fenced.contains(member.node) && next.registered.at(member.node) == member.life;
    }
    // A refusal raises the partition epoch too: the leader must learn that no copy of the proposal will be accepted.
    const bool names_successor = fine && isr.front() != p.leader && std::ranges::is_permutation(isr, p.isr);
    if (fine)
      set_in_sync(p, isr);
    else
      ++p.partition_epoch;
    if (names_successor || !has(p.isr, p.leader)) { // the leader hands over
      p.leader = p.isr.front();
      ++p.epoch;
    }
    history.push_back(next);
    partition_changed out;
    out.leader = p.leader;
    out.epoch = p.epoch;
    out.replicas = p.replicas;
    out.isr = p.isr;
    out.partition_epoch = p.partition_epoch;
    out.min_in_sync = p.min_in_sync;
    out.eligible = p.eligible;
    return out;
  }

  static void to_disk(world_node& node, size_t count) {
    for (size_t i = 0; i < count; ++i)
      node.log.batches.push_back(node.pending[i]);
    node.pending.erase(node.pending.begin(), node.pending.begin() + static_cast<ptrdiff_t>(count));
  }
  // The write that runs ends first; what was not handed on is never written.
  void end_role(world_node& node) {
    if (node.leader) {
      node.high_watermark = std::max(node.high_watermark, node.leader->high_watermark());
      to_disk(node, node.pending.size() / 2);
    }
    if (node.follower) {
      node.high_watermark = std::max(node.high_watermark, node.follower->high_watermark());
      to_disk(node, node.pending.size());
    }
    node.pending.clear();
    node.cutting.reset();
    node.leader.reset();
    node.follower.reset();
  }
  void lead(world_node& node, const world_record& record) {
    leader_start start;
    start.epoch = record.state.epoch;
    start.log_start = node.log.log_start;
    start.local_start = node.log.start;
    start.log_end = node.log.end();
    start.producers = node.log.producers();
    start.self = node.id;
    start.lineage = node.log.lineage();
    start.high_watermark = std::min(node.high_watermark, node.log.end());
    start.committed = {record.state, record.lives()};
    start.now = now;
    node.leader.emplace(std::move(start));
  }
  void follow(world_node& node, const world_record& record) {
    follower_start start;
    start.epoch = record.state.epoch;
    start.leader = record.state.leader;
    start.life = node.life;
    start.in_sync = contains(record.state.isr, node.id);
    start.log_start = node.log.log_start;
    start.local_start = node.log.start;
    start.log_end = node.log.end();
    start.lineage = node.log.lineage();
    start.high_watermark = std::min(node.high_watermark, node.log.end());
    start.settings.unsynced_bytes_max = 400; // a few batches, so that windows fill
    node.follower.emplace(std::move(start));
    perform(node, node.follower->begin(now));
  }
  void refuse(world_node& node, const world_message& message, const peer::replica_fetch& fetch) {
    peer::replica_refused refused;
    refused.epoch = fetch.epoch;
    refused.life = fetch.life;
    send(node, message.from, refused);
  }
  void send(world_node& from, node_id to, peer::replica_message what) {
    if (!at(to).up) return;
    messages.push_back({from.id, to, from.life, at(to).life, std::move(what)});
    if (messages.size() > 12) messages.erase(messages.begin());
  }

  using finished_reads = std::vector<std::pair<node_id, std::optional<sent_batches>>>;
  void perform(world_node& node, effects out) {
    finished_reads read;
    for (auto& e : out)
      std::visit([&](auto& decided) { perform(node, decided, read); }, e);
    for (const auto& [follower, sent] : read)
      if (node.leader) perform(node, node.leader->follower_read(follower, sent, now));
    if (!node.leader) return;
    auto by_others = node.leader->removable();
    if (by_others > node.log.log_start && node.pending.empty()) {
      ++removals;
      node.log.remove_before(by_others);
      perform(node, node.leader->start_moved(node.log.log_start));
    }
    gone_below_ = std::max(gone_below_, std::min(by_others, node.log.log_start));
  }
  void perform(world_node& node, append_batch& e, finished_reads&) {
    auto raw = batches_.at(e.id);
    stamp_batch(raw.data(), e.base, e.epoch);
    auto header = parse_batch_header(raw).value();
    node.pending.push_back({header, bytes::take(std::move(raw))});
    accepted_.insert(e.id);
  }
  void perform(world_node&, answer_produce& e, finished_reads&) {
    acknowledged += e.outcome.ok();
    // The batches before were refused, or lost without an acknowledgement, so the producer begins anew.
    if (e.outcome.ok()) return;
    auto why = e.outcome.error().code;
    if (why != ec::out_of_order_sequence && why != ec::not_enough_replicas) return;
    ++client_epoch_;
    sequence_ = 0;
  }
  void perform(world_node&, read_log&, finished_reads&) {}
  void perform(world_node&, read_evicted&, finished_reads&) {}
  void perform(world_node&, answer_fetch&, finished_reads&) {}
  void perform(world_node&, tell_offsets&, finished_reads&) {}
  void perform(world_node&, append_marker&, finished_reads&) { PESSOA_ASSERT(false, "no transactions"); }
  void perform(world_node&, peer::transaction_message&, finished_reads&) {
    PESSOA_ASSERT(false, "no transactions");
  }
  void perform(world_node& node, read_for_follower& e, finished_reads& read) {
    if (e.fetch.from < node.log.start) {
      read.emplace_back(e.to, std::nullopt);
      return send(node, e.to,
                  peer::replica_refused{{}, e.fetch.epoch, e.fetch.life, ec::offset_out_of_range});
    }
    std::vector<uint8_t> data;
    for (auto o = e.fetch.from; o < e.limit && o < e.fetch.from + 2; ++o) {
      auto& batch = (o < node.log.end() ? node.log.at(o) : node.pending.at(o - node.log.end())).data;
      data.insert(data.end(), batch.data(), batch.data() + batch.size());
    }
    peer::replica_data answer;
    answer.epoch = e.fetch.epoch;
    answer.life = e.fetch.life;
    answer.from = e.fetch.from;
    answer.batches = bytes::take(std::move(data));
    answer.high_watermark = answer.last_stable = e.high_watermark;
    answer.log_start = e.log_start;
    answer.local_start = e.local_start;
    answer.cleaned_by_all = e.cleaned_by_all;
    answer.fetch_number = e.fetch.number;
    answer.stays_parked = e.stays_parked;
    read.emplace_back(e.to, sent_batches{std::min(e.limit, e.fetch.from + 2), answer.batches.size()});
    send(node, e.to, std::move(answer));
  }
  void perform(world_node& node, tell_follower& e, finished_reads&) {
    if (auto* diverged = std::get_if<peer::replica_diverged>(&e.what);
        diverged != nullptr && diverged->local_start > offset{0}) {
      diverged->producers = bytes::take(node.log.producers().below(node.log.start).encode());
      for (const auto& begun : node.log.earlier)
        diverged->epochs.push_back({begun.epoch, begun.start});
    }
    send(node, e.to, std::move(e.what));
  }
  // The query is lost, which a leader has to allow for.
  void perform(world_node&, query_epoch&, finished_reads&) {}
  void perform(world_node& node, propose_in_sync& e, finished_reads&) {
    ++proposals;
    questions.push_back({node.id, node.life, std::move(e.request), false, std::nullopt});
  }

  void perform(world_node& node, follower_effects out) {
    for (auto& e : out)
      std::visit([&](auto& decided) { perform(node, decided); }, e);
    if (const auto check = node.follower ? node.follower->wanted_check() : std::nullopt)
      perform(node, node.follower->bucket_has(*check));
  }
  void perform(world_node& node, send_to_leader& e) { send(node, e.leader, std::move(e.what)); }
  void perform(world_node& node, write_batches& e) {
    for (auto& batch : e.batches)
      node.pending.push_back({parse_batch_header(batch).value(), batch});
  }
  void perform(world_node& node, truncate_log& e) { node.cutting = e; }
  void perform(world_node& node, begin_log_at& e) { node.cutting = e; }
  void perform(world_node& node, move_log_start& e) {
    node.log.remove_before(e.to);
    perform(node, node.follower->start_moved(node.log.log_start));
  }
  void perform(world_node& node, move_local_start& e) {
    node.log.evict_before(e.to);
    perform(node, node.follower->local_start_moved(node.log.start));
  }
  void perform(world_node&, complain& e) { fail("a follower complains: " + e.why.message); }
  void perform(world_node&, stop_following& e) { fail(e.why.message); }

  std::string broken_;
  std::map<offset, world_batch> committed_; // ghost: all that any leader ever showed as committed
  offset told_{0};                          // ghost: the highest that consumers have seen
  offset gone_below_{0};                    // ghost: what was said to be removed
  std::set<offset> object_ends_;            // ghost: where leaders have evicted to
  int64_t next_life_ = 1;
  request_id next_id_ = 0;
  producer_epoch client_epoch_{0};
  int32_t sequence_ = 0;
  std::map<request_id, std::vector<uint8_t>> batches_;
  std::set<request_id> accepted_;
};

} // namespace pessoa::protocol
