// Several Raft nodes with their disks and what is under way between them. Nothing happens by itself: a script or a random
// walk says which message arrives, which write ends, who crashes and how time passes.
//
// After each step it judges what no node can see alone: one leader per term, one history, nothing committed is lost.
#pragma once

#include "protocol/raft/raft.hpp"
#include "schema/batch/record_batch.hpp"

#include <functional>
#include <list>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace pessoa::test {

using namespace pessoa::protocol;

inline directory_id disk_of(int node) { return directory_id{{static_cast<uint8_t>(node)}}; }
inline voter voter_of(int node) { return {node_id{node}, disk_of(node)}; }
inline std::vector<voter> voters_of(const std::vector<int>& nodes) {
  std::vector<voter> out;
  for (auto node : nodes)
    out.push_back(voter_of(node));
  return out;
}

// A proposal is one record of text. "voters 1 2 leaving 3" is about voters.
inline bytes batch_of(const std::string& text, offset base, leader_epoch term) {
  batch_builder builder;
  record_view record;
  record.time = timestamp{0};
  record.value = as_bytes(text);
  builder.add(record);
  auto batch = builder.finish();
  stamp_batch(batch.data(), base, term);
  return bytes::take(std::move(batch));
}
inline std::string text_of(byte_view batch) {
  return std::string{
      as_text(batch_reader::open(batch).value().next().value()->record.value.value_or(byte_view{}))};
}
inline std::string voters_text(const voters_changed& who) {
  std::ostringstream out;
  out << "voters";
  for (auto& v : who.voters)
    out << ' ' << v.node;
  if (!who.leaving.empty()) out << " leaving";
  for (auto& v : who.leaving)
    out << ' ' << v.node;
  return out.str();
}
inline std::optional<voters_changed> voters_in_text(const std::string& text) {
  std::istringstream words{text};
  std::string word;
  words >> word;
  if (word != "voters") return std::nullopt;
  voters_changed out;
  auto* into = &out.voters;
  while (words >> word)
    if (word == "leaving")
      into = &out.leaving;
    else
      into->push_back(voter_of(std::stoi(word)));
  return out;
}
inline std::optional<voters_changed> voters_in(byte_view batch) { return voters_in_text(text_of(batch)); }

// What a node has applied, an entry a line: its term, a colon, its text. A snapshot is just that.
using applied_lines = std::vector<std::string>;
inline applied_lines lines_of(byte_view snapshot) {
  std::istringstream in{std::string{as_text(snapshot)}};
  applied_lines out;
  for (std::string line; std::getline(in, line);)
    out.push_back(line);
  return out;
}
inline raft_snapshot snapshot_of(const applied_lines& lines, voters_changed voters) {
  std::string text;
  for (auto& line : lines) {
    text += line + "\n";
    if (auto said = voters_in_text(line.substr(line.find(':') + 1))) voters = *said;
  }
  return {offset{static_cast<int64_t>(lines.size())}, leader_epoch{std::stoi(lines.back())},
          std::move(voters), bytes::copy(as_bytes(text))};
}

struct raft_cluster {
  struct node {
    int id;
    std::optional<protocol::raft> raft;
    raft_vote vote;                       // on disk
    std::vector<raft_entry> log;          // on disk
    std::vector<raft_snapshot> snapshots; // on disk, two at most
    std::optional<raft_write> writing;
    uint64_t lives = 0;
    applied_lines applied; // from the beginning, as this life knows it
  };
  struct flight {
    int from, to;
    peer::raft_message what;
  };

  // The scripts count in these times.
  raft_settings settings{.heartbeat = std::chrono::milliseconds{100},
                         .election_min = std::chrono::milliseconds{300},
                         .election_max = std::chrono::milliseconds{600}};
  std::vector<int> first_voters;
  uint64_t seed = 1;
  instant now{std::chrono::hours{1}};
  std::map<int, node> nodes;
  std::list<flight> network;
  std::function<void(const std::string&)> tell = [](const std::string&) {};
  std::string broken; // the first rule that did not hold

  void add(int id) {
    nodes.emplace(id, node{id, {}, {}, {}, {}, {}, 0, {}});
    start(id);
  }
  void start(int id) {
    auto& n = nodes.at(id);
    n.applied.clear();
    raft_snapshot snapshot;
    if (!n.snapshots.empty()) {
      snapshot = n.snapshots.back();
      n.applied = lines_of(snapshot.data);
    }
    auto log = n.log;
    std::erase_if(log, [&](auto& entry) { return entry.end <= snapshot.end; });
    raft_start begin{voter_of(id),
                     {voters_of(first_voters), {}},
                     n.vote,
                     snapshot,
                     std::move(log),
                     seed * 1000 + 10 * ++n.lives + static_cast<uint64_t>(id),
                     settings,
                     voters_in,
                     [this](bytes data) { return read(data); }};
    n.raft.emplace(std::move(begin), now);
    take(n, n.raft->begin(now));
  }
  void link(int a, int b, bool up) { // as `a` sees it
    if (alive(a)) take(nodes.at(a), nodes.at(a).raft->peer_changed(node_id{b}, disk_of(b), up, now));
  }
  [[nodiscard]] bool alive(int id) const { return nodes.at(id).raft.has_value(); }

  void deliver(std::list<flight>::iterator which) {
    auto m = std::move(*which);
    network.erase(which);
    if (alive(m.to)) take(nodes.at(m.to), nodes.at(m.to).raft->step(node_id{m.from}, m.what, now));
  }
  void tick(int id) {
    if (alive(id)) take(nodes.at(id), nodes.at(id).raft->tick(now));
  }
  void finish_write(int id) {
    auto& n = nodes.at(id);
    if (!n.writing) return;
    carry_out(n, n.writing->append.size());
    n.writing.reset();
    take(n, n.raft->persisted(now));
  }
  void refuse_write(int id) {
    auto& n = nodes.at(id);
    carry_out(n, 0);
    n.writing.reset();
    take(n, n.raft->refused(now));
  }
  // Of all that it has applied.
  void take_snapshot(int id) {
    auto& n = nodes.at(id);
    if (!n.raft || n.applied.empty()
        || offset{static_cast<int64_t>(n.applied.size())} == n.raft->snapshot().end)
      return;
    keep(n, snapshot_of(n.applied, {voters_of(first_voters), {}}));
    take(n, n.raft->snapshot_taken(n.snapshots.back()));
  }
  // Of the write under way so many entries are found later, and nothing of it when `torn`.
  void crash(int id, bool torn = true, size_t entries = 0) {
    auto& n = nodes.at(id);
    if (n.writing && !torn) carry_out(n, std::min(entries, n.writing->append.size()));
    n.writing.reset();
    n.raft.reset();
  }
  void propose(int id, const std::string& text) {
    auto& n = nodes.at(id);
    take(n, n.raft->propose(batch_of(text, n.raft->log_end(), n.raft->term()), now));
  }
  // Messages arrive and writes end, until nothing is left. Time stands still.
  void settle(const std::set<int>& held = {}) {
    for (bool more = true; more;) {
      more = false;
      for (auto& [id, n] : nodes)
        if (n.writing && !held.contains(id)) finish_write(id), more = true;
      if (!network.empty()) deliver(network.begin()), more = true;
    }
  }
  [[nodiscard]] std::vector<int> leaders() const {
    std::vector<int> out;
    for (auto& [id, n] : nodes)
      if (n.raft && n.raft->leads()) out.push_back(id);
    return out;
  }

  void take(node& n, raft_effects did) {
    auto name = std::to_string(n.id);
    for (auto& line : did.story)
      tell(name + " says: " + line);
    if (did.fatal) {
      tell(name + " ends: " + *did.fatal);
      fail("node " + name + " ended: " + *did.fatal);
    }
    if (did.withdrawn) tell(name + " withdraws");
    if (did.installed) {
      n.applied = lines_of(did.installed->data);
      for (size_t i = 0; i < n.applied.size(); ++i)
        if (i >= committed_.size() || committed_[i] != n.applied[i])
          fail("a snapshot has entry " + std::to_string(i) + ", which was not committed so");
    }
    for (auto& m : did.send) {
      tell(name + " -> " + words(m));
      network.push_back({n.id, m.to.value(), std::move(m.what)});
    }
    for (auto& entry : did.committed)
      apply(n, entry);
    if (did.write) {
      PESSOA_ASSERT(!n.writing);
      tell(name + " writes" + words(*did.write));
      n.writing = std::move(did.write);
    }
    if (auto wrong = n.raft->check_invariants()) fail("node " + name + ": " + *wrong);
    if (did.elected) elected(n);
  }

  void check_logs() {
    for (auto& [a, first] : nodes)
      for (auto& [b, second] : nodes)
        if (a < b && first.raft && second.raft) compare(first, second);
  }

private:
  void fail(const std::string& what) {
    if (broken.empty()) broken = what;
  }
  static std::string text(const raft_entry& entry) {
    return in_words(entry.term) + ":" + text_of(entry.batch);
  }

  static void keep(node& n, raft_snapshot snapshot) {
    n.snapshots.push_back(std::move(snapshot));
    if (n.snapshots.size() > 2) n.snapshots.erase(n.snapshots.begin());
  }
  result<raft_snapshot> read(bytes data) const {
    if (data.empty() || as_text(data).back() != '\n') return error{ec::corrupt_data, "a line is cut short"};
    return snapshot_of(lines_of(data), {voters_of(first_voters), {}});
  }
  static void carry_out(node& n, size_t entries) {
    auto& w = *n.writing;
    if (w.vote) n.vote = *w.vote;
    if (w.install) {
      keep(n, *w.install);
      n.log.clear();
    }
    if (w.forget) std::erase_if(n.log, [&](auto& entry) { return entry.end <= *w.forget; });
    if (w.truncate)
      while (!n.log.empty() && n.log.back().end > *w.truncate)
        n.log.pop_back();
    n.log.insert(n.log.end(), w.append.begin(), w.append.begin() + static_cast<ptrdiff_t>(entries));
  }
  void apply(node& n, const raft_entry& entry) {
    if (entry.base != offset{static_cast<int64_t>(n.applied.size())})
      fail("an entry was left out or came twice");
    n.applied.push_back(text(entry));
    tell(std::to_string(n.id) + " commits " + in_words(entry.base) + " \"" + text_of(entry.batch) + "\"");
    auto index = static_cast<size_t>(entry.base.value());
    if (index == committed_.size())
      committed_.push_back(text(entry));
    else if (index > committed_.size() || committed_[index] != text(entry))
      fail("entry " + std::to_string(index) + " is committed twice, and differs");
  }
  void elected(node& n) {
    auto [at, first] = elected_.try_emplace(n.raft->term().value(), n.id);
    if (!first) fail("term " + in_words(n.raft->term()) + " has two leaders");
    auto begin = static_cast<size_t>(
        n.raft->log().begin().value()); // what lies below was compared when it was applied
    auto log = n.raft->log().entries(n.raft->log().begin(), n.raft->log_end());
    for (size_t i = begin; i < committed_.size(); ++i)
      if (i >= begin + log.size() || text(log[i - begin]) != committed_[i]) {
        fail("node " + std::to_string(n.id) + " leads, and lacks committed entry " + std::to_string(i));
        break;
      }
    propose(n.id, "began");
  }
  void compare(const node& a, const node& b) {
    auto end = std::min(a.raft->log_end(), b.raft->log_end());
    bool equal = false; // from the end down: once equal, always equal
    for (auto at = end; at > std::max(a.raft->log().begin(), b.raft->log().begin()); at = at - 1) {
      bool same_term = a.raft->log().term_before(at) == b.raft->log().term_before(at);
      if (same_term
          && text(a.raft->log().entries(at - 1, at)[0]) != text(b.raft->log().entries(at - 1, at)[0]))
        fail("two entries at " + in_words(at - 1) + " of one term");
      if (equal && !same_term) fail("two logs agree after " + in_words(at - 1) + " and differ before");
      equal = equal || same_term;
    }
  }

  static std::string words(const raft_write& w) {
    std::ostringstream out;
    if (w.vote) {
      out << " term " << w.vote->term;
      if (w.vote->given) out << " vote for " << w.vote->given->node;
    }
    if (w.install) out << " snapshot up to " << w.install->end;
    if (w.truncate) out << " cut to " << *w.truncate;
    if (w.forget) out << " forget below " << *w.forget;
    for (auto& entry : w.append)
      out << " entry " << entry.base << " of term " << entry.term;
    return out.str();
  }
  static std::string words(const raft_effects::message& m) {
    std::ostringstream out;
    out << m.to << ' ';
    if (auto* v = std::get_if<peer::vote_request>(&m.what))
      out << (v->pre ? "pre-vote?" : "vote?") << " term " << v->term << " log " << v->log_end << " of term "
          << v->last_term << (v->transfer ? " transfer" : "");
    else if (auto* a = std::get_if<peer::vote_answer>(&m.what))
      out << (a->pre ? "pre-vote " : "vote ") << (a->granted ? "granted" : "refused") << " term " << a->term;
    else if (auto* e = std::get_if<peer::append_request>(&m.what)) {
      out << "append term " << e->term << " after " << e->from << " of term " << e->term_before;
      if (!e->batches.empty()) {
        int count = 0;
        for (size_t at = 0; at < e->batches.size(); ++count)
          at += parse_batch_header(e->batches.view().subspan(at)).value().size();
        out << " entries " << count;
      }
      out << " committed " << e->committed_end;
    } else if (auto* r = std::get_if<peer::append_answer>(&m.what))
      out << (r->matched ? "has " : "differs below ") << r->end << " term " << r->term;
    else if (auto* s = std::get_if<peer::snapshot_part>(&m.what))
      out << "snapshot term " << s->term << " up to " << s->end << " of term " << s->last_term << " bytes "
          << s->at << " to " << s->at + s->data.size() << " of " << s->size;
    else if (auto* h = std::get_if<peer::snapshot_answer>(&m.what))
      out << "has " << h->stored << " bytes of snapshot " << h->end << " term " << h->term;
    else
      out << "take over term " << std::get<peer::take_over>(m.what).term;
    return out.str();
  }

  std::vector<std::string> committed_;
  std::map<int32_t, int> elected_;
};

} // namespace pessoa::test
