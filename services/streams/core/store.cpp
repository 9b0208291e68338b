#include "services/streams/core/store.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/varint.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/failure.hpp"
#include "services/streams/core/number_bytes.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr size_t entry_overhead = 256; // its node, index entry and box, with the allocator's share
constexpr size_t load_entries_max = 256, load_bytes_max = 1 << 20;

uint32_t memory_of(size_t key_bytes, size_t value_bytes) {
  return static_cast<uint32_t>(entry_overhead + key_bytes + 2 * value_bytes);
}

} // namespace

store::store(std::string name, committed_state& committed, const origin& present, size_t& uncommitted_bytes)
    : name_(std::move(name)), committed_(committed), present_(present), uncommitted_bytes_(uncommitted_bytes),
      complete_(committed.empty()) {}

void store::cache_latest() {
  caches_latest_ = true;
  complete_after_ = INT64_MIN;
  if (complete_) return;
  committed_.scan({}, [this](std::string_view, std::string_view value) {
    const auto bytes = as_bytes(value);
    int64_t time = 0;
    if (read_varlong(bytes.data(), bytes.data() + bytes.size(), time) == nullptr) time = INT64_MAX;
    complete_after_ = std::max(complete_after_, time);
    return true;
  });
}

// -- reading ---

store::entries::iterator store::load(std::string_view key, std::string_view bytes) {
  entry loaded;
  loaded.committed = true;
  loaded.digest = committed_.digest(key, bytes);
  loaded.memory = memory_of(key.size(), bytes.size());
  try {
    loaded.time = take_number(bytes);
    loaded.extra = take_number(bytes);
    if (!bytes.empty()) loaded.value = types_.at(key.at(0)).decode(bytes.substr(1));
  } catch (const std::exception& e) {
    throw task_failure{with_remedy(
        ec::invalid_config,
        "the stored state of " + pessoa::quoted(name_) + " cannot be decoded: " + e.what(),
        "keep the state's type as it was, or give the operator a new name and forget the old one")};
  }
  clean_bytes_ += loaded.memory;
  return entries_.emplace(key, std::move(loaded)).first;
}

// The entry or its deletion, in memory; end() if there is neither.
store::entries::iterator store::locate(std::string_view key) {
  if (const auto known = index_.find(key); known != index_.end()) return known->second;
  auto at = entries_.find(key);
  if (at == entries_.end() && !complete_) {
    const auto& range = loaded_[key.front()];
    if (key >= range.from && key < range.until) return at;
    if (const auto bytes = committed_.get(key)) at = load(key, *bytes);
  }
  if (at != entries_.end()) {
    at->second.indexed = true;
    index_.emplace(at->first, at);
  }
  return at;
}

store::slot store::find(std::string_view key) {
  const auto at = locate(key);
  if (at == entries_.end() || !at->second.live) return {};
  at->second.used_at = ++uses_;
  return slot{at};
}

void store::load_range(std::string_view from, std::string_view until, key_range& loaded) {
  key_range range{std::string{from}, std::string{until}};
  size_t count = 0, bytes = 0;
  committed_.scan(from, [&](std::string_view key, std::string_view value) {
    if (key >= until) return false;
    if (count == load_entries_max || bytes >= load_bytes_max) {
      range.until = key;
      return false;
    }
    ++count;
    bytes += value.size();
    if (!entries_.contains(key)) load(key, value);
    return true;
  });
  loaded = std::move(range);
}

store::slot store::first_in(std::string_view from, std::string_view until, int64_t time_min) {
  std::string resume;
  while (from < until) {
    auto known_until = until;
    if (!complete_ && time_min <= complete_after_) {
      auto& range = loaded_[from.front()];
      if (from < range.from || from >= range.until) load_range(from, until, range);
      known_until = std::min<std::string_view>(until, range.until);
    }
    for (auto at = entries_.lower_bound(from); at != entries_.end() && key_order{}(at->first, known_until);
         ++at)
      if (at->second.live) return slot{at};
    if (known_until == until) break;
    from = resume = known_until;
  }
  return {};
}

// -- changing ---

store::slot store::put(std::string_view key) {
  const auto at = find(key);
  if (!at) return insert(key);
  changed(at);
  return at;
}

store::slot store::insert(std::string_view key) {
  const auto [at, is_new] = entries_.try_emplace(std::string{key});
  if (is_new) clean_bytes_ += at->second.memory = memory_of(key.size(), 0);
  at->second.live = true;
  changed(slot{at});
  return slot{at};
}

void store::changed(slot at) {
  at->changed_by = present_;
  at->used_at = ++uses_;
  if (at->dirty_index != entry::clean) return;
  at->dirty_index = static_cast<uint32_t>(dirty_.size());
  dirty_.push_back(at.at_);
  clean_bytes_ -= at->memory;
  uncommitted_bytes_ += at->memory;
}

void store::erase(slot at) {
  changed(at);
  if (at->committed) {
    at->live = false;
    at->value.reset();
    at->time = at->extra = 0;
    return;
  }
  // The changelog never hears of it.
  dirty_.back()->second.dirty_index = at->dirty_index;
  dirty_[at->dirty_index] = dirty_.back();
  dirty_.pop_back();
  uncommitted_bytes_ -= at->memory;
  drop(at.at_);
}

size_t store::erase_range(std::string& from, std::string_view until, size_t count) {
  std::string end{until};
  size_t erased = 0, visited = 0;
  auto at = entries_.lower_bound(from);
  if (!complete_)
    committed_.scan(from, [&](std::string_view key, std::string_view value) {
      if (key >= until) return false;
      if (visited++ == count) {
        end = key;
        return false;
      }
      const auto known = entries_.size();
      at = entries_.try_emplace(at, std::string{key});
      if (entries_.size() > known) {
        at->second.committed = true;
        at->second.digest = committed_.digest(key, value);
        clean_bytes_ += at->second.memory = memory_of(key.size(), 0);
        erase(slot{at});
        ++erased;
      }
      ++at;
      return true;
    });
  visited = 0;
  for (at = entries_.lower_bound(from); at != entries_.end() && at->first < end;) {
    const auto next = at++;
    if (!next->second.live) continue;
    if (visited++ == count) {
      end = next->first;
      break;
    }
    erase(slot{next});
    ++erased;
  }
  from = std::move(end);
  return erased;
}

void store::drop(entries::iterator at) {
  if (at->second.indexed) index_.erase(at->first);
  entries_.erase(at);
}

// -- committing ---

void store::encode(const entries::value_type& item, std::string& out) const {
  out.clear();
  append_number(out, item.second.time);
  append_number(out, item.second.extra);
  if (!item.second.value) return;
  out += '=';
  types_.at(item.first.front()).encode(item.second.value.get(), out);
}

void store::flush(outbox& out, outbox::address changelog,
                  const std::function<std::string(origin)>& describe) {
  std::string bytes;
  for (const auto at : std::exchange(dirty_, {})) {
    auto& changed = at->second;
    changelog.cause = changed.changed_by;
    changelog.replaces = changed.committed ? std::optional{changed.digest} : std::nullopt;
    if (!changed.live) {
      out.add(changelog, at->first, std::nullopt);
      drop(at);
      continue;
    }
    auto subject = [&] {
      return describe(changed.changed_by) + ": the state of its key in " + pessoa::quoted(name_);
    };
    try {
      encode(*at, bytes);
    } catch (const std::exception& e) {
      throw task_failure{with_remedy(ec::invalid_argument, subject() + " cannot be encoded: " + e.what(),
                                     "keep only UTF-8 in JSON state, or give its type a codec of your own")};
    }
    if (bytes.size() > state_bytes_max)
      throw task_failure{
          with_remedy(ec::message_too_large,
                      joined(subject(), " has ", bytes.size(), " bytes, at most ", state_bytes_max),
                      "keep less for each key, or spread it over more keys or smaller windows")};
    out.add(changelog, at->first, bytes);
    changed.committed = true;
    changed.digest = committed_.digest(at->first, bytes);
    changed.dirty_index = entry::clean;
    clean_bytes_ += changed.memory = memory_of(at->first.size(), bytes.size());
  }
}

// The unchanged entries with higher ranks than this fit into `cache_bytes`.
int64_t store::highest_rank_beyond(size_t cache_bytes) const {
  std::vector<std::pair<int64_t, uint32_t>> sizes;
  for (const auto& [key, each] : entries_)
    if (each.dirty_index == entry::clean) sizes.emplace_back(rank_of(each), each.memory);
  std::ranges::sort(sizes, std::greater{});
  size_t bytes = 0;
  for (const auto& [rank, memory] : sizes)
    if (bytes += memory; bytes > cache_bytes) return rank;
  return INT64_MIN;
}

void store::trim(size_t cache_bytes) {
  if (clean_bytes_ <= cache_bytes) return;
  const auto dropped_until = highest_rank_beyond(cache_bytes / 2);
  for (auto at = entries_.begin(); at != entries_.end();) {
    const auto candidate = at++;
    if (candidate->second.dirty_index != entry::clean || rank_of(candidate->second) > dropped_until) continue;
    clean_bytes_ -= candidate->second.memory;
    drop(candidate);
  }
  complete_after_ = caches_latest_ ? std::max(complete_after_, dropped_until) : INT64_MAX;
  complete_ = false;
  loaded_.clear();
}

} // namespace pessoa::streams
