#include "actors/direct_delivery.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <catch2/catch.hpp>

#include <array>
#include <future>
#include <thread>

using namespace std::chrono_literals;

namespace {

using receiver = caf::typed_actor<caf::reacts_to<int>>;

struct delivery_fixture {
  caf::actor_system_config config;
  caf::actor_system system{config};
  pessoa::actors::direct_delivery direct;

  // With lazy_init the actor is idle from the start.
  receiver spawn(std::function<void(int)> handler) {
    return system.spawn<caf::lazy_init>(
        [handler]() -> receiver::behavior_type { return {[handler](int number) { handler(number); }}; });
  }
  bool runs_on_this_thread() {
    auto ran_on = std::make_shared<std::promise<std::thread::id>>();
    auto answer = ran_on->get_future();
    direct.send(spawn([ran_on](int) { ran_on->set_value(std::this_thread::get_id()); }), 0);
    return answer.get() == std::this_thread::get_id();
  }
};

} // namespace

TEST_CASE_METHOD(delivery_fixture, "direct delivery: the sender runs an idle actor only while it is open",
                 "[direct]") {
  CHECK_FALSE(runs_on_this_thread());
  direct.open();
  CHECK(runs_on_this_thread());
  direct.close();
  CHECK_FALSE(runs_on_this_thread());
}

TEST_CASE_METHOD(delivery_fixture, "direct delivery: messages of many threads arrive one at a time, in order",
                 "[direct]") {
  constexpr int senders = 4, each = 20'000;
  std::array<int, senders> next{};
  std::atomic<int> inside{0}, wrong{0}, left{senders * each};
  auto all_came = std::make_shared<std::promise<void>>();
  auto end = all_came->get_future();
  auto to = spawn([&, all_came](int number) {
    if (++inside != 1 || next.at(number / each)++ != number % each) ++wrong;
    --inside;
    if (--left == 0) all_came->set_value();
  });
  direct.open();
  std::vector<std::jthread> threads;
  for (int sender = 0; sender < senders; ++sender)
    threads.emplace_back([&, sender] {
      for (int i = 0; i < each; ++i)
        direct.send(to, sender * each + i);
    });
  REQUIRE(end.wait_for(60s) == std::future_status::ready);
  CHECK(wrong == 0);
}

TEST_CASE_METHOD(delivery_fixture, "direct delivery: closing waits for a receiver that runs", "[direct]") {
  std::promise<void> entered, release;
  auto running = entered.get_future(), released = release.get_future();
  auto to = spawn([&](int) {
    entered.set_value();
    released.wait();
  });
  direct.open();
  std::jthread sender{[&] { direct.send(to, 0); }};
  running.wait();
  auto closed = std::async(std::launch::async, [this] { direct.close(); });
  CHECK(closed.wait_for(50ms) == std::future_status::timeout);
  release.set_value();
  CHECK(closed.wait_for(60s) == std::future_status::ready);
}
