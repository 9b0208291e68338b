#include "services/sql/operators/state_table.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/operators/packed_items.hpp"
#include "services/sql/values/value_codec.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace detail {

struct text_hash : std::hash<std::string_view> {
  using is_transparent = void;
};

} // namespace detail

namespace {

using detail::text_hash;

// A hash table may be less than half full, and holds its old slots while it grows.
constexpr size_t slot_bytes = 5 * (sizeof(std::string) + sizeof(packed_items)) / 2;
// A smaller share of the memory is not worth its lookups on disk.
constexpr size_t spilled_share_min = 64;

} // namespace

struct state_table::hash_table
    : boost::unordered_flat_map<std::string, packed_items, text_hash, std::equal_to<>> {};

class state_table::pin {
public:
  explicit pin(state_table& of) : of_(of) { ++of_.scans_; }
  pin(const pin&) = delete;
  pin& operator=(const pin&) = delete;
  ~pin() { --of_.scans_; }

private:
  state_table& of_;
};

// -- the store ---

void state_store::make_room() {
  while (bytes_ > bytes_max_) {
    state_table* largest = nullptr;
    for (const auto& [id, table] : tables_)
      if (table->scans_ == 0 && (largest == nullptr || table->bytes_ > largest->bytes_)) largest = table;
    if (largest == nullptr || largest->bytes_ <= bytes_max_ / spilled_share_min) return;
    largest->spill();
  }
}

std::vector<state_table*> state_store::tables() const {
  return tables_ | std::views::values | std::ranges::to<std::vector>();
}

bool state_store::is_purge_due() const { return dead_bytes_ > std::max(kept_bytes_, 8 * bytes_max_); }

void state_store::purge() {
  if (disk_ == nullptr) return;
  kept_bytes_ = dead_bytes_ = 0;
  on_disk_.clear();
  disk_->rewrite([this](std::string_view key, std::string_view value) {
    auto rest = key;
    if (!tables_.contains(take_integer(rest))) return false;
    take_view(rest);
    note_on_disk(key, rest);
    kept_bytes_ += key.size() + value.size();
    return true;
  });
}

void state_store::note_on_disk(std::string_view key, std::string_view item) {
  on_disk_.add(key);
  if (!item.empty()) on_disk_.add(key.substr(0, key.size() - item.size()));
}

// -- a table ---

state_table::state_table(state_store& store, memory_budget::account& memory)
    : store_(store), memory_(memory), id_(store.next_id_++), groups_(std::make_unique<hash_table>()) {
  store_.tables_.emplace(id_, this);
}

state_table::~state_table() { leave_store(); }

void state_table::leave_store() {
  store_.tables_.erase(id_);
  store_.bytes_ -= bytes_;
  if (store_.disk_ == nullptr) memory_.shrink(bytes_);
  store_.dead_bytes_ += disk_bytes_;
  bytes_ = disk_bytes_ = 0;
}

// Its entries on disk are left for a purge.
void state_table::clear() {
  PESSOA_ASSERT(scans_ == 0, scans_);
  if (groups_ && groups_->empty()) return;
  leave_store();
  groups_ = std::make_unique<hash_table>();
  store_.tables_.emplace(id_ = store_.next_id_++, this);
}

void state_table::resize(size_t from, size_t to) {
  PESSOA_ASSERT(from <= bytes_, from, bytes_);
  bytes_ = bytes_ - from + to;
  store_.bytes_ = store_.bytes_ - from + to;
  if (store_.disk_ == nullptr) return memory_.resize(from, to);
  if (to > from) store_.make_room();
}

void state_table::spill() {
  const auto groups = std::move(groups_);
  store_.bytes_ -= std::exchange(bytes_, 0);
  // In their order they cost the disk no merging.
  std::vector<const hash_table::value_type*> sorted;
  sorted.reserve(groups->size());
  for (const auto& each : *groups)
    sorted.push_back(&each);
  std::ranges::sort(sorted, {}, [](const auto* each) {
    return std::pair{each->first.size(), std::string_view{each->first}};
  });
  for (const auto* each : sorted)
    each->second.scan({}, [&](std::string_view item, std::string_view value) {
      put(each->first, item, value);
      return true;
    });
}

std::string_view state_table::disk_key(std::string_view group, std::string_view item) {
  key_.clear();
  append_integer(key_, id_);
  append_bytes(key_, group);
  return key_.append(item);
}

std::optional<std::string_view> state_table::find(std::string_view group, std::string_view item) {
  using found = std::optional<std::string_view>;
  if (!groups_)
    return store_.on_disk_.may_have(disk_key(group, item)) && store_.disk_->get(key_, value_) ? found{value_}
                                                                                              : std::nullopt;
  const auto at = groups_->find(group);
  return at != groups_->end() ? at->second.find(item) : std::nullopt;
}

void state_table::put(std::string_view group, std::string_view item, std::string_view value) {
  if (!groups_) {
    store_.disk_->put(disk_key(group, item), value);
    store_.note_on_disk(key_, item);
    disk_bytes_ += key_.size() + value.size();
    return;
  }
  auto at = groups_->find(group);
  const bool is_new = at == groups_->end();
  PESSOA_ASSERT(scans_ == 0 || !is_new, scans_);
  if (is_new) at = groups_->try_emplace(std::string{group}).first;
  const auto [before, after] = scans_ > 0 ? at->second.replace(item, value) : at->second.put(item, value);
  resize(before, after + (is_new ? slot_bytes + heap_bytes(at->first) : 0));
}

void state_table::erase(std::string_view group, std::string_view item) {
  PESSOA_ASSERT(scans_ == 0, scans_);
  if (!groups_) {
    if (store_.on_disk_.may_have(disk_key(group, item))) store_.disk_->erase(key_);
    return;
  }
  const auto at = groups_->find(group);
  if (at == groups_->end()) return;
  auto [before, after] = at->second.erase(item);
  if (at->second.empty()) {
    before += slot_bytes + heap_bytes(at->first);
    groups_->erase(at);
  }
  resize(before, after);
}

int64_t state_table::add_weight(std::string_view group, std::string_view item, int64_t weight,
                                std::string_view rest) {
  auto former = find(group, item);
  const auto sum = weight + (former ? take_integer(*former) : 0);
  PESSOA_ASSERT(sum >= 0 && weight != 0, sum, weight);
  weighted_.clear();
  append_integer(weighted_, sum);
  sum == 0 ? erase(group, item) : put(group, item, weighted_.append(rest));
  return sum;
}

void state_table::scan(std::string_view group, std::string_view from, const item_visitor& visit) {
  const pin pinned{*this};
  if (groups_) {
    if (const auto at = groups_->find(group); at != groups_->end()) at->second.scan(from, visit);
    return;
  }
  const std::string first{disk_key(group, from)};
  const auto prefix = std::string_view{first}.substr(0, first.size() - from.size());
  if (!store_.on_disk_.may_have(prefix)) return;
  store_.disk_->scan(first, [&](std::string_view key, std::string_view value) {
    return key.starts_with(prefix) && visit(key.substr(prefix.size()), value);
  });
}

void state_table::for_each(const entry_visitor& visit) {
  const pin pinned{*this};
  if (groups_) {
    for (const auto& each : *groups_)
      each.second.scan({}, [&](std::string_view item, std::string_view value) {
        visit(each.first, item, value);
        return true;
      });
    return;
  }
  std::string prefix;
  append_integer(prefix, id_);
  store_.disk_->scan(prefix, [&](std::string_view key, std::string_view value) {
    if (take_integer(key) != id_) return false;
    const auto group = take_view(key);
    visit(group, key, value);
    return true;
  });
}

// An empty string follows the last entry.
void state_table::save(const state_writer& write) {
  std::string entry;
  for_each([&](std::string_view group, std::string_view item, std::string_view value) {
    entry.clear();
    append_bytes(entry, group);
    append_bytes(entry, item);
    write(entry.append(value));
  });
  write({});
}

void state_table::load(const state_reader& read) {
  for (auto entry = read(); !entry.empty(); entry = read()) {
    const auto group = take_view(entry), item = take_view(entry);
    put(group, item, entry);
  }
}

} // namespace pessoa::sql
