#include "persistence/snapshot_files.hpp"

#include "persistence/log/log_files.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr std::string_view suffix = ".snapshot", unfinished = ".snapshot.tmp";
constexpr size_t kept = 2;
constexpr size_t bytes_max = size_t{1} << 30;

} // namespace

std::string snapshot_files::path(offset end) const { return directory_ + "/" + file_name(end, suffix); }

result<std::vector<offset>> snapshot_files::list() {
  PESSOA_TRY(auto names, env_.list_directory(directory_));
  std::vector<offset> ends;
  for (auto& name : names)
    if (auto end = parse_file_name(name, suffix)) ends.push_back(*end);
  std::sort(ends.begin(), ends.end());
  return ends;
}

result<bytes> snapshot_files::read(offset end) {
  PESSOA_TRY(auto data, read_whole_file(env_, path(end), bytes_max));
  return bytes::take(std::move(data));
}

result<void> snapshot_files::write(offset end, byte_view content) {
  std::lock_guard one{writing_};
  PESSOA_CHECK(replace_file(env_, path(end), content));
  return remove_old();
}

// Also what a crash left of one that was never finished.
result<void> snapshot_files::remove_old() {
  PESSOA_TRY(auto names, env_.list_directory(directory_));
  for (auto& name : names)
    if (name.ends_with(unfinished)) PESSOA_CHECK(env_.remove_file(directory_ + "/" + name));
  PESSOA_TRY(auto ends, list());
  for (size_t i = 0; i + kept < ends.size(); ++i)
    PESSOA_CHECK(env_.remove_file(path(ends[i])));
  return {};
}

} // namespace pessoa::persistence
