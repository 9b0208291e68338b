#include "protocol/archive/chain_rules.hpp"
#include "schema/batch/batch_filter.hpp"
#include "tests/support/archive_batches.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

// Ten records to a number, written in epoch 1.
object_header numbered_object(object_number number, int64_t start = 0) {
  object_header out;
  out.number = number;
  out.writer_epoch = leader_epoch{1};
  out.base = offset{10 * number};
  out.end = out.base + 10;
  out.last = {leader_epoch{1}, 42U};
  out.start = offset{start};
  out.first = start / 10;
  out.max_append = timestamp{1000 * number};
  return out;
}

log_bounds bounds_in_epoch_2(int64_t start, int64_t local, int64_t published) {
  return {leader_epoch{2}, offset{start}, offset{local}, offset{published}};
}

constexpr upload_terms with_permit{true}, without_permit{false};

} // namespace

TEST_CASE("chain: which objects fit a log", "[bucket]") {
  const std::vector<epoch_begin> lineage{{leader_epoch{1}, offset{0}}, {leader_epoch{2}, offset{55}}};
  const auto fit = [&](const object_header& object, int64_t start, int64_t local) {
    return check_fit(object, bounds_in_epoch_2(start, local, 0), offset{70}, lineage);
  };
  CHECK(fit(numbered_object(4), 0, 0) == object_fit::if_same_batch);
  CHECK(fit(numbered_object(4), 0, 50) == object_fit::yes);
  CHECK(fit(numbered_object(3), 0, 50) == object_fit::no);
  CHECK(fit(numbered_object(3), 45, 50) == object_fit::no);
  CHECK(fit(numbered_object(3), 50, 50) == object_fit::yes);
  CHECK(fit(numbered_object(5), 0, 0) == object_fit::no); // offset 59 is of another epoch
  CHECK(fit(numbered_object(7), 0, 0) == object_fit::no);
  auto later = numbered_object(1);
  later.writer_epoch = leader_epoch{3};
  CHECK(fit(later, 30, 30) == object_fit::no);
}

TEST_CASE("chain: the last record is compared, also in a batch that has lost its front", "[bucket]") {
  const auto batch = test::timed_batch(47, {1, 2, 3}, 1);
  auto object = numbered_object(4);
  object.last = mark_of(batch);
  CHECK(has_same_batch(object, batch));
  CHECK(has_same_batch(object, without_front(batch, offset{49}).value()));
  CHECK(has_same_batch(object, make_gap(offset{40}, offset{60}, leader_epoch{1})));
  CHECK_FALSE(has_same_batch(object, test::timed_batch(49, {4}, 1)));
  CHECK_FALSE(has_same_batch(object, test::timed_batch(49, {3}, 1, 11)));
  CHECK_FALSE(has_same_batch(object, test::timed_batch(49, {3, 3}, 1)));
}

TEST_CASE("chain: a higher start needs the permit and all in-sync replicas", "[bucket]") {
  const auto head = numbered_object(4);
  const chain_tip tip{&head, &head};
  CHECK_FALSE(has_news(next_object(tip, bounds_in_epoch_2(25, 25, 25), without_permit).value(), tip));
  CHECK_FALSE(has_news(next_object(tip, bounds_in_epoch_2(25, 25, 0), with_permit).value(), tip));
  const auto next = next_object(tip, bounds_in_epoch_2(25, 25, 25), with_permit).value();
  CHECK(has_news(next, tip));
  CHECK(next.number == 5);
  CHECK(next.start == offset{25});
  CHECK(next.end == offset{50});
  CHECK(next.last == head.last);
  CHECK(first_candidates(next, tip).size() == 5);
}

TEST_CASE("chain: a log start at the head's end is published with the next object, or nothing is",
          "[bucket]") {
  const auto head = numbered_object(4);
  const chain_tip tip{&head, &head};
  CHECK_FALSE(next_object(tip, bounds_in_epoch_2(50, 50, 50), without_permit));
  CHECK_FALSE(next_object(tip, bounds_in_epoch_2(60, 60, 55), with_permit));
  const auto next = next_object(tip, bounds_in_epoch_2(60, 60, 60), with_permit).value();
  CHECK(next.first == next.number);
  CHECK(next.end == offset{60});
  CHECK(next.last.epoch == no_epoch);
  CHECK(is_dead(4, next));
  CHECK_FALSE(is_dead(5, next));
}

TEST_CASE("chain: a fork abandons the objects behind the head, and caps their start", "[bucket]") {
  auto newest = numbered_object(9, 65);
  newest.first = 3;
  newest.abandoned = {{1, 1, timestamp{1}}, {7, 7, timestamp{20'000}}};
  const auto head = numbered_object(4);
  const chain_tip tip{&newest, &head};
  CHECK(inherited_start(tip, bounds_in_epoch_2(0, 0, 0)) == offset{50});
  const auto next = next_object(tip, bounds_in_epoch_2(50, 50, 0), with_permit).value();
  CHECK(next.number == 10);
  CHECK(next.base == offset{50});
  CHECK(next.abandoned == std::vector<abandoned_range>{{1, 1, timestamp{1}}, {5, 9, timestamp{20'000}}});
  CHECK(is_dead(4, next));
  CHECK_FALSE(is_dead(6, next));

  const chain_tip later{&next, &next};
  const auto log = bounds_in_epoch_2(50, 50, 50);
  CHECK(next_object(later, log, {true, timestamp{25'000}, 10'000})->abandoned.size() == 1);
  CHECK(next_object(later, log, {false, timestamp{25'000}, 10'000})->abandoned.size() == 2);
}

TEST_CASE("chain: evicted records without a head stop the uploads", "[bucket]") {
  const auto newest = numbered_object(2, 10);
  CHECK(is_stuck({nullptr, nullptr}, bounds_in_epoch_2(0, 40, 0)));
  CHECK(is_stuck({&newest, nullptr}, bounds_in_epoch_2(0, 40, 0)));
  CHECK_FALSE(is_stuck({&newest, nullptr}, bounds_in_epoch_2(0, 10, 0)));
  CHECK_FALSE(is_stuck({nullptr, nullptr}, bounds_in_epoch_2(40, 40, 0)));
  CHECK(candidate_before(newest, bounds_in_epoch_2(0, 40, 0)) == -1);
  CHECK(candidate_before(newest, bounds_in_epoch_2(0, 0, 0)) == 1);
}

TEST_CASE("paths: abandoned numbers are left out", "[bucket]") {
  const object_path path{2, 10, {{0, 2, {}}, {5, 7, {}}}};
  std::vector<object_number> numbers;
  for (int64_t index = 0; index < path.size(); ++index)
    numbers.push_back(path.at(index));
  CHECK(numbers == std::vector<object_number>{3, 4, 8, 9, 10});
  CHECK(path.after(4) == 8);
  CHECK_FALSE(path.after(10));
  CHECK(path.contains(3));
  CHECK_FALSE(path.contains(6));
}

TEST_CASE("paths: an unreadable object spoils only the searches that end beside it", "[bucket]") {
  for (object_number unreadable = 0; unreadable < 20; ++unreadable) {
    for (object_number bound = 0; bound <= 20; ++bound) {
      path_search search{object_path{0, 19, {}}};
      object_number reached = 20;
      while (const auto number = search.next()) {
        if (*number != unreadable && *number >= bound) reached = *number;
        *number == unreadable ? search.could_not_read() : search.saw(*number >= bound);
      }
      INFO(unreadable << " is unreadable, the bound is " << bound);
      CHECK(reached == (bound == unreadable ? bound + 1 : bound));
      CHECK(search.is_exact() == (bound != unreadable && bound != unreadable + 1));
    }
  }
}

TEST_CASE("chain: retention keeps at least its bytes", "[bucket]") {
  const path_point point{offset{10}, 100, no_timestamp, timestamp{1000}};
  CHECK(has_expired(point, {-1, 50}, 150, timestamp{0}));
  CHECK_FALSE(has_expired(point, {-1, 51}, 150, timestamp{0}));
  CHECK(has_expired(point, {10, -1}, 150, timestamp{1011}));
  CHECK_FALSE(has_expired(point, {10, INT64_MAX}, 150, timestamp{1010}));
  CHECK_FALSE(has_expired(point, {-2, -2}, 150, timestamp{99'999}));
}
