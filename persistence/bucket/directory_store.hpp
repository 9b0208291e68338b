// A bucket in a directory, which several processes may share. The key K is the file DIRECTORY/K; no part of a key may begin
// with a dot, and listings leave out such names.
//
// The directory is made if its parent exists, but only until a request has found it. From then on a directory that is gone, or
// an empty mount point in its place, fails every request.
#pragma once

#include "persistence/bucket/blocking_store.hpp"

namespace pessoa::persistence {

std::shared_ptr<blocking_store> make_directory_store(std::string directory);

} // namespace pessoa::persistence
