// Loops that are threads, and streams that are sockets.
#include "schema/base/assert.hpp"
#include "schema/error_reasons.hpp"
#include "schema/seams/io_loop.hpp"
#include "schema/seams/io_loop_events_posix.hpp"
#include "schema/seams/io_loop_socket_posix.hpp"
#include "schema/seams/process_posix.hpp"
#include "schema/seams/tcp_stream_posix.hpp"
#include "schema/seams/transport_failure.hpp"

#include <kj/async-unix.h>
#include <kj/debug.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <exception>
#include <mutex>
#include <netdb.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <vector>

namespace pessoa {

namespace {

using unique_fd = kj::AutoCloseFd;

// How long accepting pauses when the process runs short of descriptors or memory: long enough not to spin, short enough
// not to notice.
constexpr auto accept_pause = 100 * kj::MILLISECONDS;
// Events in a row before I/O is looked at: a connection that always has work must not starve the others.
constexpr kj::uint events_between_polls = 256;
// The same for tasks, which may post further ones. The chain of one commit is shorter, so it needs no poll.
constexpr size_t tasks_between_polls = 16;

kj::Exception disconnected(const std::string& text, error_reason reason = {}) {
  return transport_failure(kj::Exception::Type::DISCONNECTED, text, reason);
}

kj::Exception connect_failure(int number) {
  return disconnected(std::generic_category().message(number),
                      number == ECONNREFUSED ? error_reason::connection_refused : error_reason::none);
}

// KJ's own connect() gives the system's error only as text.
kj::Promise<unique_fd> connect_socket(kj::UnixEventPort& events, const socket_address& to) {
  const int raw = ::socket(to.is.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (raw < 0) return connect_failure(errno);
  struct attempt {
    unique_fd socket;
    kj::Own<kj::UnixEventPort::FdObserver> observer;
  };
  auto made = kj::heap<attempt>();
  made->socket = unique_fd{raw};
  // An interrupted call goes on in the background too.
  if (::connect(raw, reinterpret_cast<const sockaddr*>(&to.is), to.length) != 0 && errno != EINPROGRESS
      && errno != EINTR)
    return connect_failure(errno);
  made->observer =
      kj::heap<kj::UnixEventPort::FdObserver>(events, raw, kj::UnixEventPort::FdObserver::OBSERVE_WRITE);
  auto ended = made->observer->whenBecomesWritable();
  return ended.then([made = kj::mv(made)]() mutable -> kj::Promise<unique_fd> {
    made->observer = nullptr;
    int number = 0;
    socklen_t size = sizeof number;
    if (::getsockopt(made->socket.get(), SOL_SOCKET, SO_ERROR, &number, &size) != 0) number = errno;
    if (number != 0) return connect_failure(number);
    return kj::mv(made->socket);
  });
}

class acceptor_posix final : public acceptor {
public:
  acceptor_posix(kj::UnixEventPort& port, const listening_socket_posix& socket)
      : port_(port), fd_(socket.duplicate()),
        observer_(port, fd_.get(), kj::UnixEventPort::FdObserver::OBSERVE_READ) {}

  kj::Promise<connection> accept() override {
    for (;;) {
      sockaddr_storage peer{};
      socklen_t length = sizeof peer;
      int raw =
          ::accept4(fd_.get(), reinterpret_cast<sockaddr*>(&peer), &length, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (raw >= 0) {
        unique_fd fd{raw};
        // The system gives the lowest free number, so it tells how many are in use.
        if (static_cast<uint64_t>(raw) >= descriptors_for_connections(descriptor_limit())) return later();
        kj::Maybe<connection> made;
        // KJ cannot watch it, for want of memory or of watches: that ends this connection, and no other.
        if (kj::runCatchingExceptions([&] { made = take(kj::mv(fd), peer, length); }) != nullptr)
          return later();
        return kj::mv(KJ_ASSERT_NONNULL(made));
      }
      int number = errno;
      switch (judge_accept_errno(number)) {
      case accept_failure::none_waiting:
        return observer_.whenBecomesReadable().then([this] { return accept(); });
      case accept_failure::that_connection:
        continue;
      case accept_failure::out_of_resources:
        return later();
      case accept_failure::socket_broken:
        return kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                             kj::str("the listening socket is broken: ", std::strerror(number))};
      }
    }
  }

private:
  kj::Promise<connection> later() {
    return port_.getTimer().afterDelay(accept_pause).then([this] { return accept(); });
  }

  connection take(unique_fd fd, const sockaddr_storage& peer, socklen_t length) {
    set_connection_options(fd.get());
    auto text = address_text(reinterpret_cast<const sockaddr*>(&peer), length);
    auto reached = local_address_text(fd.get());
    auto stream = make_tcp_stream(port_, kj::mv(fd));
    return connection{kj::mv(stream), std::move(text), std::move(reached)};
  }

  kj::UnixEventPort& port_;
  unique_fd fd_;
  kj::UnixEventPort::FdObserver observer_;
};

class io_loop_posix final : public io_loop {
public:
  explicit io_loop_posix(std::string name) {
    wake_fd_ = unique_fd{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    KJ_REQUIRE(wake_fd_.get() >= 0, "no descriptor left for a network thread", std::strerror(errno));
    name.resize(std::min<size_t>(name.size(), 15));
    std::unique_lock lock{mutex_};
    thread_ = std::thread{[this, name = std::move(name)] { thread_main(name); }};
    started_.wait(lock, [this] { return port_ != nullptr || failure_; });
    if (!failure_) return;
    lock.unlock();
    thread_.join();
    kj::throwFatalException(kj::mv(*failure_));
  }

  ~io_loop_posix() noexcept override {
    PESSOA_ASSERT(std::this_thread::get_id() != thread_.get_id(), "a loop cannot end itself");
    // Posted as a task, so that earlier tasks run first.
    post([this] { ending_ = true; });
    thread_.join();
    while (wakers_ > 0) // I/O may have woken the loop for a task whose post has not returned yet
      std::this_thread::yield();
  }

  void post(std::function<void()> task) override {
    {
      std::lock_guard guard{mutex_};
      if (ended_) return; // the parameter dies in the caller, outside the lock
      tasks_.push_back(std::move(task));
      if (!sleeping_.exchange(false)) return; // the loop looks at its tasks before it sleeps
      ++wakers_;
    }
    // Outside the lock, which the woken thread takes at once.
    uint64_t one = 1;
    ssize_t n;
    do
      n = ::write(wake_fd_.get(), &one, sizeof one);
    while (n < 0 && errno == EINTR);
    PESSOA_ASSERT(n == sizeof one, errno);
    --wakers_;
  }

  kj::Timer& timer() override { return port_->getTimer(); }
  kj::UnixEventPort& event_port() { return *port_; }

  kj::Own<acceptor> accept_from(std::shared_ptr<listening_socket> socket) override {
    auto* real = dynamic_cast<listening_socket_posix*>(socket.get());
    PESSOA_ASSERT(real != nullptr, "a listening socket of another network");
    return kj::heap<acceptor_posix>(*port_, *real);
  }

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(std::string host, uint16_t port,
                                                  duration timeout) override {
    auto name = to_string(host_port{host, port});
    // KJ would accept more than hosts ("unix:...", "*").
    auto sane = parse_host_port(name);
    if (!sane) return disconnected("cannot connect to " + name + ": this is not an address");
    timeout = std::clamp(timeout, duration{0}, duration{std::chrono::hours{1}});
    auto limit = std::chrono::duration_cast<std::chrono::milliseconds>(timeout);
    auto connecting = kj::evalNow([&] { return look_up(*sane); })
                          .then([this](addresses found) {
                            return connect_to_any(std::make_shared<const addresses>(std::move(found)), 0);
                          })
                          .then([this](unique_fd socket) {
                            set_connection_options(socket.get());
                            return make_tcp_stream(*port_, kj::mv(socket));
                          });
    auto expired =
        timer()
            .afterDelay(timeout.count() * kj::NANOSECONDS)
            .then([name, limit]() -> kj::Own<kj::AsyncIoStream> {
              kj::throwFatalException(disconnected("cannot connect to " + name + ": no answer within "
                                                   + std::to_string(limit.count()) + " ms"));
            });
    return connecting
        .catch_([name](kj::Exception&& e) -> kj::Own<kj::AsyncIoStream> {
          kj::throwFatalException(disconnected("cannot connect to " + name + ": " + e.getDescription().cStr(),
                                               failure_reason(e)));
        })
        .exclusiveJoin(kj::mv(expired));
  }

private:
  using addresses = std::vector<socket_address>;

  struct name_lookup {
    std::mutex mutex;
    // Null once the caller has gone. Only the loop changes or uses it; the lookup's thread tests it under the mutex.
    kj::Own<kj::PromiseFulfiller<result<addresses>>> caller;
  };

  // The C library's lookup of a name blocks and cannot be cancelled, so each has a thread. That thread may outlive its caller
  // and this loop. KJ's own lookup would then print its failure to the program's stderr, and ThreadSanitizer cannot see the
  // locks of KJ's cross-thread promises.
  kj::Promise<addresses> look_up(const host_port& at) {
    if (auto numbers = find_addresses(at.host, at.port, AI_NUMERICHOST); numbers.ok())
      return std::move(*numbers);
    auto made = kj::newPromiseAndFulfiller<result<addresses>>();
    auto lookup = std::make_shared<name_lookup>();
    lookup->caller = kj::mv(made.fulfiller);
    auto abandon = kj::defer([lookup] {
      std::lock_guard guard{lookup->mutex};
      lookup->caller = nullptr;
    });
    std::thread{[this, at, lookup] {
      auto found = find_addresses(at.host, at.port, AI_ADDRCONFIG);
      std::lock_guard guard{lookup->mutex};
      if (!lookup->caller) return; // and the loop may have ended
      post([lookup, found = std::move(found)]() mutable {
        if (lookup->caller) lookup->caller->fulfill(std::move(found));
      });
    }}.detach();
    return made.promise.attach(kj::mv(abandon)).then([](result<addresses> found) {
      if (!found) kj::throwFatalException(disconnected("its name was not found: " + found.error().message));
      return std::move(*found);
    });
  }

  kj::Promise<unique_fd> connect_to_any(std::shared_ptr<const addresses> to, size_t next) {
    auto made = connect_socket(*port_, (*to)[next]);
    if (++next == to->size()) return made;
    return made.catch_([this, to, next](kj::Exception&&) { return connect_to_any(to, next); });
  }

  void thread_main(const std::string& name) {
    pthread_setname_np(pthread_self(), name.c_str());
    block_signals();
    KJ_IF_MAYBE (e, kj::runCatchingExceptions([this] { run(); })) {
      std::lock_guard guard{mutex_};
      // Past the start nothing may get here: tasks and connections deal with their own exceptions.
      PESSOA_ASSERT(port_ == nullptr, "a network thread failed", e->getDescription().cStr());
      failure_ = std::make_unique<kj::Exception>(kj::mv(*e));
      started_.notify_all();
    }
  }

  // Signals are for the main thread; those that mean a defect of this thread stay.
  static void block_signals() {
    sigset_t all;
    sigfillset(&all);
    for (int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS, SIGPROF})
      sigdelset(&all, own);
    pthread_sigmask(SIG_SETMASK, &all, nullptr);
  }

  // KJ ignores SIGPIPE for all of the process. This thread blocks it, so a write to a closed connection is an error here in any
  // case, and the program keeps what it had: with `| head` it may be meant to end.
  static kj::Own<kj::UnixEventPort> make_event_port() {
    static std::mutex one_at_a_time; // or one would take the other's for the program's
    std::lock_guard guard{one_at_a_time};
    struct sigaction before {};
    PESSOA_ASSERT(::sigaction(SIGPIPE, nullptr, &before) == 0, errno);
    auto port = kj::heap<kj::UnixEventPort>();
    PESSOA_ASSERT(::sigaction(SIGPIPE, &before, nullptr) == 0, errno);
    return port;
  }

  void run() {
    auto port = make_event_port();
    kj::EventLoop events{*port};
    kj::WaitScope scope{events};
    // It only ends the port's wait. Each write to the eventfd is a new edge, so its counter of 64 bits is never read.
    const kj::UnixEventPort::FdObserver wakes{*port, wake_fd_.get(),
                                              kj::UnixEventPort::FdObserver::OBSERVE_READ};
    {
      std::lock_guard guard{mutex_};
      port_ = port.get();
    }
    started_.notify_all();
    while (!ending_)
      run_turn(events);
    events.run(events_between_polls); // those of the last tasks
    // The last reference is gone, but running tasks may still post through raw references. So posts are
    // refused from here on, and waiting tasks are destroyed while KJ's objects still exist.
    std::vector<std::function<void()>> unrun;
    {
      std::lock_guard guard{mutex_};
      ended_ = true;
      unrun.swap(tasks_);
    }
    unrun.clear();
    scope.cancelAllDetached(); // RPC calls that have outlived their connections
  }

  // Runs KJ's ready events and the posted tasks in alternation, and then looks for I/O. Tasks come second, so that one task
  // can serve the messages of all sockets that were ready.
  void run_turn(kj::EventLoop& events) {
    for (size_t tasks = 0; tasks < tasks_between_polls && !ending_;) {
      events.run(events_between_polls);
      const bool has_events = events.isRunnable();
      {
        std::lock_guard guard{mutex_};
        running_.swap(tasks_);
        if (running_.empty() && !has_events) sleeping_ = true;
      }
      if (running_.empty() && !has_events) {
        port_->wait();
        sleeping_ = false;
        return;
      }
      tasks += running_.size();
      run_tasks();
      if (has_events) break;
    }
    if (!ending_) port_->poll();
  }

  void run_tasks() {
    for (auto& task : running_) {
      auto current = std::move(task);
      task = nullptr;
      KJ_IF_MAYBE (e, kj::runCatchingExceptions([&] { current(); })) KJ_LOG(ERROR, "a posted task threw", *e);
    }
    running_.clear();
  }

  unique_fd wake_fd_;
  std::mutex mutex_;
  std::condition_variable started_;
  std::vector<std::function<void()>> tasks_; // guarded by mutex_, as are ended_ and failure_
  bool ended_ = false;
  std::unique_ptr<kj::Exception> failure_;
  std::atomic<bool> sleeping_{false};          // becomes true under mutex_; the next post wakes the loop
  std::atomic<int> wakers_{0};                 // posts that are writing to wake_fd_
  kj::UnixEventPort* port_ = nullptr;          // set once, before the constructor returns
  std::vector<std::function<void()>> running_; // on the loop, as is ending_
  bool ending_ = false;
  std::thread thread_;
};

class network_posix final : public network {
public:
  result<std::shared_ptr<listening_socket>> listen(const std::string& host, uint16_t port) override {
    return listening_socket_posix::open(host, port);
  }
  std::shared_ptr<io_loop> make_loop(std::string name) override {
    return std::make_shared<io_loop_posix>(std::move(name));
  }
};

} // namespace

std::unique_ptr<network> make_system_network() { return std::make_unique<network_posix>(); }

kj::UnixEventPort& event_port_of(io_loop& loop) {
  auto* real = dynamic_cast<io_loop_posix*>(&loop);
  PESSOA_ASSERT(real != nullptr, "a loop of another network");
  return real->event_port();
}

void run_on(io_loop& loop, std::function<void()> task) {
  struct outcome {
    std::mutex mutex;
    std::condition_variable changed;
    bool done = false;
    std::unique_ptr<kj::Exception> thrown;
  } state;
  // Whether the task ran or was dropped by a loop that has ended: its last copy goes, and the caller goes on.
  // The notification stays under the lock because the state lives on the caller's stack.
  std::shared_ptr<void> last{nullptr, [&state](void*) {
                               std::lock_guard guard{state.mutex};
                               state.done = true;
                               state.changed.notify_all();
                             }};
  loop.post([&state, task = std::move(task), last = std::move(last)] {
    // As a value: a KJ exception object must not cross threads.
    KJ_IF_MAYBE (e, kj::runCatchingExceptions([&] { task(); })) {
      std::lock_guard guard{state.mutex};
      state.thrown = std::make_unique<kj::Exception>(kj::mv(*e));
    }
  });
  std::unique_lock lock{state.mutex};
  state.changed.wait(lock, [&] { return state.done; });
  if (state.thrown) kj::throwFatalException(kj::mv(*state.thrown));
}

} // namespace pessoa
