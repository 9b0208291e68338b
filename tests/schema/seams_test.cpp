#include "schema/seams/seams_posix.hpp"
#include "tests/schema/seams_contract.hpp"
#include "tests/support/step_pool.hpp"

#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

using namespace pessoa;
using namespace pessoa::tests;

namespace {
std::atomic<int> asked_of_the_kernel{0};
} // namespace

// In the place of the C library's, for all of this program.
extern "C" ssize_t getrandom(void* into, size_t size, unsigned flags) {
  ++asked_of_the_kernel;
  return ::syscall(SYS_getrandom, into, size, flags);
}

namespace {

// Until `reached` holds, looked at after each of the pool's own jobs: what is waited for was posted before.
auto by_asking = [](thread_pool& pool, auto reached) {
  for (int i = 0; i < 100'000 && !reached(); ++i) {
    std::mutex mutex;
    std::condition_variable wake;
    bool turn = false;
    pool.post([&] {
      std::lock_guard lock{mutex};
      turn = true;
      wake.notify_all();
    });
    std::unique_lock lock{mutex};
    wake.wait(lock, [&] { return turn; });
  }
};

} // namespace

TEST_CASE("seams: the system's clock keeps the contract", "[seams]") {
  auto time = make_system_clock();
  check_clock(*time, [] {});
}

TEST_CASE("seams: a clock that a test moves keeps the contract", "[seams]") {
  manual_clock time;
  check_clock(time, [&] { time.pass(duration{1}); });
}

TEST_CASE("seams: the system's randomness keeps the contract", "[seams]") {
  check_random(*make_system_random());
}

TEST_CASE("seams: the system's randomness is the kernel's, not the processor's", "[seams]") {
  auto random = make_system_random();
  auto before = asked_of_the_kernel.load();
  (void)random->next();
  CHECK(asked_of_the_kernel == before + 1);
}

TEST_CASE("seams: seeded randomness keeps the contract, and a seed is one sequence", "[seams]") {
  for (uint64_t seed : {0ull, 1ull, ~0ull}) {
    seeded_random random{seed};
    check_random(random);
  }
  seeded_random a{42}, b{42}, c{43};
  bool differs = false;
  for (int i = 0; i < 100; ++i) {
    auto drawn = a.next();
    CHECK(drawn == b.next());
    differs = differs || drawn != c.next();
  }
  CHECK(differs);
  CHECK(seeded_random{1}.next()
        == 12966619160104079557ull); // seeds that were kept must mean the same for ever
}

TEST_CASE("seams: the system's thread pool keeps the contract", "[seams]") {
  for (size_t threads : {size_t{1}, size_t{4}})
    check_pool([&] { return make_thread_pool(threads, "contract"); }, by_asking);
}

TEST_CASE("seams: jobs that are posted at the end of another one run side by side", "[seams]") {
  std::promise<void> second_ran;
  std::promise<std::future_status> first_saw;
  auto second = second_ran.get_future();
  auto seen = first_saw.get_future();
  auto pool = make_thread_pool(2, "follow");
  pool->post([] {},
             [&] {
               pool->post([&] { first_saw.set_value(second.wait_for(std::chrono::seconds{60})); });
               pool->post([&] { second_ran.set_value(); });
             });
  CHECK(seen.get() == std::future_status::ready);
}

TEST_CASE("seams: the pool that a test steps keeps the contract", "[seams]") {
  check_pool([] { return std::make_unique<step_pool>(); },
             [](thread_pool& pool, auto) { static_cast<step_pool&>(pool).run(); });
}
