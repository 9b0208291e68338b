#include "protocol/archive/bucket_listing.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <set>

namespace pessoa::protocol {

namespace {

// Passes each page to `take`, which returns the key behind which the listing goes on.
struct paged_listing {
  object_store* store = nullptr;
  std::string prefix;
  std::function<std::string(std::vector<listed_object>& page)> take;
  object_store::answer<void> done;
  std::set<std::string> starts = {};
};

void list_pages(const std::shared_ptr<paged_listing>& job, std::string after) {
  if (!job->starts.insert(after).second)
    return job->done(
        error{ec::invalid_config, "the listing of " + job->store->name()
                                      + " goes round in a circle; use a server with ordered listings"});
  job->store->list(job->prefix, std::move(after), object_store::listed_max,
                   [job](result<object_listing> page) {
                     if (!page) return job->done(page.error());
                     if (page->objects.empty()) return job->done({});
                     auto next = job->take(page->objects);
                     if (!page->more) return job->done({});
                     list_pages(job, std::move(next));
                   });
}

// The answer is sorted by `key_of`, and has each key once.
template <class T, class Take, class Key>
void collect_pages(object_store& store, std::string prefix, object_store::answer<std::vector<T>> done,
                   Take take, Key key_of) {
  auto found = std::make_shared<std::vector<T>>();
  auto job = std::make_shared<paged_listing>();
  *job = {&store, std::move(prefix),
          [found, take](std::vector<listed_object>& page) { return take(page, *found); },
          [found, key_of, done = std::move(done)](const result<void>& listed) {
            if (!listed) return done(listed.error());
            std::ranges::sort(*found, {}, key_of);
            const auto same_key = [&](const T& a, const T& b) {
              return std::invoke(key_of, a) == std::invoke(key_of, b);
            };
            found->erase(std::unique(found->begin(), found->end(), same_key), found->end());
            done(std::move(*found));
          }};
  list_pages(job, "");
}

// Empty for a key that lies in no folder.
std::string_view folder_below(size_t prefix_size, std::string_view key) {
  const auto slash = key.find('/', prefix_size);
  return slash == std::string_view::npos ? std::string_view{} : key.substr(prefix_size, slash - prefix_size);
}

struct key_removal {
  object_store* store = nullptr;
  std::vector<std::string> keys;
  object_store::answer<void> done;
  std::mutex mutex;
  size_t next = 0, lanes = 0;
  result<void> outcome;
};

void remove_next_key(const std::shared_ptr<key_removal>& job, const result<void>& before) {
  std::unique_lock lock{job->mutex};
  if (job->outcome) job->outcome = before;
  if (!job->outcome || job->next == job->keys.size()) {
    if (--job->lanes > 0) return;
    lock.unlock();
    return job->done(job->outcome);
  }
  auto key = std::move(job->keys[job->next++]);
  lock.unlock();
  job->store->remove(std::move(key), [job](const result<void>& removed) { remove_next_key(job, removed); });
}

void remove_pages(object_store& store, const std::string& prefix, std::string after, uint64_t removed,
                  object_store::answer<uint64_t> done) {
  auto on_page = [&store, prefix, removed, done = std::move(done)](result<object_listing> page) {
    if (!page) return done(page.error());
    if (page->objects.empty()) return done(removed);
    std::vector<std::string> keys;
    keys.reserve(page->objects.size());
    for (auto& object : page->objects)
      keys.push_back(std::move(object.key));
    auto go_on = [&store, prefix, done, last = keys.back(), total = removed + keys.size(),
                  more = page->more](const result<void>& outcome) {
      if (!outcome) return done(outcome.error());
      if (!more) return done(total);
      remove_pages(store, prefix, last, total, done);
    };
    remove_keys(store, std::move(keys), std::move(go_on));
  };
  store.list(prefix, std::move(after), object_store::listed_max, std::move(on_page));
}

} // namespace

void list_all(object_store& store, std::string prefix,
              object_store::answer<std::vector<listed_object>> done) {
  collect_pages<listed_object>(
      store, std::move(prefix), std::move(done),
      [](std::vector<listed_object>& page, std::vector<listed_object>& found) {
        std::ranges::move(page, std::back_inserter(found));
        return found.back().key;
      },
      &listed_object::key);
}

void list_folders(object_store& store, std::string prefix,
                  object_store::answer<std::vector<folder_id>> done) {
  auto take = [prefix](const std::vector<listed_object>& page, std::vector<folder_id>& found) {
    std::string_view folder;
    for (const auto& object : page) {
      const auto before = std::exchange(folder, folder_below(prefix.size(), object.key));
      if (folder == before) continue;
      if (const auto id = parse_uuid(folder); id && uuid_text(*id) == folder) found.push_back(*id);
    }
    // This skips the rest of the last folder. It lies inside, since servers differ in what follows a folder.
    return folder.empty() ? page.back().key : std::max(page.back().key, prefix + std::string{folder} + "/~");
  };
  collect_pages<folder_id>(store, std::move(prefix), std::move(done), take, std::identity{});
}

void remove_keys(object_store& store, std::vector<std::string> keys, object_store::answer<void> done) {
  constexpr size_t lanes = 4; // of the node's requests; the others stay free for uploads and readers
  auto job = std::make_shared<key_removal>();
  job->store = &store;
  job->keys = std::move(keys);
  job->done = std::move(done);
  job->lanes = lanes;
  for (size_t i = 0; i < lanes; ++i)
    remove_next_key(job, {});
}

void remove_folder(object_store& store, std::string prefix, object_store::answer<uint64_t> done) {
  PESSOA_ASSERT(prefix.ends_with('/'), prefix);
  remove_pages(store, prefix, "", 0, std::move(done));
}

} // namespace pessoa::protocol
