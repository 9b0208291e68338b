#include "schema/wire/peer_transaction_codec.hpp"

#include "schema/wire/convert.hpp"
#include "schema/wire/peer_flat.hpp"

namespace pessoa::wire {

namespace {

constexpr uint32_t owed_markers_max = 10'000;

void write_owed(const std::vector<transaction_marker>& markers, capnp::List<Marker>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    const auto& [producer, epoch, number, commit] = markers[i];
    out[i].setProducer(producer.value());
    out[i].setEpoch(epoch.value());
    out[i].setNumber(number);
    out[i].setCommit(commit);
  }
}

void write_inquiry(const peer::open_inquiry& inquiry, OpenInquiry::Builder out) {
  const auto& [epoch, first, last_number] = inquiry;
  out.setEpoch(epoch.value());
  out.setFirst(first.value());
  out.setLastNumber(last_number);
}

struct transaction_writer {
  TransactionMessage::Builder whole;
  TransactionMessage::What::Builder out = whole.initWhat();

  void operator()(const peer::grant_request& message) {
    const auto& [epoch, adds, token, index, last_number, origin, owner] = message;
    auto request = out.initGrantRequest();
    request.setEpoch(epoch.value());
    request.setAdds(adds);
    request.setToken(token);
    request.setIndex(index.value());
    request.setLastNumber(last_number);
    if (!owner.empty()) request.setOwner(to_wire(owner));
    if (origin.principal.empty()) return;
    request.initOrigin().setPrincipal(to_wire(origin.principal));
    request.getOrigin().setHost(to_wire(origin.host));
  }
  void operator()(const peer::markers_committed& message) { out.setMarkersCommitted(message.number); }
  void operator()(const peer::open_inquiry& message) { write_inquiry(message, out.initOpenInquiry()); }
  void operator()(const peer::abort_request& message) {
    const auto& [epoch, outdated] = message;
    out.setAbortRequest(epoch.value());
    whole.setOutdated(outdated);
  }
  void operator()(const peer::grant_answer& message) {
    const auto& [token, refusal, number, owed] = message;
    auto answer = out.initGrantAnswer();
    answer.setToken(token);
    if (refusal != ec::none) write_error({refusal, {}}, answer.initRefusal());
    answer.setNumber(number);
    write_owed(owed, answer.initOwed(static_cast<unsigned>(owed.size())));
  }
  void operator()(const peer::write_markers& message) {
    write_owed(message.owed, out.initWriteMarkers(static_cast<unsigned>(message.owed.size())));
  }
  void operator()(const peer::unknown_transaction& message) {
    write_inquiry(message.asked, out.initUnknownTransaction());
  }
};

result<std::vector<transaction_marker>> read_owed(capnp::List<Marker>::Reader in) {
  if (in.size() > owed_markers_max) return out_of_range("the list of markers");
  std::vector<transaction_marker> out;
  for (auto marker : in) {
    if (marker.getProducer() < 0 || marker.getEpoch() < 0 || marker.getNumber() < 0)
      return out_of_range("a marker");
    out.push_back({producer_id{marker.getProducer()}, producer_epoch{marker.getEpoch()}, marker.getNumber(),
                   marker.getCommit()});
  }
  return out;
}

peer::open_inquiry read_inquiry(OpenInquiry::Reader in) {
  return {producer_epoch{in.getEpoch()}, offset{in.getFirst()}, in.getLastNumber()};
}

result<peer::transaction_message::content> read_content(TransactionMessage::Reader whole) {
  const auto in = whole.getWhat();
  using content = peer::transaction_message::content;
  using kind = TransactionMessage::What;
  switch (in.which()) {
  case kind::GRANT_REQUEST: {
    const auto request = in.getGrantRequest();
    if (request.getLastNumber() < 0 || request.getLastNumber() > INT64_MAX / 2)
      return out_of_range("a transaction number");
    const auto origin = request.getOrigin();
    return content{peer::grant_request{producer_epoch{request.getEpoch()},
                                       request.getAdds(),
                                       request.getToken(),
                                       metadata_index{request.getIndex()},
                                       request.getLastNumber(),
                                       {from_wire(origin.getPrincipal()), from_wire(origin.getHost())},
                                       from_wire(request.getOwner())}};
  }
  case kind::MARKERS_COMMITTED:
    return content{peer::markers_committed{in.getMarkersCommitted()}};
  case kind::OPEN_INQUIRY:
    return content{read_inquiry(in.getOpenInquiry())};
  case kind::ABORT_REQUEST:
    return content{peer::abort_request{producer_epoch{in.getAbortRequest()}, whole.getOutdated()}};
  case kind::GRANT_ANSWER: {
    const auto answer = in.getGrantAnswer();
    PESSOA_TRY(auto owed, read_owed(answer.getOwed()));
    const auto refusal = answer.hasRefusal() ? read_error(answer.getRefusal()).code : ec::none;
    return content{peer::grant_answer{answer.getToken(), refusal, answer.getNumber(), std::move(owed)}};
  }
  case kind::WRITE_MARKERS: {
    PESSOA_TRY(auto owed, read_owed(in.getWriteMarkers()));
    return content{peer::write_markers{std::move(owed)}};
  }
  case kind::UNKNOWN_TRANSACTION:
    return content{peer::unknown_transaction{read_inquiry(in.getUnknownTransaction())}};
  }
  return error{ec::unsupported_version,
               "a message about transactions of kind " + std::to_string(static_cast<int>(in.which()))};
}

} // namespace

void write_transaction_message(const peer::transaction_message& message, TransactionMessage::Builder out) {
  const auto& [participant, producer, what, participant_epoch, coordinator_epoch] = message;
  write(participant.topic, out.initParticipant().initTopic());
  out.getParticipant().setIndex(participant.index.value());
  out.setProducer(producer.value());
  out.setParticipantEpoch(participant_epoch.value());
  out.setCoordinatorEpoch(coordinator_epoch.value());
  std::visit(transaction_writer{out}, what);
}

result<peer::transaction_message> read_transaction_message(TransactionMessage::Reader in) {
  PESSOA_TRY(auto what, read_content(in));
  const auto key = in.getParticipant();
  return peer::transaction_message{{read<topic_id>(key.getTopic()), partition_id{key.getIndex()}},
                                   producer_id{in.getProducer()},
                                   std::move(what),
                                   leader_epoch{in.getParticipantEpoch()},
                                   leader_epoch{in.getCoordinatorEpoch()}};
}

} // namespace pessoa::wire
