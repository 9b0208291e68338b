// PeerSignal: the links' own messages.
#include "schema/wire/convert.hpp"
#include "schema/wire/peer.capnp.h"
#include "schema/wire/peer_codec.hpp"
#include "schema/wire/peer_flat.hpp"

namespace pessoa::wire {

namespace {

// Fields are taken apart by name, so that one that is new and not written here does not compile.

void fill(const peer_addresses& known, capnp::List<PeerAddress>::Builder out) {
  unsigned i = 0;
  for (auto& [node, address] : known) {
    if (i == out.size()) break;
    out[i].setNode(node.value());
    out[i++].setAddress(to_wire(address));
  }
}
unsigned told(const peer_addresses& known) {
  return static_cast<unsigned>(std::min(known.size(), peers_known_max));
}

struct signal_writer {
  PeerSignal::Builder out;

  void operator()(const link_hello& s) {
    auto& [version_min, version_max, cluster, node, directory, process, to, lane, generation, address, known,
           forming, founder] = s;
    auto b = out.initHello();
    b.setForming(forming);
    b.setFounder(founder);
    b.setVersionMin(version_min);
    b.setVersionMax(version_max);
    write(cluster, b.initCluster());
    b.setNode(node.value());
    write(directory, b.initDirectory());
    b.setProcess(process);
    b.setTo(to.value());
    b.setLane(static_cast<uint8_t>(lane));
    b.setGeneration(generation);
    b.setAddress(to_wire(address));
    fill(known, b.initKnown(told(known)));
  }
  void operator()(const link_welcome& s) {
    auto& [version, node, directory, process, window, known, generation] = s;
    auto b = out.initWelcome();
    b.setVersion(version);
    b.setNode(node.value());
    write(directory, b.initDirectory());
    b.setProcess(process);
    b.setWindow(window);
    b.setGeneration(generation);
    fill(known, b.initKnown(told(known)));
  }
  void operator()(const link_refused& s) { write_error(s.why, out.initRefused()); }
  void operator()(const link_joined& s) {
    auto& [cluster, node, known] = s;
    auto b = out.initJoined();
    write(cluster, b.initCluster());
    b.setNode(node.value());
    fill(known, b.initKnown(told(known)));
  }
  void operator()(const link_empty& s) {
    auto& [process, list] = s;
    auto b = out.initEmpty();
    b.setProcess(process);
    auto addresses = b.initList(static_cast<unsigned>(list.size()));
    for (unsigned i = 0; i < addresses.size(); ++i)
      addresses.set(i, to_wire(list[i]));
  }
  void operator()(const link_heartbeat& s) { out.setHeartbeat(s.number); }
  void operator()(const link_heartbeat_answer& s) { out.setHeartbeatAnswer(s.number); }
  void operator()(const link_credit& s) { out.setCredit(s.released); }
};

result<peer_addresses> read_known(capnp::List<PeerAddress>::Reader in) {
  if (in.size() > peers_known_max) return out_of_range("the list of known nodes");
  peer_addresses out;
  for (auto each : in)
    out[node_id{each.getNode()}] = from_wire(each.getAddress());
  return out;
}

result<link_signal> read_hello(PeerHello::Reader in) {
  link_hello s;
  s.version_min = in.getVersionMin();
  s.version_max = in.getVersionMax();
  s.cluster = read<cluster_id>(in.getCluster());
  s.node = node_id{in.getNode()};
  s.directory = read<directory_id>(in.getDirectory());
  s.process = in.getProcess();
  s.to = node_id{in.getTo()};
  if (in.getLane() > static_cast<uint8_t>(peer::lane::data)) return out_of_range("the lane");
  s.lane = static_cast<peer::lane>(in.getLane());
  s.generation = in.getGeneration();
  s.address = from_wire(in.getAddress());
  s.forming = in.getForming();
  s.founder = in.getFounder();
  PESSOA_TRY(s.known, read_known(in.getKnown()));
  return link_signal{std::move(s)};
}

result<link_signal> read_welcome(PeerWelcome::Reader in) {
  link_welcome s;
  s.version = in.getVersion();
  s.node = node_id{in.getNode()};
  s.directory = read<directory_id>(in.getDirectory());
  s.process = in.getProcess();
  s.window = in.getWindow();
  s.generation = in.getGeneration();
  PESSOA_TRY(s.known, read_known(in.getKnown()));
  return link_signal{std::move(s)};
}

result<link_signal> read_joined(PeerJoined::Reader in) {
  link_joined s;
  s.cluster = read<cluster_id>(in.getCluster());
  s.node = node_id{in.getNode()};
  PESSOA_TRY(s.known, read_known(in.getKnown()));
  return link_signal{std::move(s)};
}

result<link_signal> read_empty(PeerEmpty::Reader in) {
  if (in.getList().size() > peers_known_max) return out_of_range("the list of addresses");
  link_empty s{in.getProcess(), {}};
  for (auto address : in.getList())
    s.list.push_back(from_wire(address));
  return link_signal{std::move(s)};
}

result<link_signal> read_signal(PeerSignal::Reader in) {
  switch (in.which()) {
  case PeerSignal::HELLO:
    return read_hello(in.getHello());
  case PeerSignal::WELCOME:
    return read_welcome(in.getWelcome());
  case PeerSignal::REFUSED:
    return link_signal{link_refused{read_error(in.getRefused())}};
  case PeerSignal::JOINED:
    return read_joined(in.getJoined());
  case PeerSignal::EMPTY:
    return read_empty(in.getEmpty());
  case PeerSignal::HEARTBEAT:
    return link_signal{link_heartbeat{in.getHeartbeat()}};
  case PeerSignal::HEARTBEAT_ANSWER:
    return link_signal{link_heartbeat_answer{in.getHeartbeatAnswer()}};
  case PeerSignal::CREDIT:
    return link_signal{link_credit{in.getCredit()}};
  }
  return {ec::unsupported_version,
          "a signal of kind " + std::to_string(static_cast<int>(in.which())) + " between nodes"};
}

} // namespace

bytes encode_signal(const link_signal& signal) {
  return to_flat<PeerSignal>([&](PeerSignal::Builder root) { std::visit(signal_writer{root}, signal); });
}

result<link_signal> decode_signal(byte_view signal) {
  return from_flat<link_signal, PeerSignal>(signal, read_signal);
}

} // namespace pessoa::wire
