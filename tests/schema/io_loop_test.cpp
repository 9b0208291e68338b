#include "schema/seams/io_loop.hpp"
#include "schema/seams/io_loop_socket_posix.hpp"
#include "tests/schema/io_loop_contract.hpp"

#include <kj/debug.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

using namespace pessoa;
using namespace pessoa::contract;

namespace {

class system_network_under_test final : public network_under_test {
public:
  network& net() override { return *network_; }
  bool run_until(const std::function<bool()>& done) override {
    // The loops run by themselves; 60 seconds is for a machine that is busy with something else.
    for (int i = 0; i < 60'000; ++i) {
      if (done()) return true;
      ::poll(nullptr, 0, 1);
    }
    return done();
  }

private:
  std::unique_ptr<network> network_ = make_system_network();
};

sockaddr_in loopback(uint16_t port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(port);
  out.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return out;
}

std::atomic<int> refused_by_epoll{0}; // registrations to come

thread_local int epoll_waits = 0;

int option(int fd, int level, int name) {
  int value = -1;
  socklen_t length = sizeof value;
  REQUIRE(::getsockopt(fd, level, name, &value, &length) == 0);
  return value;
}

} // namespace

// In the place of the system's, also for KJ: a limit of all the user's programs is no thing for a test to reach.
extern "C" int epoll_ctl(int epoll, int operation, int fd, epoll_event* event) noexcept {
  if (operation == EPOLL_CTL_ADD && refused_by_epoll > 0) {
    --refused_by_epoll;
    errno = ENOSPC;
    return -1;
  }
  return static_cast<int>(::syscall(SYS_epoll_ctl, epoll, operation, fd, event));
}

extern "C" int epoll_wait(int epoll, epoll_event* events, int events_max, int timeout) {
  ++epoll_waits;
  return ::epoll_pwait(epoll, events, events_max, timeout, nullptr);
}

PESSOA_IO_LOOP_CONTRACT("sockets", system_network_under_test)

TEST_CASE("io_loop: many threads may post at once and nothing is lost", "[io_loop]") {
  auto net = make_system_network();
  auto loop = net->make_loop("posted");
  constexpr int threads = 4, each = 5000;
  std::vector<int> last(threads, -1);
  bool ordered = true;
  std::vector<std::thread> posters;
  for (int t = 0; t < threads; ++t) {
    posters.emplace_back([&, t] {
      for (int i = 0; i < each; ++i)
        loop->post([&, t, i] {
          ordered = ordered && last[t] == i - 1;
          last[t] = i;
        });
    });
  }
  for (auto& p : posters)
    p.join();
  loop.reset(); // runs what waits
  CHECK(ordered);
  CHECK(last == std::vector<int>(threads, each - 1));
}

TEST_CASE("io_loop: a loop's own posts run after its ready events, without a look for I/O", "[io_loop]") {
  system_network_under_test t;
  std::string order;
  std::atomic<int> waits{-1};
  const auto loop = t.net().make_loop("own");
  loop->post([&] {
    loop->post([&] { order += "first task, "; });
    kj::evalLater([&] { order += "event, "; }).detach([](kj::Exception&&) {});
    loop->post([&, before = epoll_waits] {
      order += "second task";
      waits = epoll_waits - before;
    });
  });
  REQUIRE(t.run_until([&] { return waits >= 0; }));
  CHECK(order == "event, first task, second task");
  CHECK(waits == 0);
}

TEST_CASE("io_loop: tasks that post further tasks do not starve a connection", "[io_loop]") {
  system_network_under_test t;
  std::atomic<bool> stops{false};
  std::function<void()> again;
  const auto client = t.net().make_loop("client"), busy = t.net().make_loop("busy");
  auto w = connect_pair(t, *busy, *client);
  again = [&, &loop = *busy] {
    if (!stops) loop.post(again);
  };
  t.on(*busy, [&] {
    w.server->read_all();
    again();
  });
  t.on(*client, [&] { w.client->write_all(pattern(100, 1)); });
  CHECK(t.run_until([&] { return w.server->finished.load(); }));
  stops = true;
  t.on(*busy, [&] { w.server->drop(); });
  t.on(*client, [&] { w.client->drop(); });
}

TEST_CASE("io_loop: run_on waits, and passes on what was thrown", "[io_loop]") {
  auto net = make_system_network();
  auto loop = net->make_loop("run_on");
  std::thread::id where;
  run_on(*loop, [&] { where = std::this_thread::get_id(); });
  CHECK(where != std::this_thread::get_id());
  CHECK(where != std::thread::id{});
  CHECK_THROWS_AS(run_on(*loop, [] { KJ_FAIL_REQUIRE("on purpose"); }), kj::Exception);
  run_on(*loop, [&] { where = {}; });
  CHECK(where == std::thread::id{});
}

TEST_CASE("io_loop: a task that throws ends only itself", "[io_loop]") {
  auto net = make_system_network();
  auto loop = net->make_loop("throws");
  loop->post([] { throw std::runtime_error("on purpose: the next line of the log says so"); });
  bool ran = false;
  run_on(*loop, [&] { ran = true; });
  CHECK(ran);
}

TEST_CASE("io_loop: connections are quick for small writes and notice a peer that is gone", "[io_loop]") {
  system_network_under_test t;
  auto server = t.net().make_loop("server"), client = t.net().make_loop("client");
  auto w = connect_pair(t, *server, *client);
  for (auto& [loop, end] : {std::pair{server, w.server}, std::pair{client, w.client}}) {
    int fd = -1;
    t.on(*loop, [&, e = end] {
      KJ_IF_MAYBE (f, e->stream->getFd()) fd = *f;
    });
    REQUIRE(fd >= 0);
    CHECK(option(fd, IPPROTO_TCP, TCP_NODELAY) == 1);
    CHECK(option(fd, SOL_SOCKET, SO_KEEPALIVE) == 1);
    CHECK(option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT) == 0); // it would end peers that read slowly
    t.on(*loop, [&, e = end] { e->drop(); });
  }
}

TEST_CASE("io_loop: a reader gets the bytes behind a header, and an end that arrives with them",
          "[io_loop]") {
  system_network_under_test t;
  auto loop = t.net().make_loop("both");
  auto w = connect_pair(t, *loop, *loop);
  const auto data = pattern(GENERATE(size_t{8}, size_t{100}, size_t{4104}, size_t{20'000}), 1);
  t.on(*loop, [&] {
    auto& reader = *w.server;
    reader.received.resize(8);
    reader.start(reader.stream->read(reader.received.data(), 8)
                     .then([&reader] { return reader.read_more(); })
                     .then([&reader] { reader.finished = true; }));
    w.client->write_all(data);
  });
  CHECK(t.run_until([&] { return w.server->finished.load(); }));
  t.on(*loop, [&] {
    w.server->drop();
    w.client->drop();
  });
  CHECK(w.server->received == *data);
}

TEST_CASE("io_loop: writing to a peer that is gone raises no SIGPIPE, and the program's own stays",
          "[io_loop]") {
  struct sigaction plain {
  }, before{}, after{};
  plain.sa_handler = SIG_DFL;
  REQUIRE(::sigaction(SIGPIPE, &plain, &before) == 0);
  {
    system_network_under_test t;
    auto loop = t.net().make_loop("pipe");
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    ::close(ends[0]);
    ssize_t written = 0;
    t.on(*loop, [&] { written = ::write(ends[1], "x", 1); });
    CHECK(written == -1);
    ::close(ends[1]);
  }
  REQUIRE(::sigaction(SIGPIPE, &before, &after) == 0);
  CHECK(after.sa_handler == SIG_DFL);
}

TEST_CASE("io_loop: host names and IPv6 work", "[io_loop]") {
  system_network_under_test t;
  auto loop = t.net().make_loop("names");
  auto host = GENERATE(as<std::string>{}, "localhost", "::1", "0.0.0.0", "::");
  CAPTURE(host);
  auto socket = t.net().listen(host, 0);
  if (!socket.ok() && host.find(':') != std::string::npos) {
    WARN("no IPv6 here: " << socket.error());
    return;
  }
  REQUIRE(socket.ok());
  auto bound = parse_host_port((*socket)->address());
  REQUIRE(bound.ok());
  CHECK(bound->port == (*socket)->port());
  auto server = std::make_shared<end_of_wire>(), client = std::make_shared<end_of_wire>();
  t.on(*loop, [&, s = *socket] {
    server->accept(*loop, s);
    client->connect(*loop, host == "localhost" || host == "::1" ? host : "127.0.0.1", s->port());
  });
  CHECK(t.run_until([&] { return server->connected && client->connected; }));
  if (host == "::") CHECK(server->peer.rfind("127.0.0.1:", 0) == 0);
  t.on(*loop, [&] {
    server->drop();
    client->drop();
  });
}

TEST_CASE("io_loop: a host that does not exist and an address nobody has are named", "[io_loop]") {
  system_network_under_test t;
  auto loop = t.net().make_loop("nowhere");
  for (std::string host : {"no-such-host.invalid", "unix", "*", ""}) {
    CAPTURE(host);
    auto end = std::make_shared<end_of_wire>();
    t.on(*loop, [&] { end->connect(*loop, host, 1); });
    REQUIRE(t.run_until([&] { return end->failed || end->connected; }));
    CHECK_THAT(end->failure, Catch::StartsWith("DISCONNECTED cannot connect to " + host + ":1"));
    if (host.find('.') != std::string::npos) { // whether it does not exist, or nobody could say
      auto why = [](int status) { return Catch::EndsWith(std::string{": "} + ::gai_strerror(status)); };
      CHECK_THAT(end->failure, why(EAI_NONAME) || why(EAI_AGAIN) || why(EAI_FAIL) || why(EAI_NODATA));
    }
    t.on(*loop, [&] { end->drop(); });
  }
  for (std::string host : {"192.0.2.1", "no-such-host.invalid", ""}) {
    CAPTURE(host);
    auto socket = t.net().listen(host, 0);
    REQUIRE_FALSE(socket.ok());
    CHECK(socket.error().code == (host.empty() ? ec::invalid_argument : ec::disconnected));
    CHECK_THAT(socket.error().message, Catch::Contains(host + ":0"));
  }
}

TEST_CASE("io_loop: a lookup that fails after its caller and its loop have gone prints nothing",
          "[io_loop]") {
  system_network_under_test t;
  auto threads = [] { return std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {}); };
  std::thread{[] {}}.join(); // ThreadSanitizer starts a thread of its own with the first one
  const auto threads_before = threads();
  std::unique_ptr<FILE, int (*)(FILE*)> printed{std::tmpfile(), std::fclose};
  REQUIRE(printed);
  kj::AutoCloseFd before{::dup(STDERR_FILENO)};
  REQUIRE(::dup2(::fileno(printed.get()), STDERR_FILENO) >= 0);
  {
    auto loop = t.net().make_loop("lookup");
    auto end = std::make_shared<end_of_wire>();
    t.on(*loop, [&] { end->connect(*loop, "no-such-host.invalid", 1, duration{0}); });
    CHECK(t.run_until([&] { return end->failed.load(); }));
    t.on(*loop, [&] { end->drop(); });
  }
  CHECK(t.run_until([&] { return threads() <= threads_before; }));
  REQUIRE(::dup2(before.get(), STDERR_FILENO) >= 0);
  CHECK(::lseek(::fileno(printed.get()), 0, SEEK_END) == 0);
}

TEST_CASE("io_loop: a detached task may use its loop while it is destroyed", "[io_loop]") {
  system_network_under_test t;
  auto usable = std::make_shared<std::atomic<int>>(-1);
  {
    auto loop = t.net().make_loop("detached");
    t.on(*loop, [usable] {
      auto at_end = kj::defer([usable] {
        *usable = kj::runCatchingExceptions([] { auto task = kj::evalLater([] {}).eagerlyEvaluate(nullptr); })
                  == nullptr;
      });
      kj::Promise<void>{kj::NEVER_DONE}.attach(kj::mv(at_end)).detach([](kj::Exception&&) {});
    });
  }
  REQUIRE(t.run_until([&] { return *usable >= 0; }));
  CHECK(*usable == 1);
}

TEST_CASE("io_loop: a connect that nobody answers ends at its timeout", "[io_loop]") {
  // A listener whose queue is full drops further handshakes, as a black hole does.
  int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  auto address = loopback(0);
  REQUIRE(::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
  REQUIRE(::listen(listener, 0) == 0);
  socklen_t length = sizeof address;
  REQUIRE(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &length) == 0);
  std::vector<kj::AutoCloseFd> fillers;
  for (int i = 0; i < 3; ++i) {
    fillers.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    (void)::connect(fillers.back().get(), reinterpret_cast<sockaddr*>(&address), sizeof address);
  }
  system_network_under_test t;
  auto loop = t.net().make_loop("timeout");
  auto end = std::make_shared<end_of_wire>();
  t.on(*loop,
       [&] { end->connect(*loop, "127.0.0.1", ntohs(address.sin_port), std::chrono::milliseconds{200}); });
  REQUIRE(t.run_until([&] { return end->failed || end->connected; }));
  CHECK_THAT(end->failure, Catch::StartsWith("DISCONNECTED ") && Catch::Contains("no answer within 200 ms"));
  t.on(*loop, [&] { end->drop(); });
  ::close(listener);
}

TEST_CASE("io_loop: running out of file descriptors is waited out", "[io_loop]") {
  system_network_under_test t;
  auto loop = t.net().make_loop("emfile");
  auto socket = t.net().listen("127.0.0.1", 0);
  REQUIRE(socket.ok());
  auto server = std::make_shared<end_of_wire>();
  t.on(*loop, [&] { server->accept(*loop, *socket); });
  kj::AutoCloseFd client{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  REQUIRE(client.get() >= 0);
  struct rlimit before {};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  auto none = before;
  none.rlim_cur = 3; // every descriptor in use is above it, so no new one can be made
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
  auto address = loopback((*socket)->port());
  int connected = ::connect(client.get(), reinterpret_cast<sockaddr*>(&address), sizeof address);
  for (int i = 0; i < 50; ++i)
    t.on(*loop, [] {}); // many turns of the loop, in which it meets EMFILE
  bool early = server->connected || server->failed;
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(connected == 0);
  CHECK_FALSE(early);
  CHECK(t.run_until([&] { return server->connected.load(); }));
  CHECK_FALSE(server->failed);
  t.on(*loop, [&] { server->drop(); });
}

TEST_CASE("io_loop: a connection that cannot be kept ends alone, and the next is accepted", "[io_loop]") {
  system_network_under_test t;
  auto loop = t.net().make_loop("one_bad");
  auto socket = t.net().listen("127.0.0.1", 0);
  REQUIRE(socket.ok());
  auto server = std::make_shared<end_of_wire>();
  t.on(*loop, [&] { server->accept(*loop, *socket); });
  auto address = loopback((*socket)->port());
  struct rlimit before {};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  bool by_epoll = GENERATE(true, false); // else it would take the last descriptor, which is for a file
  for (int i = 0; i < 2; ++i) {
    kj::AutoCloseFd client{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (i == 0 && by_epoll) {
      refused_by_epoll = 1;
    } else if (i == 0) {
      kj::AutoCloseFd next{::dup(client.get())};
      auto one_more = before;
      one_more.rlim_cur = static_cast<rlim_t>(next.get()) + 1;
      REQUIRE(::setrlimit(RLIMIT_NOFILE, &one_more) == 0);
    }
    REQUIRE(::connect(client.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
    if (i == 0) {
      char byte;
      auto closed = [&] { return ::recv(client.get(), &byte, 1, MSG_DONTWAIT) == 0 || errno != EAGAIN; };
      CHECK(t.run_until([&] { return closed() || server->connected; }));
      CHECK_FALSE(server->connected);
      REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
    } else {
      CHECK(t.run_until([&] { return server->connected.load(); }));
    }
  }
  CHECK(refused_by_epoll == 0);
  CHECK_FALSE(server->failed);
  t.on(*loop, [&] { server->drop(); });
}

TEST_CASE("io_loop: accept tells one bad connection from a broken socket", "[io_loop]") {
  CHECK(judge_accept_errno(EAGAIN) == accept_failure::none_waiting);
  CHECK(judge_accept_errno(ECONNABORTED) == accept_failure::that_connection);
  CHECK(judge_accept_errno(EOPNOTSUPP) == accept_failure::that_connection);
  CHECK(judge_accept_errno(EINTR) == accept_failure::that_connection);
  CHECK(judge_accept_errno(EMFILE) == accept_failure::out_of_resources);
  CHECK(judge_accept_errno(ENOBUFS) == accept_failure::out_of_resources);
  CHECK(judge_accept_errno(EBADF) == accept_failure::socket_broken);
}
