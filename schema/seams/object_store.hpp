// A bucket: immutable byte strings by key, with consistent listings. Keys are relative to the bucket's prefix.
//
// A listing has the files of a folder in the order of their names' bytes, and all keys below a folder together. Servers differ
// in whether "a/b" comes before or after "a.c", whose name begins with that of the folder, so nothing may depend on that.
//
// Each call returns at once. Its answer comes exactly once, on any thread and never inside the call; a store that is
// destroyed drops the answers that are outstanding. Each call has a deadline, within which the store may repeat its request.
//
// Errors of all: disconnected, timed_out (it may pass); denied, invalid_config (a person must act). After an error a change
// may have been applied, or may be applied at any later time. No message contains a credential.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace pessoa {

struct listed_object {
  std::string key;
  uint64_t size = 0;
  friend bool operator==(const listed_object&, const listed_object&) = default;
};

struct object_listing {
  std::vector<listed_object> objects; // in the store's order
  bool more = false; // then `objects` is not empty, and the listing goes on after its last key
};

class object_store {
public:
  template <class T>
  using answer = std::function<void(result<T>)>;
  static constexpr size_t listed_max = 1000;

  virtual ~object_store() = default;

  // For messages: "s3://events/prod", or the directory.
  [[nodiscard]] virtual std::string name() const = 0;

  // A rule that will delete objects of ours, as the server's latest answers announce it. Thread-safe.
  [[nodiscard]] virtual std::optional<std::string> announced_expiry() const { return std::nullopt; }
  // How many requests the store has repeated by itself so far. Thread-safe.
  [[nodiscard]] virtual uint64_t repeated_requests() const { return 0; }

  // False: the key exists, and nothing was changed.
  virtual void create(std::string key, bytes content, answer<bool> done) = 0;
  virtual void overwrite(std::string key, bytes content, answer<void> done) = 0;
  // Fewer bytes, or none, where the object ends earlier. Requires: size > 0. Error also: not_found.
  virtual void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) = 0;
  // The keys that begin with `prefix` and come behind `after`, which need not exist. Requires: 0 < keys_max <= listed_max.
  virtual void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) = 0;
  // Succeeds if there is no such key.
  virtual void remove(std::string key, answer<void> done) = 0;
};

} // namespace pessoa
