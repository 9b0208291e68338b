// The contract of every object store, as one suite that is run on each: a directory, servers of S3, the simulator's.
#pragma once

#include "schema/seams/object_store.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <future>
#include <set>

namespace pessoa::tests {

// Makes the calls of a store wait for their answers, and calls `make_progress` meanwhile.
class awaited_store {
public:
  awaited_store(object_store& store, std::function<void()> make_progress)
      : store_(store), make_progress_(std::move(make_progress)) {}

  template <class T>
  struct pending {
    std::shared_ptr<std::promise<result<T>>> promise = std::make_shared<std::promise<result<T>>>();
    std::future<result<T>> future = promise->get_future();

    [[nodiscard]] object_store::answer<T> answer() const {
      return [promise = promise](result<T> outcome) {
        promise->set_value(std::move(outcome));
      }; // throws at a second one
    }
  };

  template <class T>
  result<T> await(pending<T>& call) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{2};
    while (call.future.wait_for(std::chrono::seconds{0}) != std::future_status::ready) {
      if (std::chrono::steady_clock::now() > deadline) FAIL("the store gives no answer");
      make_progress_();
    }
    return call.future.get();
  }

  result<bool> create(const std::string& key, std::string_view content) {
    pending<bool> call;
    store_.create(key, bytes::copy(as_bytes(content)), call.answer());
    return await(call);
  }
  result<void> overwrite(const std::string& key, std::string_view content) {
    pending<void> call;
    store_.overwrite(key, bytes::copy(as_bytes(content)), call.answer());
    return await(call);
  }
  result<std::string> read(const std::string& key, uint64_t position = 0, uint64_t size = UINT64_MAX) {
    pending<bytes> call;
    store_.read(key, position, size, call.answer());
    PESSOA_TRY(const auto content, await(call));
    return std::string{as_text(content)};
  }
  result<object_listing> list(const std::string& prefix, const std::string& after = "",
                              size_t keys_max = object_store::listed_max) {
    pending<object_listing> call;
    store_.list(prefix, after, keys_max, call.answer());
    return await(call);
  }
  result<void> remove(const std::string& key) {
    pending<void> call;
    store_.remove(key, call.answer());
    return await(call);
  }

  // Page by page, as KEY=SIZE.
  std::vector<std::string> list_all(const std::string& prefix, std::string after = "",
                                    size_t keys_max = object_store::listed_max) {
    std::vector<std::string> out;
    std::set<std::string> seen{after};
    for (bool more = true; more;) {
      const auto page = list(prefix, after, keys_max).value();
      REQUIRE(page.objects.size() <= keys_max);
      REQUIRE(!(page.more && page.objects.empty()));
      for (const auto& object : page.objects) {
        REQUIRE(seen.insert(object.key).second);
        after = object.key;
        out.push_back(object.key + '=' + std::to_string(object.size));
      }
      more = page.more;
    }
    return out;
  }

private:
  object_store& store_;
  std::function<void()> make_progress_;
};

template <class T>
ec code_of_answer(const result<T>& outcome) {
  return outcome ? ec::none : outcome.error().code;
}

inline void check_object_changes(awaited_store& store) {
  CHECK(code_of_answer(store.read("changes/a")) == ec::not_found);
  CHECK(store.remove("changes/a").ok());
  CHECK(store.create("changes/a", "first").value());
  CHECK_FALSE(store.create("changes/a", "second").value());
  CHECK(store.read("changes/a").value() == "first");
  CHECK(code_of_answer(store.read("changes/b")) == ec::not_found);
  store.overwrite("changes/a", "3rd").value();
  store.overwrite("changes/b", "new").value();
  CHECK(store.read("changes/a").value() == "3rd");
  CHECK_FALSE(store.create("changes/b", "").value());
  store.remove("changes/a").value();
  CHECK(code_of_answer(store.read("changes/a")) == ec::not_found);
  CHECK(store.list_all("changes/") == std::vector<std::string>{"changes/b=3"});
  CHECK(store.create("changes/a", "again").value());
  CHECK(store.read("changes/a").value() == "again");
}

inline void check_object_ranges(awaited_store& store) {
  std::string large((3U << 20U) + 17, '\0');
  for (size_t i = 0; i < large.size(); ++i)
    large[i] = static_cast<char>((i * 2654435761U) >> 13U);
  for (const auto& content : {std::string{}, std::string{"\0\r\n\xff", 4}, large}) {
    const uint64_t end = content.size();
    const auto key = "ranges/" + std::to_string(end);
    REQUIRE(store.create(key, content).value());
    CHECK_FALSE(store.create(key, large).value());
    for (const uint64_t position : {uint64_t{0}, end / 2, std::max<uint64_t>(end, 1) - 1, end, end + 1})
      for (const uint64_t size : {uint64_t{1}, uint64_t{16384}, UINT64_MAX}) {
        CAPTURE(end, position, size);
        CHECK((store.read(key, position, size).value() == content.substr(std::min(position, end), size)));
      }
  }
}

// SeaweedFS walks folders instead of sorting keys. That is enough for nodes: their prefixes are folders, they start after no
// folder's own name, and they do not care whether a partition's receipt comes before or after its folder.
enum class key_order : uint8_t { bytes, folders };

inline void check_object_listings(awaited_store& store, key_order order) {
  std::set<std::string> keys{"l/a/1/x",       "l/a/10/x", "l/a/2",      "l/a0", "l/B",
                             "l/b c+d&e=%41", "l/z",      "l/\xc3\xa4", "l0",   "m/1"};
  std::vector<std::string> prefixes{"l/", "l/a/", "l/a/1/", "l/z/", "none/"};
  std::vector<std::string> starts{"", "a", "l/", "l/a/1/x", "l/a/11", "l/a/~", "l/b c+d", "l/zz", "x"};
  keys.insert(order == key_order::bytes ? "l/a-1" : "l/b-1");
  if (order == key_order::bytes) {
    prefixes.insert(prefixes.end(), {"l", "l/a", "l/a/1", "l/b c+", "l/z"});
    starts.emplace_back("l/a");
  }
  for (const auto& key : keys)
    REQUIRE(store.create(key, key).value());
  for (const auto& prefix : prefixes)
    for (const auto& after : starts) {
      std::vector<std::string> expected;
      for (const auto& key : keys)
        if (key.starts_with(prefix) && key > after)
          expected.push_back(key + '=' + std::to_string(key.size()));
      CAPTURE(prefix, after);
      CHECK(store.list_all(prefix, after) == expected);
      CHECK(store.list_all(prefix, after, after.size() % 3 + 1) == expected);
    }
  for (const auto& key : keys)
    CHECK(store.read(key).value() == key);
}

// Whichever order the store has, pages of every size give each key once.
inline void check_files_beside_folders(awaited_store& store) {
  const std::vector<std::string> keys{"t/0.receipt", "t/0/1",        "t/0/2",  "t/1.receipt",
                                      "t/1/1",       "t/10.receipt", "t/10/1", "t/2.receipt"};
  for (const auto& key : keys)
    REQUIRE(store.create(key, "").value());
  const auto whole = store.list_all("t/");
  REQUIRE(whole.size() == keys.size());
  for (size_t keys_max = 1; keys_max < 4; ++keys_max)
    CHECK(store.list_all("t/", "", keys_max) == whole);
  const auto rest = store.list_all("t/", "t/0/~");
  CHECK(std::ranges::count_if(rest, [](const auto& entry) { return !entry.starts_with("t/0.receipt"); })
        == 5);
  for (const auto& key : keys)
    store.remove(key).value();
}

inline void check_object_races(awaited_store& awaited, object_store& store) {
  constexpr size_t writers = 8;
  for (const std::string key : {"races/1/1", "races/1/2", "races/2/1"}) {
    const auto content_of = [](size_t writer) {
      return std::string(10'000 + writer, static_cast<char>('a' + writer));
    };
    std::vector<awaited_store::pending<bool>> calls(writers);
    for (size_t writer = 0; writer < writers; ++writer)
      store.create(key, bytes::copy(as_bytes(content_of(writer))), calls[writer].answer());
    std::vector<size_t> winners;
    for (size_t writer = 0; writer < writers; ++writer) {
      const auto created = awaited.await(calls[writer]);
      CHECK((created || created.error().code == ec::disconnected)); // S3 may answer a loser with a conflict
      if (created && *created) winners.push_back(writer);
    }
    REQUIRE(winners.size() == 1);
    CHECK((awaited.read(key).value() == content_of(winners.front())));
  }
}

// Leaves the store empty again.
inline void check_object_store_contract(object_store& empty_store, const std::function<void()>& make_progress,
                                        key_order order = key_order::bytes) {
  awaited_store store{empty_store, make_progress};
  REQUIRE(store.list_all("").empty());
  check_object_changes(store);
  check_object_ranges(store);
  check_object_listings(store, order);
  check_files_beside_folders(store);
  check_object_races(store, empty_store);
  const auto all = store.list_all("", "", 4);
  CHECK(all.size() == 19);
  for (const auto& entry : all)
    store.remove(entry.substr(0, entry.rfind('='))).value();
  CHECK(store.list_all("", "", 1).empty());
}

} // namespace pessoa::tests
