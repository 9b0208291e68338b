#include "protocol/archive/catalog_duties.hpp"

#include <algorithm>

namespace pessoa::protocol {

std::vector<log_position> superseded_catalogs(const sorted_catalogs& listed, metadata_index written) {
  auto out = listed.own;
  if (!out.empty() && out.back().index >= written) out.pop_back();
  return out;
}

void catalog_duties::follow(catalog current, metadata_index newest_registration) {
  current_ = std::move(current);
  needed_ = std::max(needed_, newest_registration);
  topics_changed_ = !written_ || written_->topics != current_.topics;
}

bool catalog_duties::is_outdated() const {
  return current_.position.index >= needed_ && (topics_changed_ || written_->position.index < needed_);
}

catalog_duties::duty catalog_duties::next(const sorted_catalogs& listed, bool renamed) const {
  if (listed.empty() || current_.position.index < needed_) return duty::none;
  auto is_unanswered = [this](const log_position& other) {
    return other.nonce != current_.position.nonce && !answered_nonces_.contains(other.nonce);
  };
  if (renamed || std::ranges::any_of(listed.others(), is_unanswered)) return duty::commit;
  // Another cluster's claim may have removed it.
  const bool is_there =
      written_ && !listed.own.empty() && listed.own.back().index >= written_->position.index;
  return is_outdated() || !is_there ? duty::write : duty::none;
}

void catalog_duties::committed(const sorted_catalogs& listed, metadata_index index) {
  for (const auto& other : listed.others())
    answered_nonces_.insert(other.nonce);
  needed_ = std::max(needed_, index);
}

void catalog_duties::written(catalog content) {
  topics_changed_ = content.topics != current_.topics;
  written_ = std::move(content);
}

bool catalog_duties::has_written_without(const topic_id& topic) const {
  return written_ && std::ranges::find(written_->topics, topic, &catalog_topic::id) == written_->topics.end();
}

} // namespace pessoa::protocol
