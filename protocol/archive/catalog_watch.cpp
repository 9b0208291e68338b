#include "protocol/archive/catalog_watch.hpp"

#include "protocol/archive/catalog_format.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

std::vector<log_position> sorted_catalogs::others() const {
  auto out = foreign;
  out.insert(out.end(), ahead.begin(), ahead.end());
  return out;
}

std::vector<log_position> catalog_positions(const archive_id& archive,
                                            const std::vector<listed_object>& listing) {
  std::vector<log_position> out;
  for (const auto& object : listing)
    if (const auto position = position_of_catalog(archive, object.key)) out.push_back(*position);
  return out;
}

sorted_catalogs sort_catalogs(const std::vector<log_position>& listed, const term_history& history,
                              metadata_index last) {
  const auto& terms = history.terms();
  auto has_ended = [&](uint64_t nonce) {
    const auto term = std::ranges::find(terms, nonce, &peer::term_start::nonce);
    return term != terms.end() && term + 1 != terms.end();
  };
  sorted_catalogs out;
  for (const auto& position : listed) {
    if (!history.lacks(position, last))
      out.own.push_back(position);
    else if (position.index > last && !has_ended(position.nonce))
      out.ahead.push_back(position);
    else
      out.foreign.push_back(position);
  }
  return out;
}

bool catalog_watch::take(std::vector<log_position> listed, instant now) {
  const bool repeated = std::exchange(was_empty_, listed.empty());
  if (listed.empty() && !repeated) return false;
  if (!catalogs_.ahead.empty()) clean_listings_ = 0; // the listing before was never found clean
  listed_ = std::move(listed);
  listed_at_ = now;
  return true;
}

void catalog_watch::judge(const term_history& history, metadata_index last) {
  if (!listed_at_) return;
  catalogs_ = sort_catalogs(listed_, history, last);
  current_nonce_ = history.position_of(last).nonce;
  if (catalogs_.ahead.empty())
    ahead_since_.reset();
  else if (!ahead_since_)
    ahead_since_ = listed_at_;

  if (catalogs_.empty()) may_upload_ = false;
  // Only then can the original of a copy see it, and answer before the count ends.
  const bool announced = !catalogs_.own.empty() && catalogs_.own.back().index >= registered_;
  if (announced) may_upload_ = true;
  if (!catalogs_.foreign.empty() || catalogs_.empty()) clean_listings_ = 0;
  if (!announced || !catalogs_.foreign.empty() || !catalogs_.ahead.empty()) return;
  if (counted_at_ && *listed_at_ < *counted_at_ + interval_) return;
  counted_at_ = listed_at_;
  clean_listings_ = std::min(clean_listings_ + 1, listings_for_permit);
}

std::vector<log_position> catalog_watch::suspected(instant now) const {
  constexpr duration lag_max = std::chrono::seconds{2};
  auto out = catalogs_.foreign;
  if (ahead_since_ && now >= *ahead_since_ + lag_max)
    std::ranges::copy_if(catalogs_.ahead, std::back_inserter(out),
                         [&](const log_position& position) { return position.nonce != current_nonce_; });
  return out;
}

} // namespace pessoa::protocol
