// The client in somebody's program: what it does to the process, and what the process may do to it.
#include "pessoa/client.hpp"
#include "tests/client/fake_node.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::client::test {

using namespace std::chrono_literals;

namespace {

int64_t stored_in(fake_cluster& fake, const std::string& topic) {
  return fake.ask<int64_t>([&](fake_world& w) { return w.topics.at(topic).partitions.at(0).end; });
}

} // namespace

TEST_CASE("process: what waits is delivered when the last handle of a producer goes", "[client][process]") {
  fake_cluster fake;
  fake.add_topic("t", 1);
  auto on = cluster::connect(fake.bootstrap()).value();
  settings lingering;
  lingering.set("linger.ms", "60000").value();
  {
    auto p = producer::create(on, lingering).value();
    auto copy = p;
    for (int i = 0; i < 100; ++i)
      p.send("t", {.value = "v"}, {}).value();
  }
  CHECK(stored_in(fake, "t") == 100);
}

TEST_CASE("process: a producer may go within a callback, and delivers all the same", "[client][process]") {
  fake_cluster fake;
  fake.add_topic("t", 1);
  auto on = cluster::connect(fake.bootstrap()).value();
  settings lingering;
  lingering.set("linger.ms", "60000").value();
  auto p = std::make_shared<std::optional<producer>>(producer::create(on, lingering).value());
  std::promise<void> told;
  // The last record hears that its batch is stored, and takes the handle with it while another one waits.
  (*p)->send("t", {.value = "first"},
             [p, &told](const result<delivery>&) {
               (void)(*p)->try_send("t", {.value = "second"});
               p->reset();
               told.set_value();
             })
      .value();
  (void)(*p)->flush(0ms); // does not wait for the answer
  REQUIRE(told.get_future().wait_for(30s) == std::future_status::ready);
  auto until = std::chrono::steady_clock::now() + 30s;
  while (stored_in(fake, "t") < 2 && std::chrono::steady_clock::now() < until)
    std::this_thread::yield();
  CHECK(stored_in(fake, "t") == 2);
}

TEST_CASE("process: SIGPIPE stays as the program has it", "[client][process]") {
  struct sigaction before {
  }, after{};
  struct sigaction plain {};
  plain.sa_handler = SIG_DFL;
  REQUIRE(::sigaction(SIGPIPE, &plain, &before) == 0);
  {
    fake_cluster fake;
    auto on = cluster::connect(fake.bootstrap()).value();
    CHECK(on.info().ok());
    fake.stop(1); // writing to it is an error of the call, and not the end of this process
    settings s;
    CHECK_FALSE(cluster::connect(fake.address(1)).ok());
  }
  REQUIRE(::sigaction(SIGPIPE, &before, &after) == 0);
  CHECK(after.sa_handler == SIG_DFL);
}

TEST_CASE("process: a fork is told that it has no connection, and may make one", "[client][process]") {
  fake_cluster fake;
  fake.add_topic("t", 1);
  auto on = std::optional{cluster::connect(fake.bootstrap()).value()};
  auto p = std::optional{producer::create(*on).value()};
  auto c = std::optional{consumer::create(*on).value()};
  c->assign("t").value();
  // AddressSanitizer's allocator stays locked in a child if another thread was in it. Let the consumer's start end first.
  CHECK(c->poll(200ms).value().empty());
  pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    ::alarm(30); // a hang is a failure, too
    auto told = [](const auto& answer) {
      return !answer.ok() && answer.error().message.find("fork") != std::string::npos;
    };
    int wrong = 0;
    auto expect = [&, step = 0](bool good) mutable {
      ++step;
      if (!good && wrong == 0) wrong = step;
    };
    expect(told(on->info()));
    expect(told(p->send("t", {.value = "v"}).get()));
    expect(told(p->flush(1s)));
    expect(told(c->poll(1s)));
    expect(told(c->seek({"t", 0}, 0)));
    expect(told(producer::create(*on)));
    p->close();
    p.reset();
    c.reset();
    on.reset();
    auto anew = cluster::connect(fake.bootstrap());
    expect(anew.ok() && anew->topic("t").ok());
    ::_exit(wrong);
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);
  CHECK(p->send("t", {.value = "v"}).get().ok()); // the parent's is as it was
}

} // namespace pessoa::client::test
