#include "protocol/partition/unacknowledged_batches.hpp"

#include <catch2/catch.hpp>
#include <tuple>

using namespace pessoa;

namespace {

batch_header two_records(int32_t sequence, int64_t producer = 7, int16_t epoch = 0) {
  batch_header header;
  header.producer = producer_id{producer};
  header.pepoch = producer_epoch{epoch};
  header.base_sequence = sequence;
  header.last_offset_delta = 1;
  return header;
}

struct connection_fixture {
  protocol::unacknowledged_batches::ticket send(int32_t sequence) {
    return batches.sent("t", 0, two_records(sequence));
  }
  ec refuse(const protocol::unacknowledged_batches::ticket& batch, ec why) {
    return batches.refused(batch, {why, "refused"}).code;
  }

  protocol::unacknowledged_batches batches;
};

} // namespace

TEST_CASE_METHOD(connection_fixture, "unacknowledged batches: a gap behind a refusal is retriable",
                 "[protocol][producer]") {
  const auto first = send(0);
  const bool answered_first = GENERATE(false, true);
  const auto why = GENERATE(ec::not_leader, ec::storage_failed);
  if (answered_first) CHECK(refuse(first, why) == why);
  const auto second = send(2);
  CHECK(second.follows_unacknowledged);
  CHECK(refuse(second, ec::out_of_order_sequence) == ec::overloaded);
  // A client that has given up the first batch gets a final answer.
  CHECK(refuse(send(2), ec::out_of_order_sequence) == ec::out_of_order_sequence);
  CHECK_FALSE(send(4).follows_unacknowledged);
}

TEST_CASE_METHOD(connection_fixture, "unacknowledged batches: only the last batch's answer ends an entry",
                 "[protocol][producer]") {
  const auto first = send(0);
  std::ignore = send(2);
  batches.stored(first);
  const auto third = send(4);
  CHECK(third.follows_unacknowledged);
  SECTION("stored") {
    batches.stored(third);
    CHECK_FALSE(send(6).follows_unacknowledged);
  }
  SECTION("too large, while the second may have to be resent") {
    refuse(third, ec::message_too_large);
    CHECK(send(6).follows_unacknowledged);
  }
}

TEST_CASE_METHOD(connection_fixture, "unacknowledged batches: other streams and real gaps do not follow",
                 "[protocol][producer]") {
  std::ignore = send(0);
  CHECK_FALSE(batches.sent("u", 0, two_records(2)).follows_unacknowledged);
  CHECK_FALSE(batches.sent("t", 1, two_records(2)).follows_unacknowledged);
  CHECK_FALSE(batches.sent("t", 0, two_records(2, 8)).follows_unacknowledged);
  CHECK_FALSE(send(3).follows_unacknowledged);
  CHECK_FALSE(batches.sent("t", 0, two_records(5, 7, 1)).follows_unacknowledged);
  CHECK(batches.sent("t", 0, two_records(-1, -1)).number == 0);
}

TEST_CASE_METHOD(connection_fixture, "unacknowledged batches: only refused ones are forgotten at the limit",
                 "[protocol][producer]") {
  std::ignore = send(0);
  for (int32_t partition = 0; partition < static_cast<int32_t>(protocol::unacknowledged_batches::entries_max);
       ++partition)
    refuse(batches.sent("u", partition, two_records(0)), ec::not_leader);
  CHECK(send(2).follows_unacknowledged);
  CHECK_FALSE(batches.sent("u", 0, two_records(2)).follows_unacknowledged);
}
