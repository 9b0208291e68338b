#include "actors/archive/guarded_store.hpp"

#include "protocol/archive/catalog_format.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

template <class T>
bool guarded_store::refuses(const std::string& key, const answer<T>& done) {
  const auto archive = read_only_ ? read_only_() : archive_id{};
  if (archive.is_nil() || !key.starts_with(protocol::archive_folder(archive))) return false;
  // No answer may come inside the call, so a listing carries this one to a thread of the store.
  store_->list(key, "", 1, [archive, done](const result<object_listing>& /*listed*/) {
    done(error{ec::denied,
               joined("this cluster rehearses a restore, and changes nothing in archive ", archive)});
  });
  return true;
}

void guarded_store::create(std::string key, bytes content, answer<bool> done) {
  if (!refuses(key, done)) store_->create(std::move(key), std::move(content), std::move(done));
}

void guarded_store::overwrite(std::string key, bytes content, answer<void> done) {
  if (!refuses(key, done)) store_->overwrite(std::move(key), std::move(content), std::move(done));
}

void guarded_store::read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) {
  store_->read(std::move(key), position, size, std::move(done));
}

void guarded_store::list(std::string prefix, std::string after, size_t keys_max,
                         answer<object_listing> done) {
  store_->list(std::move(prefix), std::move(after), keys_max, std::move(done));
}

void guarded_store::remove(std::string key, answer<void> done) {
  if (!refuses(key, done)) store_->remove(std::move(key), std::move(done));
}

} // namespace pessoa::actors
