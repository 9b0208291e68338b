// A bucket in memory whose requests wait until the test runs them. Several stores may share it.
#pragma once

#include "schema/seams/object_store.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>

namespace pessoa::test {

struct stepped_bucket {
  std::map<std::string, bytes> objects;
  size_t page_keys_max = 2;
  bool overwrites = false;    // a creation, too
  bool walks_folders = false; // in listings, "a/b" comes before "a.c"
  std::optional<error> failure;
  size_t requests = 0, changes = 0;
  std::deque<std::function<void()>> waiting;

  // Returns the number of requests.
  size_t run() {
    size_t count = 0;
    for (; !waiting.empty(); ++count) {
      auto next = std::move(waiting.front());
      waiting.pop_front();
      next();
    }
    return count;
  }

  [[nodiscard]] std::vector<std::string> keys(const std::string& prefix = "") const {
    std::vector<std::string> out;
    for (const auto& [key, content] : objects)
      if (key.starts_with(prefix)) out.push_back(key);
    return out;
  }
};

class stepped_store final : public object_store {
public:
  explicit stepped_store(stepped_bucket& bucket, std::string name = "/bucket")
      : bucket_(&bucket), name_(std::move(name)) {}

  [[nodiscard]] std::string name() const override { return name_; }

  void create(std::string key, bytes content, answer<bool> done) override {
    add(std::move(done), [key, content](stepped_bucket& bucket) -> result<bool> {
      if (bucket.objects.contains(key) && !bucket.overwrites) return false;
      ++bucket.changes;
      bucket.objects[key] = content;
      return true;
    });
  }
  void overwrite(std::string key, bytes content, answer<void> done) override {
    add(std::move(done), [key, content](stepped_bucket& bucket) -> result<void> {
      ++bucket.changes;
      bucket.objects[key] = content;
      return {};
    });
  }
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override {
    add(std::move(done), [key, position, size](stepped_bucket& bucket) -> result<bytes> {
      const auto found = bucket.objects.find(key);
      if (found == bucket.objects.end()) return error{ec::not_found, key};
      const auto begin = std::min<size_t>(position, found->second.size());
      return found->second.slice(begin, std::min<size_t>(size, found->second.size() - begin));
    });
  }
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override {
    add(std::move(done), [prefix, after, keys_max](stepped_bucket& bucket) -> result<object_listing> {
      object_listing out;
      const auto place = [&](std::string key) {
        if (bucket.walks_folders) std::ranges::replace(key, '/', '\1');
        return key;
      };
      auto keys = bucket.keys(prefix);
      std::ranges::sort(keys, {}, place);
      for (const auto& key : keys) {
        if (place(key) <= place(after)) continue;
        out.more = out.objects.size() == std::min(keys_max, bucket.page_keys_max);
        if (out.more) break;
        out.objects.push_back({key, bucket.objects.at(key).size()});
      }
      return out;
    });
  }
  void remove(std::string key, answer<void> done) override {
    add(std::move(done), [key](stepped_bucket& bucket) -> result<void> {
      bucket.changes += bucket.objects.erase(key);
      return {};
    });
  }

private:
  template <class T, class Request>
  void add(answer<T> done, Request request) {
    ++bucket_->requests;
    bucket_->waiting.emplace_back([bucket = bucket_, done = std::move(done), request = std::move(request)] {
      done(bucket->failure ? result<T>{*bucket->failure} : request(*bucket));
    });
  }

  stepped_bucket* bucket_;
  std::string name_;
};

} // namespace pessoa::test
