#include "testkit/seed_series.hpp"

#include "node/settings/settings_values.hpp"
#include "pessoa/testkit/world.hpp"
#include "schema/base/joined.hpp"

#include <cstdlib>

namespace pessoa::testkit {

namespace {

constexpr uint64_t seeds_max = 1'000'000;

std::optional<uint64_t> number_in_environment(const char* name, uint64_t min, uint64_t max) {
  const char* text = std::getenv(name);
  if (text == nullptr || *text == '\0') return std::nullopt;
  if (const auto number = pessoa::node::parse_count(text, min, max)) return *number;
  throw failure{joined(name, " is a number from ", min, " to ", max, ", not ", pessoa::quoted(text))};
}

const char* difference_of(deed::kind what) {
  switch (what) {
  case deed::kind::sends:
    return "sends other bytes";
  case deed::kind::waits:
    return "makes other calls, or waits for another time";
  case deed::kind::returns:
    return "returns at another moment";
  case deed::kind::strikes:
    return "asks for another fault";
  case deed::kind::looks:
    break;
  }
  return "stops running at another step";
}

} // namespace

std::vector<seed> seeds(uint64_t count) {
  if (const auto only = number_in_environment("PESSOA_SEED", 0, INT64_MAX)) return {seed{*only}};
  count = number_in_environment("PESSOA_SEEDS", 1, seeds_max).value_or(count);
  if (count == 0 || count > seeds_max)
    throw failure{joined("seeds() takes a count from 1 to ", seeds_max, ", not ", count)};
  const auto series = std::make_shared<seed_series>();
  std::vector<seed> all{{1, series, 0}};
  for (uint64_t value = 1; value <= count; ++value)
    all.emplace_back(value, series, all.size());
  return all;
}

repeat_check::repeat_check(const seed& of) : series_(of.series()), repeats_(series_ && of.position() == 1) {
  if (series_ && of.position() == 0) deeds_ = &series_->first_runs.emplace_back();
  if (repeats_ && series_->repeated < series_->first_runs.size())
    deeds_ = &series_->first_runs[series_->repeated++];
}

std::optional<std::string> repeat_check::add(deed done) {
  if (!repeats_) {
    deeds_->push_back(std::move(done));
    return std::nullopt;
  }
  if (compared_ < deeds_->size() && (*deeds_)[compared_++] == done) return std::nullopt;
  deeds_ = nullptr;
  return joined(done.by, " ", difference_of(done.what));
}

} // namespace pessoa::testkit
