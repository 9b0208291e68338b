// An object store that refuses every change in the archive that a rehearsing cluster reads. All requests of a node pass it.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/object_store.hpp"

namespace pessoa::actors {

// Thread-safe. Nil: every archive may be changed.
using read_only_archive = std::function<archive_id()>;

class guarded_store final : public object_store {
public:
  // `store` outlives it. `read_only` may be empty.
  guarded_store(object_store& store, read_only_archive read_only)
      : store_(&store), read_only_(std::move(read_only)) {}

  [[nodiscard]] std::string name() const override { return store_->name(); }
  [[nodiscard]] std::optional<std::string> announced_expiry() const override {
    return store_->announced_expiry();
  }
  void create(std::string key, bytes content, answer<bool> done) override;
  void overwrite(std::string key, bytes content, answer<void> done) override;
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override;
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override;
  void remove(std::string key, answer<void> done) override;

private:
  // If so, `done` gets the error `denied`.
  template <class T>
  bool refuses(const std::string& key, const answer<T>& done);

  object_store* store_;
  read_only_archive read_only_;
};

} // namespace pessoa::actors
