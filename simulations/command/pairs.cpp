#include "simulations/command/pairs.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/json_io.hpp"
#include "simulations/run/features.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>

namespace pessoa::sim {

void pair_table::add(const std::set<std::string>& features) {
  const auto& names = feature_names();
  PESSOA_ASSERT(names.size() <= features_max, names.size());
  for (size_t i = 0; i < names.size(); ++i)
    for (size_t j = i; j < names.size(); ++j)
      if (features.contains(names[i]) && features.contains(names[j])) met_[i][j] = true;
}

feature_pairs pair_table::pairs() const {
  const auto& names = feature_names();
  feature_pairs out;
  for (size_t i = 0; i < names.size(); ++i) {
    if (!met_[i][i]) out.absent.push_back(names[i]);
    for (size_t j = i + 1; j < names.size(); ++j)
      (met_[i][j] ? out.met : out.unmet).emplace_back(names[i], names[j]);
  }
  return out;
}

std::string pairs_report(const feature_pairs& of) {
  auto out =
      fmt::format("{} of {} pairs of features have met\n", of.met.size(), of.met.size() + of.unmet.size());
  if (!of.absent.empty()) out += fmt::format("  never took effect: {}\n", fmt::join(of.absent, ", "));
  std::map<std::string, std::vector<std::string>> missing;
  for (const auto& [one, other] : of.unmet)
    if (std::ranges::count(of.absent, one) + std::ranges::count(of.absent, other) == 0)
      missing[one].push_back(other);
  for (const auto& [one, others] : missing)
    out += fmt::format("  {} has not met {}\n", one, fmt::join(others, ", "));
  return out;
}

std::string pairs_json(const feature_pairs& of) {
  const auto list_of = [](const auto& pairs) {
    auto list = nlohmann::ordered_json::array();
    for (const auto& [one, other] : pairs)
      list.push_back(nlohmann::ordered_json::array({one, other}));
    return list;
  };
  nlohmann::ordered_json out;
  out["met"] = list_of(of.met);
  out["unmet"] = list_of(of.unmet);
  out["absent"] = of.absent;
  return json_io::print(out) + "\n";
}

} // namespace pessoa::sim
