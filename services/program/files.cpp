#include "services/program/files.hpp"

#include "schema/files/private_directory.hpp"

#include <kj/io.h>

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace pessoa::program {

result<std::string> read_file(const std::string& path, size_t offset) {
  const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.get() < 0) return file_error("cannot open", path, errno);
  if (offset > 0 && ::lseek(file.get(), static_cast<off_t>(offset), SEEK_SET) < 0)
    return file_error("cannot read", path, errno);
  return read_descriptor(file.get(), path, SIZE_MAX);
}

result<void> make_directories(const std::string& path) {
  if (const auto failed = create_private_directories(path))
    return file_error("cannot create the directory", path, failed.value());
  return {};
}

result<void> write_file(const std::string& path, std::string_view text) {
  auto directory = std::filesystem::path{path}.parent_path().string();
  if (!directory.empty()) PESSOA_CHECK(make_directories(directory));
  std::string neighbour = path + ".new." + std::to_string(::getpid());
  int descriptor = ::open(neighbour.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (descriptor < 0) return file_error("cannot create", neighbour, errno);
  // Some file systems tell only at the sync, or at the close, that a write has failed.
  int number = write_all(descriptor, text);
  if (number == 0 && ::fsync(descriptor) != 0) number = errno;
  if (::close(descriptor) != 0 && number == 0) number = errno;
  if (number == 0 && ::rename(neighbour.c_str(), path.c_str()) != 0) number = errno;
  if (number != 0) {
    ::unlink(neighbour.c_str());
    return file_error("cannot write", path, number);
  }
  // The new name lasts once the directory is synced; readers of the old file still see a whole one.
  if (int at = ::open(directory.empty() ? "." : directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      at >= 0) {
    (void)::fsync(at);
    ::close(at);
  }
  return {};
}

std::string base_directory(const environment& env, const char* variable, const char* below_home) {
  auto value = [&](const char* name) {
    auto found = env.find(name);
    return found == env.end() ? std::string{} : found->second;
  };
  // A relative one is invalid, says the specification: it would mean another place in each directory.
  if (auto set = value(variable); set.starts_with('/')) return set;
  auto home = value("HOME");
  return (home.empty() ? std::string{} : home) + "/" + below_home;
}

} // namespace pessoa::program
