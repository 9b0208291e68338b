#include "services/connect/connectors/file/file_search.hpp"

#include "services/connect/connectors/file/rotated_names.hpp"

#include <dirent.h>
#include <filesystem>
#include <fnmatch.h>
#include <span>

namespace pessoa::connect {

namespace {

// A change within the resolution of a directory's time would go unnoticed.
constexpr auto reliable_age = std::chrono::seconds{3};
constexpr std::string_view any_directories = "**";

std::vector<std::string> components_of(const std::string& path) {
  std::vector<std::string> out;
  for (const auto& each : std::filesystem::path{path}.relative_path())
    if (each != any_directories || out.empty() || out.back() != any_directories) out.push_back(each);
  return out;
}

std::vector<std::string> components_of_glob(const std::string& glob) {
  auto out = components_of(glob);
  if (!out.empty() && out.back() == any_directories) out.emplace_back("*");
  return out;
}

bool name_matches(const std::string& pattern, const std::string& name) {
  return ::fnmatch(pattern.c_str(), name.c_str(), FNM_PERIOD) == 0;
}

// None if it has a wildcard.
std::optional<std::string> literal_name(std::string_view pattern) {
  std::string name;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[') return std::nullopt;
    if (pattern[i] == '\\' && i + 1 < pattern.size()) ++i;
    name += pattern[i];
  }
  return name;
}

bool components_match(std::span<const std::string> glob, std::span<const std::string> path) {
  if (glob.empty() || path.empty()) return glob.empty() && path.empty();
  if (glob[0] == any_directories)
    return components_match(glob.subspan(1), path) || components_match(glob, path.subspan(1));
  return name_matches(glob[0], path[0]) && components_match(glob.subspan(1), path.subspan(1));
}

bool is_absent(int number) { return number == ENOENT || number == ENOTDIR || number == ELOOP; }

bool is_link(const std::string& path) {
  std::error_code absent;
  return std::filesystem::is_symlink(path, absent);
}

} // namespace

std::string resolve_link(const std::string& path) {
  std::error_code dangling;
  const std::string target = is_link(path) ? std::filesystem::canonical(path, dangling).string() : path;
  return dangling ? path : target;
}

bool glob_matches(const std::string& glob, const std::string& path) {
  return components_match(components_of_glob(glob), components_of(path));
}

struct file_search::walk {
  std::vector<std::string> glob;
  file_problems& problems;
  std::vector<found_file> found = {};

  void add(const std::string& path) {
    const auto status = status_of(path);
    if (!status && !is_absent(errno)) problems.emplace(path, file_failure("cannot read", path));
    if (status && status->is_regular) found.push_back({resolve_link(path), *status});
  }
};

std::vector<found_file> file_search::find(const std::string& glob, file_problems& problems) {
  walk state{components_of_glob(glob), problems};
  if (!state.glob.empty()) descend(state, "/", 0);
  return std::move(state.found);
}

void file_search::descend(walk& state, const std::string& directory, size_t depth) {
  const auto& pattern = state.glob[depth];
  const bool is_last = depth + 1 == state.glob.size();
  const auto enter = [&](const std::string& name) {
    is_last ? state.add(directory + name) : descend(state, directory + name + '/', depth + 1);
  };
  if (const auto name = literal_name(pattern)) return enter(*name);
  const auto& listed = read_directory(directory);
  if (listed.failure) state.problems.emplace(directory, *listed.failure);
  if (pattern == any_directories) descend(state, directory, depth + 1);
  for (const auto& [name, type] : listed.content.entries) {
    if ((!is_last && type == DT_REG) || !name_matches(pattern, name)) continue;
    if (pattern != any_directories)
      enter(name);
    else if (type == DT_DIR || (type == DT_UNKNOWN && !is_link(directory + name)))
      descend(state, directory + name + '/', depth);
  }
}

const file_search::listing& file_search::list(const std::string& directory) {
  return read_directory(directory).content;
}

const file_search::cached_listing& file_search::read_directory(const std::string& directory) {
  auto& cached = directories_[directory];
  if (std::exchange(cached.is_current, true)) return cached;
  const auto status = status_of(directory);
  if (status && cached.is_reliable && status->is_same_file(cached.status)
      && status->is_same_version(cached.status))
    return cached;
  cached = {.content = {}, .status = status.value_or(file_status{}), .failure = {}, .is_current = true};
  const bool is_old = status && status->age() >= reliable_age;
  const std::unique_ptr<DIR, int (*)(DIR*)> stream{::opendir(directory.c_str()), ::closedir};
  while (stream) {
    errno = 0;
    const auto* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    const std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    cached.content.entries.push_back({name, entry->d_type});
    for (const auto& original : names_before_rotation(name))
      cached.content.rotated.emplace(original, name);
  }
  cached.is_reliable = errno == 0 && is_old;
  if (errno != 0 && !is_absent(errno)) cached.failure = file_failure("cannot search", directory);
  return cached;
}

void file_search::next_round() {
  std::erase_if(directories_, [](const auto& each) { return !each.second.is_current; });
  for (auto& [path, cached] : directories_)
    cached.is_current = false;
}

} // namespace pessoa::connect
