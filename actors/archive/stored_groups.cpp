#include "actors/archive/stored_groups.hpp"

#include "protocol/archive/bucket_listing.hpp"

#include <utility>

namespace pessoa::actors {

void stored_groups_reader::read(const std::vector<protocol::saved_offset>& current, uint64_t size,
                                handler done) {
  done_ = std::move(done);
  if (!context_->routes->bucket.former.is_nil())
    for (const auto& one : current)
      sought_.try_emplace(one.group);
  read_object(protocol::groups_key(archive_, partition_), size,
              [this](const result<bytes>& data) { on_own(data); });
}

// `size` is a guess.
void stored_groups_reader::read_object(const std::string& key, uint64_t size,
                                       std::function<void(const result<bytes>&)> done) {
  constexpr uint64_t spare_bytes = 4096;
  const uint64_t asked = 2 * size + spare_bytes;
  auto on_data = [this, key, asked, done = std::move(done)](const result<bytes>& data) {
    if (data && data->size() >= asked) return read_object(key, asked, done);
    if (!data && data.error().code != ec::not_found) return finish(data.error());
    done(data);
  };
  context_->store().read(key, 0, asked, callbacks_.of<bytes>(std::move(on_data)));
}

void stored_groups_reader::on_own(const result<bytes>& data) {
  if (data) {
    auto own = protocol::decode_saved_groups(*data);
    found_.is_damaged = !own;
    if (own) found_.own = std::move(*own);
  }
  if (found_.own)
    for (const auto& one : found_.own->offsets)
      sought_.erase(one.group);
  if (sought_.empty()) return finish({});
  auto on_listed = [this](const result<std::vector<listed_object>>& listing) {
    if (!listing) return finish(listing.error());
    for (const auto& object : *listing)
      if (const auto partition = protocol::partition_of_groups(archive_, object.key);
          partition && *partition != partition_)
        others_.push_back(object);
    read_next_other();
  };
  protocol::list_all(context_->store(), protocol::groups_folder(archive_),
                     callbacks_.of<std::vector<listed_object>>(std::move(on_listed)));
}

void stored_groups_reader::read_next_other() {
  if (others_.empty()) return finish({});
  const auto next = std::move(others_.back());
  others_.pop_back();
  read_object(next.key, next.size, [this](const result<bytes>& data) {
    if (data) {
      if (const auto other = protocol::decode_saved_groups(*data)) take_moved(*other);
    }
    read_next_other();
  });
}

void stored_groups_reader::take_moved(const protocol::saved_groups& other) {
  std::map<std::string, std::vector<protocol::saved_offset>> by_group;
  for (const auto& one : other.offsets)
    if (sought_.contains(one.group)) by_group[one.group].push_back(one);
  for (auto& [group, offsets] : by_group)
    if (auto& known = sought_[group]; known.offsets.empty() || known.written < other.written)
      known = {other.written, std::move(offsets)};
}

void stored_groups_reader::finish(const result<void>& outcome) {
  auto found = std::exchange(found_, stored_groups{});
  for (const auto& [group, known] : sought_)
    found.moved.insert(found.moved.end(), known.offsets.begin(), known.offsets.end());
  sought_.clear();
  others_.clear();
  const auto done = std::exchange(done_, nullptr);
  if (!outcome) return done(outcome.error());
  done(std::move(found));
}

} // namespace pessoa::actors
