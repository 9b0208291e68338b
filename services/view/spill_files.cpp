#include "services/view/spill_files.hpp"

#include "persistence/env/storage_env.hpp"
#include "schema/base/joined.hpp"

#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/filter_policy.h>

namespace pessoa::view {

namespace {

constexpr int bloom_bits_per_key = 10;
constexpr size_t table_file_bytes = 8 << 20;
constexpr int open_files_max = 256;

leveldb::Slice slice_of(std::string_view text) { return {text.data(), text.size()}; }
std::string_view text_in(const leveldb::Slice& slice) { return {slice.data(), slice.size()}; }

sql::query_failure disk_failure(const std::string& cause) {
  return {ec::invalid_config, "the view's state does not fit in memory, and its directory fails: " + cause,
          "make room there, choose another --state-dir, or raise --memory"};
}

// Passes the bytes on, if it has a file, and never syncs.
class scratch_file final : public leveldb::WritableFile {
public:
  explicit scratch_file(leveldb::WritableFile* file) : file_(file) {}
  leveldb::Status Append(const leveldb::Slice& data) override {
    return file_ ? file_->Append(data) : leveldb::Status{};
  }
  leveldb::Status Close() override { return file_ ? file_->Close() : leveldb::Status{}; }
  leveldb::Status Flush() override { return {}; }
  leveldb::Status Sync() override { return file_ ? file_->Flush() : leveldb::Status{}; }

private:
  std::unique_ptr<leveldb::WritableFile> file_;
};

class scratch_env final : public leveldb::EnvWrapper {
public:
  using EnvWrapper::EnvWrapper;

  leveldb::Status NewWritableFile(const std::string& path, leveldb::WritableFile** out) override {
    leveldb::WritableFile* file = nullptr;
    auto status = path.ends_with(".log") ? leveldb::Status{} : target()->NewWritableFile(path, &file);
    *out = status.ok() ? std::make_unique<scratch_file>(file).release() : nullptr;
    return status;
  }
};

class spill_files final : public sql::spill_store {
public:
  spill_files(persistence::storage_env& env, std::string path, size_t memory_bytes)
      : env_(env), scratch_(&env), path_(std::move(path)), cache_(leveldb::NewLRUCache(memory_bytes / 4)) {
    options_.env = &scratch_;
    options_.create_if_missing = options_.paranoid_checks = true;
    options_.write_buffer_size = memory_bytes / 2; // a full one is written out before the next fills
    options_.max_file_size = table_file_bytes;
    options_.max_open_files = open_files_max;
    options_.block_cache = cache_.get();
    options_.filter_policy = filter_.get();
    options_.compression = leveldb::kNoCompression;
    reading_.verify_checksums = true;
    remove(path_);
  }
  spill_files(const spill_files&) = delete;
  spill_files& operator=(const spill_files&) = delete;
  ~spill_files() override {
    env_.drain_scheduled();
    db_.reset();
    std::ignore = env_.remove_tree(path_); // the next start tries again
  }

  bool get(std::string_view key, std::string& value) override {
    const auto status = db().Get(reading_, slice_of(key), &value);
    check(status.IsNotFound() ? leveldb::Status{} : status);
    return status.ok();
  }
  void put(std::string_view key, std::string_view value) override {
    check(db().Put({}, slice_of(key), slice_of(value)));
  }
  void erase(std::string_view key) override { check(db().Delete({}, slice_of(key))); }
  void scan(std::string_view from, const visitor& visit) override { scan(db(), from, visit); }

  // A new database, because the manifest of the old one has keys too.
  void rewrite(const visitor& keeps) override {
    auto former = std::move(db_);
    const auto former_path = database_path();
    ++generation_;
    if (former)
      scan(*former, {}, [&](std::string_view key, std::string_view value) {
        if (keeps(key, value)) put(key, value);
        return true;
      });
    former.reset();
    remove(former_path);
  }

private:
  [[nodiscard]] std::string database_path() const { return joined(path_, '/', generation_); }

  void remove(const std::string& path) {
    if (const auto removed = env_.remove_tree(path); !removed) throw disk_failure(removed.error().message);
  }

  void check(const leveldb::Status& status) {
    env_.drain_scheduled();
    if (!status.ok()) throw disk_failure(status.ToString());
  }

  leveldb::DB& db() {
    if (db_) return *db_;
    if (const auto made = env_.create_directories(database_path()); !made)
      throw disk_failure(made.error().message);
    leveldb::DB* opened = nullptr;
    const auto status = leveldb::DB::Open(options_, database_path(), &opened);
    db_.reset(opened);
    check(status);
    return *db_;
  }

  void scan(leveldb::DB& of, std::string_view from, const visitor& visit) {
    const std::unique_ptr<leveldb::Iterator> at{of.NewIterator(reading_)};
    for (at->Seek(slice_of(from)); at->Valid() && visit(text_in(at->key()), text_in(at->value()));)
      at->Next();
    check(at->status());
  }

  persistence::storage_env& env_;
  scratch_env scratch_;
  std::string path_;
  std::unique_ptr<leveldb::Cache> cache_;
  std::unique_ptr<const leveldb::FilterPolicy> filter_{leveldb::NewBloomFilterPolicy(bloom_bits_per_key)};
  leveldb::Options options_;
  leveldb::ReadOptions reading_;
  int generation_ = 0;
  std::unique_ptr<leveldb::DB> db_; // opened at its first use
};

} // namespace

std::unique_ptr<sql::spill_store> make_spill_files(persistence::storage_env& env, std::string path,
                                                   size_t memory_bytes) {
  return std::make_unique<spill_files>(env, std::move(path), memory_bytes);
}

} // namespace pessoa::view
