// Digests of logs that have copied the batches of a compacted log, and so have no record of a compaction.
#include "actors/replica/log_verification.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/batch/marker.hpp"
#include "tests/support/keyed_records.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;

namespace {

struct copied_log : tests::log_fixture {
  explicit copied_log(const std::vector<bytes>& batches) {
    open();
    for (const auto& batch : batches)
      log->write({{batch, timestamp{1000}}}).value();
    log->sync().value();
  }
  [[nodiscard]] actors::log_verification verified(offset from, offset end, bool by_key = false) const {
    actors::log_verification pass{from, end, log->log_end(), by_key};
    for (int steps = 0; steps < 100 && !pass.is_done(); ++steps)
      pass.step(*log);
    REQUIRE(pass.is_done());
    REQUIRE_FALSE(pass.failure());
    return pass;
  }
};

bytes price_at(int64_t at, const std::string& price) {
  return test::keyed_batch(offset{at}, {{"price", price}});
}

bytes gap_at(int64_t at) { return bytes::take(make_gap(offset{at}, offset{at + 1}, leader_epoch{0})); }

bytes order_batch(bool transactional) {
  return test::keyed_batch(offset{0}, {{"order", "1"}}, leader_epoch{0},
                           {producer_id{7}, producer_epoch{0}, 0, transactional});
}

// Offset 0 is a transaction, 1 its marker, 2 a tombstone, and prices follow up to 5.
std::vector<bytes> batches_as_written() {
  auto marker =
      make_marker_batch({producer_id{7}, producer_epoch{0}, 1, true}, leader_epoch{0}, timestamp{1000});
  stamp_batch(marker.data(), offset{1}, leader_epoch{0});
  return {order_batch(true),
          bytes::take(std::move(marker)),
          test::keyed_batch(offset{2}, {{"gone", std::nullopt}}),
          price_at(3, "3"),
          price_at(4, "4"),
          price_at(5, "5")};
}

} // namespace

TEST_CASE("log verification: a copy of a compacted log is comparable after its last rewritten batch",
          "[actors]") {
  const offset end{6};
  auto batches = batches_as_written();
  const copied_log original{batches};
  offset expected{0};
  SECTION("a batch has lost its transactional bit") {
    batches[0] = order_batch(false);
    expected = offset{1};
  }
  SECTION("its marker is gone too") {
    batches[0] = order_batch(false);
    batches[1] = gap_at(1);
    expected = offset{2};
  }
  SECTION("a tombstone has its delete horizon") {
    const auto keep_all = [](const stored_record&) { return true; };
    batches[2] = bytes::take(filter_batch(batches[2], keep_all, timestamp{2000}).value().data);
    expected = offset{3};
  }
  SECTION("a value was replaced") {
    batches[3] = gap_at(3);
    expected = offset{4};
  }
  const copied_log copy{batches};
  const auto whole = original.verified(offset{0}, end);
  CHECK(whole.comparable_from(*original.log) == offset{0});
  CHECK(copy.verified(offset{0}, end).digest() != whole.digest());
  CHECK(copy.verified(offset{0}, end).comparable_from(*copy.log) == expected);
  CHECK(copy.verified(expected, end).digest() == original.verified(expected, end).digest());
  CHECK(copy.verified(offset{0}, end, true).digest() == original.verified(offset{0}, end, true).digest());

  batches[5] = price_at(5, "another");
  const copied_log different{batches};
  CHECK(different.verified(offset{0}, end).comparable_from(*different.log) == expected);
  CHECK(different.verified(expected, end).digest() != original.verified(expected, end).digest());
}

TEST_CASE("log verification: keys are not comparable in a range that compaction has passed", "[actors]") {
  auto batches = batches_as_written();
  batches[3] = gap_at(3);
  batches[4] = gap_at(4);
  const copied_log copy{batches};
  CHECK(copy.verified(offset{0}, offset{4}, true).comparable_from(*copy.log) == offset{5});
  CHECK(copy.verified(offset{0}, offset{6}, true).comparable_from(*copy.log) == offset{0});
}
