// The bucket in the directory of a development cluster.
#pragma once

#include "tools/dev/dev_cluster.hpp"

namespace pessoa::dev {

// For a new cluster: false if its settings or PESSOA_BUCKET name another bucket, or none.
bool takes_own_bucket(const dev_cluster& cluster, const program::environment& env);

// To the arguments of a node that starts with these variables.
void add_bucket_arguments(const dev_cluster& cluster, const program::environment& variables,
                          std::vector<std::string>& arguments);

// While it is down, every request of every node fails, also of one that starts meanwhile. The objects stay where they are.
// Error: storage_failed.
result<void> take_bucket_down(const std::string& bucket);
// Does nothing unless it is down.
void bring_bucket_up(const std::string& bucket);

} // namespace pessoa::dev
