#include "pessoa/connect.hpp"

#include <catch2/catch.hpp>

TEST_CASE("connect: a destination with records of another restore blocks one's own sink") {
  pessoa::connect::sink_partition partition;
  partition.topic.name = "orders";
  partition.topic.id = "restored";
  partition.topic.partitions.resize(1);
  auto& origin = partition.topic.origins.emplace_back();
  origin.id = "first";
  origin.ends = origin.stable_ends = {10};
  const auto remedy = [](const std::string&, int64_t) { return std::string{}; };

  const auto found = pessoa::connect::find_former_offset(partition, {{"first", 10}}, remedy);
  REQUIRE(found.ok());
  CHECK(*found == 10);
  CHECK_FALSE(pessoa::connect::find_former_offset(partition, {{"first", 11}}, remedy).ok());
  const auto rehearsed =
      pessoa::connect::find_former_offset(partition, {{"first", 10}, {"rehearsed", 12}}, remedy);
  REQUIRE_FALSE(rehearsed.ok());
  CHECK_THAT(rehearsed.error().message, Catch::Contains("rehearsed"));
}
