// The least that three synced replicas cost on this machine, under the load of steady_load.hpp. Prints one JSON object.
//
// Each node is a process with one epoll thread. The leader verifies records, and forwards them while it writes its own
// journal. Once all three have synced, it pushes them to the consumer and acknowledges them. A commit allocates and copies
// nothing in user space. There are no sequences, epochs, segments or recovery.
#include "bench/commits/floor_journal.hpp"
#include "bench/commits/floor_link.hpp"
#include "bench/commits/steady_load.hpp"
#include "bench/support/command.hpp"

#include <csignal>
#include <ctime>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

namespace {

using namespace pessoa::bench;

constexpr auto record_bytes = floor_ring::record_bytes;

struct connection {
  floor_link sender, receiver;
};

connection connect_on_loopback() {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int listener = checked(socket(AF_INET, SOCK_STREAM, 0), "socket");
  checked(bind(listener, generic, size), "bind");
  checked(listen(listener, 1), "listen");
  checked(getsockname(listener, generic, &size), "getsockname");
  const int sender = checked(socket(AF_INET, SOCK_STREAM, 0), "socket");
  checked(connect(sender, generic, size), "connect");
  const int receiver = checked(accept(listener, nullptr, nullptr), "accept");
  close(listener);
  const int on = 1;
  for (const int end : {sender, receiver})
    checked(setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
  return {floor_link{sender}, floor_link{receiver}};
}

// A follower has only a source.
struct node_links {
  floor_link source;
  std::vector<floor_link> followers, consumers;
};

class node {
public:
  node(const std::string& directory, node_links links)
      : links_(std::move(links)), journal_(directory, ring_) {
    watch(journal_.completions(), EPOLLIN, write_completed_);
    watch(links_.source.socket, EPOLLIN, links_.source.readable);
    for (auto& follower : links_.followers)
      watch(follower.socket, EPOLLIN | EPOLLOUT, follower.readable);
    for (auto& consumer : links_.consumers)
      watch(consumer.socket, EPOLLOUT, consumer.readable);
  }

  [[noreturn]] void run() {
    for (;;) {
      await_events();
      if (std::exchange(write_completed_, false)) journal_.finish_write();
      replicate();
      commit();
    }
  }

private:
  void watch(int descriptor, uint32_t events, bool& readable) const {
    epoll_event wanted{events | EPOLLET, {&readable}};
    checked(epoll_ctl(poller_, EPOLL_CTL_ADD, descriptor, &wanted), "epoll_ctl");
  }
  // The journal writes its last block again, so that block must stay in the ring.
  [[nodiscard]] int64_t receive_limit() const {
    return oldest_needed_ + floor_ring::ring_bytes - floor_ring::block_bytes;
  }
  [[nodiscard]] bool can_write() const { return journal_.is_idle() && journal_.synced() < log_end_; }

  void await_events() {
    const bool has_work =
        can_write() || (links_.source.readable && links_.source.transferred < receive_limit());
    std::array<epoll_event, 8> events;
    const int count = epoll_wait(poller_, events.data(), events.size(), has_work ? 0 : -1);
    for (int i = 0; i < count; ++i)
      if ((events[i].events & EPOLLIN) != 0) *static_cast<bool*>(events[i].data.ptr) = true;
  }

  void replicate() {
    links_.source.receive_records(ring_, receive_limit());
    for (; log_end_ + record_bytes <= links_.source.transferred; log_end_ += record_bytes)
      if (!ring_.is_intact(log_end_)) throw std::runtime_error("a record has a wrong checksum");
    for (auto& follower : links_.followers)
      follower.send_records(ring_, log_end_);
    if (can_write()) journal_.start_write(log_end_);
  }

  void commit() {
    auto committed = journal_.synced();
    for (auto& follower : links_.followers) {
      follower.receive_confirmations();
      committed = std::min(committed, follower.confirmed);
    }
    oldest_needed_ = committed;
    for (auto& consumer : links_.consumers) {
      consumer.send_records(ring_, committed);
      oldest_needed_ = std::min(oldest_needed_, consumer.transferred);
    }
    links_.source.confirm(committed);
  }

  node_links links_;
  floor_ring ring_;
  floor_journal journal_;
  int poller_ = checked(epoll_create1(0), "epoll_create1");
  bool write_completed_ = false;
  int64_t log_end_ = 0, oldest_needed_ = 0;
};

class forked_node {
public:
  forked_node(const std::string& directory, const node_links& links) : pid_(checked(fork(), "fork")) {
    if (pid_ != 0) return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    run_guarded("floor", [&]() -> int { node{directory, links}.run(); });
    shutdown(links.source.socket,
             SHUT_RDWR); // other processes hold the socket too, so an exit would not close it
    _exit(1);
  }
  ~forked_node() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  forked_node(const forked_node&) = delete;
  forked_node& operator=(const forked_node&) = delete;

  [[nodiscard]] double cpu_seconds() const {
    clockid_t clock{};
    timespec used{};
    if (clock_getcpuclockid(pid_, &clock) != 0 || clock_gettime(clock, &used) != 0)
      throw std::runtime_error("cannot read a node's CPU time");
    return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
  }

private:
  pid_t pid_;
};

class floor_client final : public load_client {
public:
  floor_client(floor_link producer, floor_link consumer) : producer_(producer), consumer_(consumer) {}

  [[nodiscard]] int producer_socket() const override { return producer_.socket; }
  [[nodiscard]] int consumer_socket() const override { return consumer_.socket; }

  void produce(int64_t records) override {
    const auto end = producer_.transferred + records * record_bytes;
    for (auto position = producer_.transferred; position < end; position += record_bytes)
      outbox_.seal_record(position);
    producer_.send_records(outbox_, end, 0);
  }
  bool receive_acknowledgement() override {
    producer_.readable = true;
    producer_.receive_confirmations();
    return producer_.confirmed == producer_.transferred;
  }
  int64_t receive_records() override {
    const auto before = consumer_.transferred;
    consumer_.readable = true;
    consumer_.receive_records(inbox_, before + floor_ring::ring_bytes);
    return consumer_.transferred / record_bytes - before / record_bytes;
  }

private:
  floor_link producer_, consumer_;
  floor_ring outbox_, inbox_;
};

int measure(const std::string& directory, const load_options& load) {
  const auto produced = connect_on_loopback(), consumed = connect_on_loopback();
  const auto to_first = connect_on_loopback(), to_second = connect_on_loopback();
  const forked_node first{directory, {to_first.receiver}}, second{directory, {to_second.receiver}};
  const forked_node leader{directory,
                           {produced.receiver, {to_first.sender, to_second.sender}, {consumed.sender}}};
  const auto cpu_seconds = [&] { return leader.cpu_seconds() + first.cpu_seconds() + second.cpu_seconds(); };

  floor_client client{produced.sender, consumed.receiver};
  run_load(client, {.records = 1}); // waits until the nodes have made their journals
  const auto before = cpu_seconds();
  const auto result = run_load(client, load);
  std::printf("{%s,\"nodesCpuSeconds\":%.6f}\n", result.json_members().c_str(), cpu_seconds() - before);
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  std::string directory;
  load_options load;
  return run(
      argc, argv,
      {{"", "DIRECTORY", &directory}, {"--rate", "R", &load.rate}, {"--records", "N", &load.records}},
      [&] { return !directory.empty() && load.valid(); }, [&] { return measure(directory, load); });
}
