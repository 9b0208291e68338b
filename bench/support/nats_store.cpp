#include "bench/support/nats_store.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <fstream>
#include <stdexcept>
#include <thread>

namespace pessoa::bench {

namespace {

constexpr size_t nats_servers = 3;

sockaddr_in loopback(int port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(static_cast<uint16_t>(port));
  out.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return out;
}

int free_port() {
  const int probe = socket(AF_INET, SOCK_STREAM, 0);
  auto address = loopback(0);
  socklen_t size = sizeof address;
  auto* any = reinterpret_cast<sockaddr*>(&address);
  if (bind(probe, any, size) != 0 || getsockname(probe, any, &size) != 0)
    throw std::runtime_error("no port is free");
  close(probe);
  return ntohs(address.sin_port);
}

// A request that comes before it gets no answer.
void await_election(const std::string& log_path) {
  constexpr int looks_max = 60;
  for (int look = 0; look < looks_max; ++look) {
    std::ifstream log{log_path};
    bool has_leader = false;
    for (std::string line; !has_leader && std::getline(log, line);)
      has_leader = line.find("new metadata leader") != std::string::npos
                   || line.find("is new JetStream cluster metadata leader") != std::string::npos;
    std::this_thread::sleep_for(std::chrono::seconds{1});
    if (has_leader) return;
  }
  throw std::runtime_error("NATS has elected no leader");
}

} // namespace

nats_store::nats_store(const std::string& server, const std::string& directory, size_t keys,
                       std::string value)
    : value_(std::move(value)), revisions_(keys) {
  std::array<int, nats_servers> clients{}, peers{};
  std::string routes;
  for (size_t i = 0; i < nats_servers; ++i) {
    clients.at(i) = free_port();
    routes += "\"nats://127.0.0.1:" + std::to_string(peers.at(i) = free_port()) + "\"\n";
  }
  for (size_t i = 0; i < nats_servers; ++i) {
    const auto path = directory + "/nats" + std::to_string(i);
    std::ofstream{path + ".conf"}
        << "server_name: n" << i << "\nlisten: \"127.0.0.1:" << clients.at(i)
        << "\"\njetstream { store_dir: \"" << path
        << "\", sync_interval: always }\ncluster { name: bench, listen: \"127.0.0.1:" << peers.at(i)
        << "\", routes: [\n"
        << routes << "] }\n";
    servers_.emplace_back(std::vector<std::string>{server, "-c", path + ".conf"}, path + ".log");
  }
  await_election(directory + "/nats0.log");
  connect_to(clients[0]);
  publish(
      "$JS.API.STREAM.CREATE.KV_b", 0, "",
      R"({"name":"KV_b","subjects":["$KV.b.>"],"max_msgs_per_subject":1,"num_replicas":3,"storage":"file","discard":"new",)"
      R"("allow_rollup_hdrs":true,"deny_delete":true,"allow_direct":true})");
  const auto created = receive().data;
  const auto leader = created.find(R"("leader":"n)");
  if (leader == std::string::npos) throw std::runtime_error("NATS has not created the bucket: " + created);
  connect_to(clients.at(static_cast<size_t>(created[leader + sizeof R"("leader":"n)" - 1] - '0')));
}

nats_store::~nats_store() { close(socket_); }

void nats_store::connect_to(int port) {
  if (socket_ >= 0) close(socket_);
  socket_ = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  const timeval patience{30, 0};
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  const auto address = loopback(port);
  if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    throw std::runtime_error("NATS does not listen");
  in_.clear();
  out_ = "CONNECT {\"verbose\":false,\"headers\":true,\"no_responders\":true}\r\nSUB r.* 1\r\n";
}

void nats_store::publish(const std::string& subject, size_t key, const std::string& header,
                         const std::string& body) {
  out_ += (header.empty() ? "PUB " : "HPUB ") + subject + " r." + std::to_string(key) + ' ';
  if (!header.empty()) out_ += std::to_string(header.size()) + ' ';
  out_ += std::to_string(header.size() + body.size()) + "\r\n" + header + body + "\r\n";
}

void nats_store::request(operation what, size_t key) {
  const auto subject = "$KV.b.key" + std::to_string(key);
  if (what == operation::update)
    publish(subject, key,
            "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: " + std::to_string(revisions_[key])
                + "\r\n\r\n",
            value_);
  else if (what == operation::get)
    publish("$JS.API.STREAM.MSG.GET.KV_b", key, "", R"({"last_by_subj":")" + subject + "\"}");
  else
    publish("$JS.API.DIRECT.GET.KV_b." + subject, key, "", "");
}

void nats_store::read_more() {
  if (!out_.empty() && write(socket_, out_.data(), out_.size()) != std::ssize(out_))
    throw std::runtime_error("NATS takes no request");
  out_.clear();
  std::array<char, 1U << 16U> buffer; // NOLINT(cppcoreguidelines-pro-type-member-init): read() fills it
  const auto got = read(socket_, buffer.data(), buffer.size());
  if (got <= 0) throw std::runtime_error("NATS does not answer");
  in_.append(buffer.data(), static_cast<size_t>(got));
}

nats_store::reply nats_store::receive() {
  for (;;) {
    while (in_.find("\r\n") == std::string::npos)
      read_more();
    const auto line = in_.substr(0, in_.find("\r\n"));
    in_.erase(0, line.size() + 2);
    if (line == "PING") out_ += "PONG\r\n";
    const auto subject = line.find("MSG r.");
    if (subject > 1) continue;
    const auto size = std::stoul(line.substr(line.rfind(' ')));
    while (in_.size() < size + 2)
      read_more();
    reply out{std::stoul(line.substr(subject + sizeof "MSG r." - 1)), in_.substr(0, size)};
    in_.erase(0, size + 2);
    return out;
  }
}

double nats_store::rate(operation what, size_t in_flight, double seconds) {
  const auto begun = now_seconds();
  for (size_t slot = 0; slot < in_flight; ++slot)
    request(what, slot);
  size_t answers = 0;
  for (auto open = in_flight; open > 0; ++answers) {
    const auto [key, data] = receive();
    if (data.find(what == operation::direct_get ? value_ : "\"seq\":") == std::string::npos
        || data.find("\"error\"") != std::string::npos)
      throw std::runtime_error("NATS has refused a request: " + data);
    if (what == operation::update) revisions_[key] = static_cast<int64_t>(json_number(data, "seq"));
    if (now_seconds() - begun < seconds)
      request(what, (key + in_flight) % revisions_.size());
    else
      --open;
  }
  return static_cast<double>(answers) / (now_seconds() - begun);
}

} // namespace pessoa::bench
