#include "protocol/hosting/role_queue.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace std::chrono_literals;

TEST_CASE("role queue: wanted replicas go first, then those written last, then idle leaders",
          "[protocol][hosting]") {
  const auto key = [](int32_t index) { return partition_key{topic_id{}, partition_id{index}}; };
  protocol::role_queue queue;
  queue.add(key(0), 1h, false);
  queue.add(key(1), 2h, true);
  queue.add(key(2), 20s, false);
  queue.add(key(3), 5s, false);
  queue.add(key(4), 1h, false);
  queue.add(key(5), 1h, false);
  CHECK_FALSE(queue.has_urgent());
  queue.add(key(3), 1h, false);
  queue.prioritize(key(4));
  queue.prioritize(key(9));
  queue.remove(key(5));
  CHECK(queue.has_urgent());
  CHECK(queue.take(2) == std::vector{key(4), key(3)});
  CHECK(queue.take(9) == std::vector{key(2), key(1), key(0)});
  CHECK(queue.empty());
}
