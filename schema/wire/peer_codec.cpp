// PeerMessage: the messages between actors of different nodes.
#include "schema/wire/peer_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/peer.capnp.h"
#include "schema/wire/peer_controller_codec.hpp"
#include "schema/wire/peer_flat.hpp"
#include "schema/wire/peer_key_codec.hpp"
#include "schema/wire/peer_queue_codec.hpp"
#include "schema/wire/peer_transaction_codec.hpp"
#include "schema/wire/peer_upload_codec.hpp"

#include <kj/io.h>

#include <iterator>
#include <memory>

namespace pessoa::wire {

namespace {

constexpr uint32_t terms_max = 100'000;

// -- to bytes. Fields are taken apart by name, so that one that is new and not written here does not compile ---

struct message_writer {
  PeerMessage::Builder out;
  bytes& batches; // of the message, when it has some

  void operator()(const peer::raft_message& m) { std::visit(*this, m); }
  void operator()(const peer::replica_message& m) { std::visit(*this, m); }
  void operator()(const peer::transaction_message& m) { write_transaction_message(m, out.initTransaction()); }
  void operator()(const peer::queue_message& m) { batches = write_queue_message(m, out.initQueue()); }
  void operator()(const peer::ask_uploads& m) { write_ask_uploads(m, out.initAskUploads()); }
  void operator()(const peer::uploads_told& m) { write_uploads_told(m, out.initUploadsTold()); }

  void operator()(const peer::vote_request& m) {
    auto& [term, last_term, log_end, pre, transfer] = m;
    auto b = out.initVoteRequest();
    b.setTerm(term.value());
    b.setLastTerm(last_term.value());
    b.setLogEnd(log_end.value());
    b.setPre(pre);
    b.setTransfer(transfer);
  }
  void operator()(const peer::vote_answer& m) {
    auto& [term, pre, granted] = m;
    auto b = out.initVoteAnswer();
    b.setTerm(term.value());
    b.setPre(pre);
    b.setGranted(granted);
  }
  void operator()(const peer::append_request& m) {
    auto& [term, from, term_before, its_batches, committed_end, round] = m;
    auto b = out.initAppendRequest();
    b.setTerm(term.value());
    b.setFrom(from.value());
    b.setTermBefore(term_before.value());
    batches = its_batches;
    b.setCommittedEnd(committed_end.value());
    b.setRound(round);
  }
  void operator()(const peer::append_answer& m) {
    auto& [term, round, matched, end, last_term, recovering] = m;
    auto b = out.initAppendAnswer();
    b.setRecovering(recovering);
    b.setTerm(term.value());
    b.setRound(round);
    b.setMatched(matched);
    b.setEnd(end.value());
    b.setLastTerm(last_term.value());
  }
  void operator()(const peer::take_over& m) {
    auto& [term] = m;
    out.initTakeOver().setTerm(term.value());
  }
  void operator()(const peer::snapshot_part& m) {
    auto& [term, end, last_term, size, at, data, round] = m;
    auto b = out.initSnapshotPart();
    b.setTerm(term.value());
    b.setEnd(end.value());
    b.setLastTerm(last_term.value());
    b.setSize(size);
    b.setAt(at);
    batches = data;
    b.setRound(round);
  }
  void operator()(const peer::snapshot_answer& m) {
    auto& [term, end, stored, round] = m;
    auto b = out.initSnapshotAnswer();
    b.setTerm(term.value());
    b.setEnd(end.value());
    b.setStored(stored);
    b.setRound(round);
  }

  void operator()(const peer::leader_history& m) {
    auto& [term, terms, last, committed] = m;
    auto b = out.initLeaderHistory();
    b.setTerm(term.value());
    auto list = b.initTerms(static_cast<unsigned>(terms.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setIndex(terms[i].index.value());
      list[i].setNonce(terms[i].nonce);
    }
    b.setLast(last.value());
    b.setCommitted(committed.value());
  }

  void operator()(const peer::ask_controller& m) { write_ask_controller(m, out.initAskController()); }
  void operator()(const peer::controller_answered& m) {
    write_controller_answered(m, out.initControllerAnswered());
  }

  // The common fields of all messages about a partition.
  template <class Builder>
  static Builder about(const partition_key& key, leader_epoch epoch, incarnation life, Builder b) {
    write_peer_key(key, b.initKey());
    b.setEpoch(epoch.value());
    b.setLife(life.value());
    return b;
  }
  void operator()(const peer::replica_fetch& m) {
    auto& [key, epoch, life, from, last_epoch, told, bytes_max, told_start, removed, number, window_bytes,
           told_local_start, wants_room] = m;
    auto b = about(key, epoch, life, out.initReplicaFetch());
    b.setFrom(from.value());
    b.setLastEpoch(last_epoch.value());
    b.setTold(told.value());
    b.setBytesMax(bytes_max);
    b.setToldStart(told_start.value());
    b.setRemoved(removed);
    b.setNumber(number);
    b.setWindowBytes(window_bytes);
    b.setToldLocalStart(told_local_start.value());
    b.setWantsRoom(wants_room);
  }
  void operator()(const peer::replica_data& m) {
    auto& [key, epoch, life, from, its_batches, append_time, high_watermark, log_start, cleaned_by_all,
           purged_end, last_stable, may_use_reserve, fetch_number, stays_parked, consumer_stable, local_start,
           evicted_time, tombstones_end, unclassified_end] = m;
    auto b = about(key, epoch, life, out.initReplicaData());
    b.setFrom(from.value());
    batches = its_batches;
    b.setAppendTime(append_time.value());
    b.setHighWatermark(high_watermark.value());
    b.setLogStart(log_start.value());
    b.setCleanedByAll(cleaned_by_all.value());
    b.setPurgedEnd(purged_end.value());
    b.setTombstonesEnd(tombstones_end.value());
    b.setUnclassifiedEnd(unclassified_end.value());
    b.setLastStable(last_stable.value());
    b.setMayUseReserve(may_use_reserve);
    b.setFetchNumber(fetch_number);
    b.setStaysParked(stays_parked);
    b.setConsumerStable(consumer_stable.value());
    b.setLocalStart(local_start.value());
    b.setEvictedTime(evicted_time.value());
  }
  void operator()(const peer::replica_diverged& m) {
    auto& [key, epoch, life, last_epoch, end, log_start, last_markers, producers, local_start, evicted_time,
           epochs] = m;
    batches = last_markers;
    auto b = about(key, epoch, life, out.initReplicaDiverged());
    b.setLastEpoch(last_epoch.value());
    b.setEnd(end.value());
    b.setLogStart(log_start.value());
    if (!producers.empty()) b.setProducers(capnp::Data::Reader{producers.data(), producers.size()});
    b.setLocalStart(local_start.value());
    b.setEvictedTime(evicted_time.value());
    if (epochs.empty()) return;
    auto list = b.initEpochs(static_cast<unsigned>(epochs.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setEpoch(epochs[i].epoch.value());
      list[i].setStart(epochs[i].start.value());
    }
  }
  void operator()(const peer::replica_refused& m) {
    auto& [key, epoch, life, why, index] = m;
    auto b = about(key, epoch, life, out.initReplicaRefused());
    write_error({why, {}}, b.initWhy());
    b.setIndex(index.value());
  }
  void operator()(const peer::replica_progress& m) {
    auto& [key, epoch, life, durable_end, log_start, round, compacted_end, has_consumers, local_start] = m;
    auto b = about(key, epoch, life, out.initReplicaProgress());
    b.setCompactedEnd(compacted_end.value());
    b.setHasConsumers(has_consumers);
    b.setLocalStart(local_start.value());
    b.setDurableEnd(durable_end.value());
    b.setLogStart(log_start.value());
    b.setRound(round);
  }
  void operator()(const peer::replica_confirm& m) {
    auto& [key, epoch, life, round] = m;
    about(key, epoch, life, out.initReplicaConfirm()).setRound(round);
  }
};

// -- from bytes ---

peer::message read_fetch(ReplicaFetch::Reader in) {
  return peer::replica_message{
      peer::replica_fetch{read_peer_key(in.getKey()), leader_epoch{in.getEpoch()}, incarnation{in.getLife()},
                          offset{in.getFrom()}, leader_epoch{in.getLastEpoch()}, offset{in.getTold()},
                          in.getBytesMax(), offset{in.getToldStart()}, in.getRemoved(), in.getNumber(),
                          in.getWindowBytes(), offset{in.getToldLocalStart()}, in.getWantsRoom()}};
}
peer::message read_data(ReplicaData::Reader in, bytes batches) {
  return peer::replica_message{peer::replica_data{
      read_peer_key(in.getKey()), leader_epoch{in.getEpoch()}, incarnation{in.getLife()},
      offset{in.getFrom()}, std::move(batches), timestamp{in.getAppendTime()}, offset{in.getHighWatermark()},
      offset{in.getLogStart()}, offset{in.getCleanedByAll()}, offset{in.getPurgedEnd()},
      offset{in.getLastStable()}, in.getMayUseReserve(), in.getFetchNumber(), in.getStaysParked(),
      offset{in.getConsumerStable()}, offset{in.getLocalStart()}, timestamp{in.getEvictedTime()},
      offset{in.getTombstonesEnd()}, offset{in.getUnclassifiedEnd()}}};
}
peer::message read_diverged(ReplicaDiverged::Reader in, bytes last_markers) {
  const auto producers = in.getProducers();
  std::vector<peer::epoch_start> epochs;
  for (const auto begun : in.getEpochs())
    epochs.push_back({leader_epoch{begun.getEpoch()}, offset{begun.getStart()}});
  return peer::replica_message{peer::replica_diverged{
      read_peer_key(in.getKey()), leader_epoch{in.getEpoch()}, incarnation{in.getLife()},
      leader_epoch{in.getLastEpoch()}, offset{in.getEnd()}, offset{in.getLogStart()}, std::move(last_markers),
      bytes::copy({producers.begin(), producers.size()}), offset{in.getLocalStart()},
      timestamp{in.getEvictedTime()}, std::move(epochs)}};
}
peer::message read_refused(ReplicaRefused::Reader in) {
  return peer::replica_message{peer::replica_refused{read_peer_key(in.getKey()), leader_epoch{in.getEpoch()},
                                                     incarnation{in.getLife()}, read_error(in.getWhy()).code,
                                                     metadata_index{in.getIndex()}}};
}
peer::message read_progress(ReplicaProgress::Reader in) {
  return peer::replica_message{peer::replica_progress{
      read_peer_key(in.getKey()), leader_epoch{in.getEpoch()}, incarnation{in.getLife()},
      offset{in.getDurableEnd()}, offset{in.getLogStart()}, in.getRound(), offset{in.getCompactedEnd()},
      in.getHasConsumers(), offset{in.getLocalStart()}}};
}
peer::message read_confirm(ReplicaConfirm::Reader in) {
  return peer::replica_message{peer::replica_confirm{read_peer_key(in.getKey()), leader_epoch{in.getEpoch()},
                                                     incarnation{in.getLife()}, in.getRound()}};
}

peer::message read_append(AppendRequest::Reader in, bytes batches) {
  return peer::raft_message{peer::append_request{leader_epoch{in.getTerm()}, offset{in.getFrom()},
                                                 leader_epoch{in.getTermBefore()}, std::move(batches),
                                                 offset{in.getCommittedEnd()}, in.getRound()}};
}
peer::message read_append_answer(AppendAnswer::Reader in) {
  return peer::raft_message{peer::append_answer{leader_epoch{in.getTerm()}, in.getRound(), in.getMatched(),
                                                offset{in.getEnd()}, leader_epoch{in.getLastTerm()},
                                                in.getRecovering()}};
}
result<peer::message> read_history(LeaderHistory::Reader in) {
  if (in.getTerms().size() > terms_max) return out_of_range("the history of terms");
  peer::leader_history m{
      leader_epoch{in.getTerm()}, {}, metadata_index{in.getLast()}, metadata_index{in.getCommitted()}};
  for (auto term : in.getTerms())
    m.terms.push_back({metadata_index{term.getIndex()}, term.getNonce()});
  return peer::message{std::move(m)};
}

peer::message read_snapshot_part(SnapshotPart::Reader in, bytes data) {
  return peer::raft_message{peer::snapshot_part{leader_epoch{in.getTerm()}, offset{in.getEnd()},
                                                leader_epoch{in.getLastTerm()}, in.getSize(), in.getAt(),
                                                std::move(data), in.getRound()}};
}
peer::message read_snapshot_answer(SnapshotAnswer::Reader in) {
  return peer::raft_message{
      peer::snapshot_answer{leader_epoch{in.getTerm()}, offset{in.getEnd()}, in.getStored(), in.getRound()}};
}

result<peer::message> read_message(PeerMessage::Reader in, bytes batches) {
  auto kind = in.which();
  if (!batches.empty() && kind != PeerMessage::APPEND_REQUEST && kind != PeerMessage::REPLICA_DATA
      && kind != PeerMessage::SNAPSHOT_PART && kind != PeerMessage::REPLICA_DIVERGED
      && kind <= PeerMessage::SNAPSHOT_ANSWER)
    return {ec::malformed_message, "a message between nodes of kind " + std::to_string(static_cast<int>(kind))
                                       + " has no batches, and " + std::to_string(batches.size())
                                       + " bytes came with it"};
  switch (kind) {
  case PeerMessage::VOTE_REQUEST: {
    auto m = in.getVoteRequest();
    return peer::message{peer::vote_request{leader_epoch{m.getTerm()}, leader_epoch{m.getLastTerm()},
                                            offset{m.getLogEnd()}, m.getPre(), m.getTransfer()}};
  }
  case PeerMessage::VOTE_ANSWER: {
    auto m = in.getVoteAnswer();
    return peer::message{peer::vote_answer{leader_epoch{m.getTerm()}, m.getPre(), m.getGranted()}};
  }
  case PeerMessage::APPEND_REQUEST:
    return read_append(in.getAppendRequest(), std::move(batches));
  case PeerMessage::APPEND_ANSWER:
    return read_append_answer(in.getAppendAnswer());
  case PeerMessage::TAKE_OVER:
    return peer::message{peer::take_over{leader_epoch{in.getTakeOver().getTerm()}}};
  case PeerMessage::ASK_CONTROLLER:
    return read_ask_controller(in.getAskController());
  case PeerMessage::CONTROLLER_ANSWERED:
    return read_controller_answered(in.getControllerAnswered());
  case PeerMessage::REPLICA_FETCH:
    return read_fetch(in.getReplicaFetch());
  case PeerMessage::REPLICA_DATA:
    return read_data(in.getReplicaData(), std::move(batches));
  case PeerMessage::REPLICA_DIVERGED:
    return read_diverged(in.getReplicaDiverged(), std::move(batches));
  case PeerMessage::REPLICA_REFUSED:
    return read_refused(in.getReplicaRefused());
  case PeerMessage::REPLICA_PROGRESS:
    return read_progress(in.getReplicaProgress());
  case PeerMessage::REPLICA_CONFIRM:
    return read_confirm(in.getReplicaConfirm());
  case PeerMessage::LEADER_HISTORY:
    return read_history(in.getLeaderHistory());
  case PeerMessage::TRANSACTION: {
    PESSOA_TRY(auto message, read_transaction_message(in.getTransaction()));
    return peer::message{std::move(message)};
  }
  case PeerMessage::QUEUE: {
    PESSOA_TRY(auto message, read_queue_message(in.getQueue(), std::move(batches)));
    return peer::message{std::move(message)};
  }
  case PeerMessage::ASK_UPLOADS:
    return peer::message{read_ask_uploads(in.getAskUploads())};
  case PeerMessage::UPLOADS_TOLD: {
    PESSOA_TRY(auto message, read_uploads_told(in.getUploadsTold()));
    return peer::message{std::move(message)};
  }
  case PeerMessage::SNAPSHOT_PART:
    return read_snapshot_part(in.getSnapshotPart(), std::move(batches));
  case PeerMessage::SNAPSHOT_ANSWER:
    return read_snapshot_answer(in.getSnapshotAnswer());
  }
  return {ec::unsupported_version,
          "a message between nodes of kind " + std::to_string(static_cast<int>(kind))};
}

} // namespace

peer_parts encode_peer(const peer::message& message) {
  peer_parts out;
  // Not to_flat(), which allocates twice: each commit sends several of these.
  capnp::word first[128]{}; // most messages fit
  capnp::MallocMessageBuilder builder{kj::arrayPtr(first, std::size(first))};
  std::visit(message_writer{builder.initRoot<PeerMessage>(), out.batches}, message);
  const auto size = capnp::computeSerializedSizeInWords(builder) * sizeof(capnp::word);
  const auto flat = std::make_shared_for_overwrite<uint8_t[]>(size);
  kj::ArrayOutputStream into{kj::arrayPtr(flat.get(), size)};
  capnp::writeMessage(into, builder);
  out.message = {flat, byte_view{flat.get(), size}};
  return out;
}

result<peer::message> decode_peer(byte_view message, bytes batches) {
  return from_flat<peer::message, PeerMessage>(
      message, [&](PeerMessage::Reader root) { return read_message(root, std::move(batches)); });
}

} // namespace pessoa::wire
