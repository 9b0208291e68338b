#include "testkit/timeline_file.hpp"

#include "schema/base/joined.hpp"
#include "simulations/run/toml_values.hpp"
#include "testkit/fault_schedule.hpp"

namespace pessoa::testkit {

namespace {

result<timed_fault> read_timed_fault(const toml::node& entry) {
  PESSOA_TRY(const auto keys, sim::keys_of_step(entry));
  auto of_nodes = keys; // the simulator knows no programs
  for (auto& [key, value] : of_nodes)
    if ((key == "who" || key == "to") && program_in({value})) value = all_nodes().text;
  PESSOA_TRY(const auto step, sim::parse_step(of_nodes));
  const auto& parsed = step.what;
  const fault what{
      keys.at("do"),  {keys.at("who")},       keys.contains("to") ? target{keys.at("to")} : all_nodes(),
      parsed.one_way, duration{parsed.delay}, parsed.free_bytes};
  return timed_fault{duration{step.at}, what, duration{parsed.span}};
}

} // namespace

std::vector<timed_fault> read_timeline_file(const std::string& path) {
  const auto wrong = [&](const toml::source_region& at, std::string_view why) {
    return failure{
        joined("scenario ", path, at.begin.line > 0 ? joined(", line ", at.begin.line) : "", ": ", why)};
  };
  const auto file = read_toml_file(path);
  if (!file) throw failure{"scenario: " + file.error().message};
  const auto* entries = (*file)["timeline"].as_array();
  if (entries == nullptr) throw wrong({}, "it needs a timeline, a list of tables { at, do, who, for }");
  std::vector<timed_fault> steps;
  for (const auto& entry : *entries) {
    auto step = read_timed_fault(entry);
    if (!step) throw wrong(entry.source(), step.error().message);
    steps.push_back(std::move(*step));
  }
  return steps;
}

} // namespace pessoa::testkit
