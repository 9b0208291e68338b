// Runs cases through the test driver, one JSON line each; stream_operators_test.py describes them. StreamsCases.java is Kafka's side.
#include "pessoa/streams.hpp"

#include <iostream>

using namespace pessoa::streams;
using nlohmann::json;
using text = std::string;
using nullable = std::optional<std::string>;

namespace {

text window_text(const windowed<int64_t>& w) {
  return std::to_string(w.start) + "-" + std::to_string(w.end) + ":" + std::to_string(w.value);
}

topology build(const json& given) {
  topology app{"cases"};
  const text name = given["operator"];
  auto span = [&](const char* key) { return std::chrono::milliseconds{given[key].get<int64_t>()}; };
  const auto left = app.read<nullable, nullable>("left");
  auto right = [&] { return app.read<nullable, nullable>("right"); };
  const auto values =
      left.filter([](const nullable& value) { return value.has_value(); }).map([](const nullable& value) {
        return *value;
      });
  const auto add = [](int64_t& sum, const text& value) { sum += std::stoll(value); };
  const auto pair = [](const text& a, const text& b) { return a + "+" + b; };
  const auto pair_any = [](const text& a, const text* b) { return a + "+" + (b != nullptr ? *b : "null"); };
  const join_window near{span("size"), span("grace")};

  if (name == "filter")
    values.filter([](const text& value) { return std::stoll(value) % 2 == 0; }).write("out");
  if (name == "map")
    left.map([](const nullable& key, const nullable& value) {
          return key.value_or("null") + value.value_or("null");
        })
        .write("out");
  if (name == "flat_map")
    values.flat_map([](const text& value) { return std::vector<text>(std::stoul(value) % 3, value); })
        .write("out");
  if (name == "merge") left.merge(right()).write("out");
  if (name == "key_by")
    values.key_by("by", [](const text& value) { return value.substr(0, 1); })
        .count("n")
        .updates()
        .write("out");
  if (name == "count") left.count("n").updates().write("out");
  if (name == "aggregate") left.aggregate("sum", int64_t{0}, add).updates().write("out");
  if (name.starts_with("tumbling") || name.starts_with("hopping")) {
    const auto advance = span(name.starts_with("hopping") ? "advance" : "size");
    const auto windows =
        left.window(hopping{span("size"), advance, span("grace")}).aggregate("sum", int64_t{0}, add);
    (name.ends_with("final") ? windows.final() : windows.updates()).map(window_text).write("out");
  }
  if (name == "session")
    left.window(session{span("size"), span("grace")})
        .aggregate("sum", int64_t{0}, add, [](int64_t& sum, int64_t more) { sum += more; })
        .final()
        .map(window_text)
        .write("out");
  if (name == "table_join") left.join(right().to_table("table"), pair).write("out");
  if (name == "table_left_join") left.left_join(right().to_table("table"), pair_any).write("out");
  if (name == "stream_join") left.join("join", right(), near, pair).write("out");
  if (name == "stream_left_join") left.left_join("join", right(), near, pair_any).write("out");
  return app;
}

nullable nullable_of(const json& value) { return value.is_null() ? nullable{} : value.get<text>(); }
json json_of(const nullable& value) { return value ? json(*value) : json{}; }

} // namespace

int main() {
  for (text line; std::getline(std::cin, line);) {
    const auto given = json::parse(line);
    test_driver driver{build(given)};
    auto steps = json::array();
    for (const auto& record : given["records"]) {
      driver.send(record[0], nullable_of(record[1]), nullable_of(record[2]), event_time{record[3]});
      auto& step = steps.emplace_back(json::array());
      for (const auto& result : driver.records("out"))
        step.push_back({json_of(result.key), json_of(result.value), *result.timestamp_ms});
    }
    std::cout << steps << '\n';
  }
}
