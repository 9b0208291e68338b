// Listings and removals that take several requests. Each answers once, on a thread of the store, and ends at the first error. The
// store must outlive it.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/object_store.hpp"

namespace pessoa::protocol {

// All pages, in the order of the keys' bytes, whichever order the store has.
void list_all(object_store& store, std::string prefix, object_store::answer<std::vector<listed_object>> done);

// The folders directly below `prefix` whose names are ids: archives below "", topics below topics_folder(). At most one request
// for each folder, and one for each thousand keys beside them.
using folder_id = topic_id::bytes_type;
void list_folders(object_store& store, std::string prefix, object_store::answer<std::vector<folder_id>> done);

// A few at a time, in the given order.
void remove_keys(object_store& store, std::vector<std::string> keys, object_store::answer<void> done);

// Removes the keys that begin with `prefix`, and answers with their number. Requires: `prefix` ends with '/'.
void remove_folder(object_store& store, std::string prefix, object_store::answer<uint64_t> done);

} // namespace pessoa::protocol
