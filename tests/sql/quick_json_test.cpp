// The quick parser, alone and on several threads, finds what the thorough one finds.
#include "services/query/batch_parser.hpp"
#include "services/sql/evaluator/quick_json.hpp"
#include "services/sql/values/value_codec.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <stdexcept>

using namespace pessoa;
using namespace pessoa::sql;

namespace {

const std::vector<member_path> wanted{
    {}, {{"a"}}, {{"b"}}, {{"a"}, {"b"}}, {{"b"}, {{}, 1}}, {{"é"}, {{}, path_step::any_index}, {"a"}}};

// It has never met one of its members, so it never asks the quick parser.
json_paths thorough_paths() {
  json_paths out;
  for (size_t slot = 0; slot < wanted.size(); ++slot)
    out.add(wanted[slot], slot);
  out.add({{"never met"}}, std::nullopt);
  return out;
}

json_paths settled_paths() {
  json_paths out;
  for (size_t slot = 0; slot < wanted.size(); ++slot)
    out.add(wanted[slot], slot);
  values row(wanted.size());
  std::vector<bool> found(wanted.size());
  out.extract(R"({"a":{"b":1},"b":[1,2],"é":[{"a":1}]})", "it", row, found);
  REQUIRE(out.settled() != nullptr);
  return out;
}

std::string encoded(const values& row) {
  std::string out;
  append_values(out, row);
  return out;
}

std::string outcome_of(json_paths& paths, std::string_view text) try {
  values row(wanted.size());
  std::vector<bool> found(wanted.size());
  paths.extract(text, "it", row, found);
  return encoded(row);
} catch (const data_error& why) {
  return why.what();
}

class random_json {
public:
  explicit random_json(uint32_t seed) : random_(seed) {}

  std::string object(int depth = 0) {
    std::string out = "{" + space();
    for (auto left = random_() % 5; left > 0; --left)
      out += pick({R"("a")", R"("b")", R"("é")", R"("\u0061")", R"("ab")", R"("")"}) + space() + ":"
             + any(depth + 1) + (left > 1 ? "," + space() : "");
    return out + "}";
  }

  std::string damaged(std::string text) {
    constexpr std::string_view bytes{"{}[]\",:\\0-.etn \n\x01\xff\0", 19};
    const auto at = random_() % text.size(), removed = random_() % 3;
    return text.replace(at, removed, random_() % 2, bytes[random_() % bytes.size()]);
  }

private:
  std::string any(int depth) {
    const auto kind = depth < 4 ? random_() % 5 : 4;
    if (kind == 0) return space() + object(depth) + space();
    if (kind > 1)
      return space()
             + pick({"null", "true", "false", "0", "-1.50", "1e5", "2E-3", "123456789012345678901234567890",
                     R"("")", R"("x y")", R"("{[,:")", R"("ação")", R"("\"\n\\")", R"("\ud83d\ude00")"})
             + space();
    std::string out = "[" + space();
    for (auto left = random_() % 4; left > 0; --left)
      out += any(depth + 1) + (left > 1 ? "," : "");
    return out + "]" + space();
  }
  std::string space() { return pick({"", "", "", "", "", "", " ", "\r\n\t"}); }
  std::string pick(std::initializer_list<const char*> among) {
    return std::data(among)[random_() % among.size()];
  }

  std::mt19937 random_;
};

} // namespace

TEST_CASE("json: the quick parser takes every ordinary object, and accepts nothing that is damaged") {
  auto thorough = thorough_paths(), settled = settled_paths();
  quick_json parser;
  random_json random{1};
  for (int round = 0; round < 20'000; ++round) {
    auto text = random.object();
    found_members members;
    if (!parser.read(*settled.settled(), text, members)) FAIL(text);
    for (int damages = 0; damages < 3 && !text.empty(); ++damages, text = random.damaged(text))
      if (outcome_of(settled, text) != outcome_of(thorough, text)) FAIL(text);
  }
}

TEST_CASE("json: both parsers judge extreme numbers alike") {
  auto thorough = thorough_paths(), settled = settled_paths();
  for (const auto& number : std::vector<std::string>{"0e400", "1e308", "1e309", "1e-400", "0.001e310",
                                                     "1" + std::string(320, '0') + "e-100"})
    CHECK(outcome_of(settled, R"({"a":)" + number + "}") == outcome_of(thorough, R"({"a":)" + number + "}"));
}

TEST_CASE("json: a batch that several threads parse keeps its order") {
  auto thorough = thorough_paths(), settled = settled_paths();
  random_json random{2};
  std::vector<std::string> texts(10'001);
  std::vector<client::received> records;
  for (auto& each : texts) {
    each = records.size() % 9 == 0 ? random.damaged(random.object()) : random.object();
    records.push_back({"t", 0, std::ssize(records), 0, {}, each, {}});
    if (records.size() % 100 == 0) records.back().value.reset();
  }
  int64_t next = 0, parsed = 0;
  query::parse_batch(records, settled.settled(), 4, [&](const client::received& record, auto members) {
    if (record.offset != next++) FAIL(record.offset);
    if (!members) return;
    values row(wanted.size());
    std::vector<bool> found(wanted.size());
    settled.place(*members, row, found);
    if (encoded(row) != outcome_of(thorough, record.value.value_or(""))) FAIL(record.offset);
    ++parsed;
  });
  CHECK(next == std::ssize(records));
  CHECK(parsed > 8500);
  CHECK_THROWS_AS(
      query::parse_batch(records, settled.settled(), 4,
                         [](const client::received&, auto) { throw std::runtime_error{"enough"}; }),
      std::runtime_error);
}
