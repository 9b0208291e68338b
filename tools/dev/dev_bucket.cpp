#include "tools/dev/dev_bucket.hpp"

#include "schema/bucket_address.hpp"
#include "services/program/files.hpp"

#include <filesystem>
#include <fstream>

namespace pessoa::dev {

bool takes_own_bucket(const dev_cluster& cluster, const program::environment& env) {
  return !cluster.settings.contains("bucket") && !env.contains("PESSOA_BUCKET");
}

void add_bucket_arguments(const dev_cluster& cluster, const program::environment& variables,
                          std::vector<std::string>& arguments) {
  if (!cluster.with_bucket) return;
  arguments.push_back("--bucket=" + cluster.bucket());
  if (!cluster.settings.contains("bucket-interval") && !variables.contains("PESSOA_BUCKET_INTERVAL"))
    arguments.emplace_back("--bucket-interval=5s");
}

// A file takes the place of the folder that each request needs. A node may write there, or make the folder, at the same time.
result<void> take_bucket_down(const std::string& bucket) {
  constexpr int attempts_max = 100;
  const auto folder = std::filesystem::path{bucket} / bucket_work_folder;
  PESSOA_CHECK(program::make_directories(bucket));
  std::error_code ignored;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    if (std::filesystem::is_regular_file(folder, ignored)) return {};
    std::filesystem::remove_all(folder, ignored);
    std::ofstream{folder} << "The fault bucket_down is in force: 'pessoa dev heal' ends it.\n";
  }
  return {ec::storage_failed, "cannot replace " + folder.string() + " by a file"};
}

void bring_bucket_up(const std::string& bucket) {
  const auto folder = std::filesystem::path{bucket} / bucket_work_folder;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(folder, ignored)) return;
  std::filesystem::remove(folder, ignored);
  std::filesystem::create_directory(folder, ignored);
}

} // namespace pessoa::dev
