// The containers of SQL's state, against std::map.
#include "services/sql/operators/key_index.hpp"
#include "services/sql/operators/packed_items.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>

using namespace pessoa::sql;

namespace {

// Many are prefixes of others, and a few are larger than a page.
std::string draw_bytes(std::mt19937& draw) {
  std::string out(draw() % 50 == 0 ? 700 : draw() % 8 == 0 ? 17 : 0, 'p');
  for (auto left = draw() % 6; left > 0; --left)
    out += std::string_view{"\0a\xff", 3}[draw() % 3];
  return out;
}

} // namespace

TEST_CASE("sql state: packed items are an ordered map, and count their memory") {
  std::mt19937 draw{GENERATE(1U, 2U, 3U)};
  packed_items items;
  std::map<std::string, std::string> model;
  size_t bytes = 0;
  const auto count = [&bytes](packed_items::resized by) {
    REQUIRE(by.before <= bytes);
    bytes += by.after - by.before;
  };
  for (int step = 0; step < 5000; ++step) {
    const auto item = draw_bytes(draw);
    const auto known = model.find(item);
    REQUIRE(items.find(item) == (known != model.end() ? std::optional{known->second} : std::nullopt));
    if (step % 100 == 0) {
      auto expected = model.lower_bound(item);
      items.scan(item, [&](std::string_view each, std::string_view value) {
        REQUIRE((expected != model.end() && each == expected->first && value == expected->second));
        count(items.replace(each, expected++->second = draw_bytes(draw)));
        return true;
      });
      REQUIRE(expected == model.end());
    } else if (draw() % 3 == 0) {
      count(items.erase(item));
      model.erase(item);
    } else {
      count(items.put(item, model[item] = draw_bytes(draw)));
    }
  }
  for (const auto& [item, value] : model)
    count(items.erase(item));
  CHECK(items.empty());
  CHECK(bytes == 0);
}

TEST_CASE("sql state: keys of any length keep the slots of their arrival") {
  std::mt19937 draw{GENERATE(1U, 2U)};
  key_index keys;
  std::map<std::string, uint32_t> model;
  for (int step = 0; step < 5000; ++step) {
    const auto key = draw_bytes(draw);
    const auto [known, is_new] = model.try_emplace(key, model.size());
    REQUIRE(keys.insert(key) == std::pair{known->second, is_new});
    REQUIRE(keys.key(known->second) == key);
  }
}
