#include "persistence/index/index_store.hpp"

#include "persistence/index/index_entries.hpp"
#include "persistence/index/partition_index.hpp"
#include "schema/probes.hpp"

#include <set>

namespace pessoa::persistence {

std::shared_ptr<partition_index> index_store::index_of(const partition_key& partition) {
  const std::lock_guard lock{indexes_mutex_};
  auto& known = indexes_[partition];
  auto out = known.lock();
  if (out == nullptr) known = out = std::make_shared<partition_index>(*this, partition);
  return out;
}

bool index_store::is_in_use(const partition_key& partition) {
  const std::lock_guard lock{indexes_mutex_};
  const auto found = indexes_.find(partition);
  if (found != indexes_.end() && !found->second.expired()) return true;
  indexes_.erase(partition);
  return false;
}

// -- the table ---

result<void> index_store::open_table() {
  if (is_closed_) return error{ec::shutting_down, "the node is stopping"};
  if (table_) return {};
  if (must_discard_) PESSOA_CHECK(table::discard(env_, path_));
  table_options chosen;
  chosen.write_buffer_bytes = options_.memory_bytes / 6;
  chosen.cache_bytes = options_.memory_bytes - 2 * chosen.write_buffer_bytes;
  chosen.file_bytes = 16U << 20U;
  auto opened = table::open(env_, path_, chosen);
  must_discard_ = !opened && opened.error().code != ec::disk_full;
  if (!opened) return opened.error();
  if (opened->rebuild && options_.on_rebuilt) options_.on_rebuilt(*opened->rebuild);
  table_ = std::move(opened->store);
  last_instance_ = static_cast<uint64_t>(table_->applied().value_or(0));
  ++generation_;
  return {};
}

result<void> index_store::check(uint64_t generation) const {
  if (table_ && generation == generation_) return {};
  return error{ec::overloaded, "the node's index is being opened again"};
}

// A full disk says nothing against the entries.
template <class T>
result<T> index_store::drop_if_failed(result<T> outcome) {
  if (outcome || !table_->failed()) return outcome;
  PESSOA_PROBE("index_failed");
  table_.reset();
  must_discard_ = outcome.error().code != ec::disk_full;
  if (must_discard_ && options_.on_rebuilt) options_.on_rebuilt(outcome.error().message);
  return error{ec::overloaded,
               "the node's index has failed, and is opened again: " + outcome.error().message};
}

// The table's position stays at or above every instance that it names.
result<void> index_store::write_table(const table_batch& batch) {
  const auto applied = std::max(table_->applied().value_or(0) + 1, static_cast<int64_t>(last_instance_));
  return drop_if_failed(table_->write(batch, applied, table_sync::later));
}

result<uint64_t> index_store::open() {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(open_table());
  return generation_;
}

result<uint64_t> index_store::new_instance(uint64_t generation) {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(check(generation));
  return ++last_instance_;
}

result<std::optional<std::string>> index_store::get(uint64_t generation, std::string_view key) {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(check(generation));
  return drop_if_failed(table_->get(key));
}

result<void> index_store::scan(uint64_t generation, std::string_view prefix, const table::visitor& visit,
                               std::string_view from) {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(check(generation));
  return drop_if_failed(table_->scan(prefix, visit, from));
}

result<void> index_store::scan_back(uint64_t generation, std::string_view prefix, const table::visitor& visit,
                                    std::string_view below) {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(check(generation));
  return drop_if_failed(table_->scan_back(prefix, visit, below));
}

result<void> index_store::write(uint64_t generation, const table_batch& batch) {
  const std::lock_guard lock{mutex_};
  PESSOA_CHECK(check(generation));
  return write_table(batch);
}

// A source is written together with the first entries of its instance, so entries without one are garbage.
result<bool> index_store::collect_garbage(const std::function<bool(const partition_key&)>& is_wanted) {
  constexpr size_t entries_max = 4096;
  const std::lock_guard lock{mutex_};
  if (!table_ && !env_.exists(path_)) return false;
  PESSOA_CHECK(open_table());
  table_batch removals;
  size_t count = 0;
  const auto remove = [&](std::string_view key, std::string_view value) {
    removals.replace(key, std::nullopt, entry_digest(as_bytes(key), as_bytes(value)));
    ++count;
  };
  std::set<uint64_t> live;
  PESSOA_CHECK(drop_if_failed(table_->scan(sources_prefix, [&](std::string_view key, std::string_view value) {
    const auto source = index_source::decode(value);
    if (source && (is_wanted(partition_in(key)) || is_in_use(partition_in(key))))
      live.insert(source->instance);
    else
      remove(key, value);
    return true;
  })));
  for (std::optional<uint64_t> next = 0; next && count < entries_max;) {
    const auto from = instance_prefix(*std::exchange(next, std::nullopt));
    const auto visit = [&](std::string_view key, std::string_view value) {
      const auto instance = number_in(key.substr(0, from.size()));
      if (live.contains(instance))
        next = instance + 1;
      else
        remove(key, value);
      return !next && count < entries_max;
    };
    PESSOA_CHECK(drop_if_failed(table_->scan(entries_prefix, visit, from)));
  }
  if (count == 0) return false;
  PESSOA_PROBE("index_garbage_removed");
  PESSOA_CHECK(write_table(removals));
  return count >= entries_max;
}

void index_store::close() {
  const std::lock_guard lock{mutex_};
  is_closed_ = true;
  if (table_) static_cast<void>(table_->close()); // the next start checks what is there
  table_.reset();
}

} // namespace pessoa::persistence
