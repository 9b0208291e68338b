// Requests between nodes: to the one that leads the metadata log, and back.
#include "actors/controller/controller_state.hpp"

#include "actors/type_ids.hpp"
#include "protocol/partition/in_sync_set.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::actors {

namespace {

constexpr size_t waiting_max = 10'000;
constexpr duration patience = std::chrono::seconds{10};
constexpr duration patience_of_leaving = std::chrono::seconds{2}; // a node also stops without a controller
constexpr duration asked_too_early = std::chrono::milliseconds{50};
constexpr duration expiry_interval = std::chrono::milliseconds{200};

// Repeating it is harmless, and the caller cannot continue without an answer.
bool may_be_repeated(const controller_request& what) {
  return std::holds_alternative<register_node_request>(what)
         || std::holds_alternative<change_in_sync_request>(what)
         || std::holds_alternative<replica_failed_request>(what)
         || std::holds_alternative<leave_request>(what) || std::holds_alternative<record_loss_request>(what)
         || std::holds_alternative<reserve_node_id_request>(what)
         || std::holds_alternative<check_stop_request>(what)
         || std::holds_alternative<drain_node_request>(what)
         || std::holds_alternative<configure_moves_request>(what)
         || std::holds_alternative<change_hold_request>(what)
         || std::holds_alternative<adopt_archive_request>(what)
         || std::holds_alternative<publish_columns_request>(what)
         || std::holds_alternative<change_ownership_request>(what)
         || std::holds_alternative<choose_bucket_request>(what)
         || std::holds_alternative<describe_load_request>(what)
         || std::holds_alternative<describe_controller_request>(what);
}

bool is_epoch_query(const controller_request& what) {
  const auto* change = std::get_if<change_in_sync_request>(&what);
  return change != nullptr && change->partition_epoch == protocol::epoch_query_mark;
}

// A refusal would end a node that is starting. Queries leave room for changes.
size_t queue_limit_for(const controller_request& what, size_t usual) {
  if (std::holds_alternative<register_node_request>(what)) return 2 * usual;
  return is_epoch_query(what) ? usual / 2 : usual;
}

duration patience_for(const controller_request& what, duration round_trip) {
  return std::holds_alternative<leave_request>(what) ? patience_of_leaving + 6 * round_trip : patience;
}

} // namespace

void controller_state::ask(const controller_command& command) {
  if (closed_) return; // the caller's responder answers
  if (waiting_.size() + sent_.size() >= queue_limit_for(command.what, waiting_max))
    return command.reply->answer(error{ec::overloaded, "too many changes of metadata wait"});
  const auto* change = std::get_if<change_in_sync_request>(&command.what);
  auto epoch = change != nullptr && !change->candidate ? std::optional{change->epoch} : std::nullopt;
  const bool is_query = epoch && is_epoch_query(command.what);
  auto answer = [reply = command.reply, epoch, is_query](const error& refused,
                                                         const controller_outcome& outcome) {
    // A leader whose disk hangs stores no metadata, so only this record tells it of its successor.
    const bool deposed = refused.code == ec::fenced_leader_epoch && epoch && outcome.partition
                         && outcome.partition->epoch > *epoch;
    const bool has_state = is_query && refused.code == ec::fenced_leader_epoch;
    if (refused.code != ec::none && !deposed && !has_state) return reply->answer(refused);
    reply->answer(outcome);
  };
  waiting_.push_back(
      {command.what, std::move(answer), std::nullopt, now() + patience_for(command.what, env_->round_trip)});
  go_on();
}

void controller_state::hand_on() {
  // Requests of other nodes: their own controllers look for the leader. Nothing was decided here.
  error elsewhere{ec::not_leader, "this node does not lead the metadata log"};
  for (auto& one : std::exchange(readings_, {}))
    waiting_.push_back(std::move(one.answer.asked));
  std::deque<request> own;
  for (auto& one : std::exchange(waiting_, {}))
    if (one.from)
      one.answer(elsewhere, {});
    else
      own.push_back(std::move(one));
  waiting_ = std::move(own);

  auto leader = raft().leader();
  if (!leader || env_->peers == nullptr || now() < hand_on_from_) return;
  // A controller before release 0.6 would register this node, and give it replicas and a vote.
  if (!leases_->is_linked(*leader) || image_.feature_level() < oldest_feature_level) return;
  for (auto& one : std::exchange(waiting_, {})) {
    env_->peers->send(*leader, peer::message{peer::ask_controller{++last_id_, one.what}});
    sent_.emplace(last_id_, sent_request{*leader, std::move(one)});
  }
}

void controller_state::hear_request(const peer_identity& from, const peer::ask_controller& m) {
  // Reports get no answer.
  if (const auto* quiet = std::get_if<report_quiet_request>(&m.what))
    return enforcement_.note_report(from.node, quiet->process, now());
  if (const auto* load = std::get_if<report_load_request>(&m.what))
    return loads_.note_report(load->report, image_, leases_->alive(image_), now());
  auto answer = [peers = env_->peers, to = from.node, id = m.id](const error& refused,
                                                                 const controller_outcome& outcome) {
    peers->send(to, peer::message{peer::controller_answered{id, refused, outcome}});
  };
  if (waiting_.size() >= queue_limit_for(m.what, waiting_max))
    return answer({ec::overloaded, "too many metadata changes are pending"}, {});
  waiting_.push_back({m.what, std::move(answer), from.node, now() + patience_for(m.what, env_->round_trip)});
  go_on();
}

void controller_state::hear_answer(const peer_identity& from, const peer::controller_answered& m) {
  auto found = sent_.find(m.id);
  if (found == sent_.end() || found->second.to != from.node) return; // given up
  auto asked = std::move(found->second.asked);
  sent_.erase(found);
  if (m.refused.code != ec::not_leader) {
    asked.answer(m.refused, m.outcome);
  } else {
    waiting_.push_front(std::move(asked));
    hand_on_from_ = now() + asked_too_early;
  }
  go_on();
}

// The link to the leader broke: the outcome of requests sent over it is unknown.
void controller_state::lose_sent(node_id to) {
  for (auto at = sent_.begin(); at != sent_.end();) {
    if (at->second.to != to) {
      ++at;
      continue;
    }
    auto asked = std::move(at->second.asked);
    at = sent_.erase(at);
    if (may_be_repeated(asked.what))
      waiting_.push_back(std::move(asked));
    else
      asked.answer({ec::unknown_result, "the link to node " + std::to_string(to.value())
                                            + ", which leads the metadata log, broke before it answered"},
                   {});
  }
}

void controller_state::give_up_proposed() {
  auto given_up = std::move(proposed_->answers);
  proposed_.reset();
  for (auto& one : given_up) {
    // An error would end the node that is starting.
    if (std::holds_alternative<register_node_request>(one.asked.what)) {
      one.asked.deadline = now() + patience;
      waiting_.push_back(std::move(one.asked));
      continue;
    }
    one.asked.answer({ec::unknown_result,
                      "this node led the metadata log, and has not learned whether the change was committed"},
                     {});
  }
}

void controller_state::expire() {
  if (now() < next_expiry_) return;
  next_expiry_ = now() + expiry_interval;
  auto due = [&](const request& one) { return now() >= one.deadline; };
  for (auto at = sent_.begin(); at != sent_.end();) {
    if (!due(at->second.asked)) {
      ++at;
      continue;
    }
    auto asked = std::move(at->second.asked);
    auto to = at->second.to;
    at = sent_.erase(at);
    if (std::holds_alternative<register_node_request>(asked.what)) { // the leader's disk may hang
      asked.deadline = now() + patience;
      waiting_.push_back(std::move(asked));
      continue;
    }
    asked.answer({ec::unknown_result, "node " + std::to_string(to.value())
                                          + ", which leads the metadata log, did not answer for ten seconds"},
                 {});
  }
  if (raft().leads()) return; // decides the waiting requests itself
  if (proposed_ && due(proposed_->answers.front().asked)) give_up_proposed(); // they came together
  for (auto& one : std::exchange(waiting_, {})) {
    if (!due(one)) {
      waiting_.push_back(std::move(one));
    } else if (std::holds_alternative<register_node_request>(
                   one.what)) { // a node that starts waits for the others
      env_->log->warn("controller",
                      "no node leads the metadata log: this one waits until a majority of the voters is up");
      one.deadline = now() + patience;
      waiting_.push_back(std::move(one));
    } else {
      one.answer({ec::leader_not_available, "no node leads the metadata log"}, {});
    }
  }
}

} // namespace pessoa::actors
