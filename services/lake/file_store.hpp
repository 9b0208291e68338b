// The files of one table, in a folder or in S3.
#pragma once

#include "services/lake/results.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::lake {

struct stored_file {
  std::string content;
  std::string tag = {}; // of this version, if the store has such
};

// Names are relative to the table's location. All calls block.
class file_store {
public:
  virtual ~file_store() = default;
  // "file:///lake/orders" or "s3://bucket/lake/orders"
  [[nodiscard]] virtual std::string location() const = 0;

  // Durable when it returns. False: the name exists, perhaps by an attempt of this call. After an error it may exist too.
  virtual result<bool> create(const std::string& name, std::string_view content) = 0;
  // False: it is no longer as `before` says. A store that cannot check that atomically checks it just before.
  virtual result<bool> replace(const std::string& name, std::string_view content,
                               const stored_file& before) = 0;
  // None: it does not exist.
  virtual result<std::optional<stored_file>> read(const std::string& name) = 0;
  // Error also: not_found.
  virtual result<void> read_range(const std::string& name, int64_t position, std::span<char> into) = 0;
  // All names with this beginning, in any order.
  virtual result<std::vector<std::string>> list(const std::string& prefix) = 0;
  // A missing file is no error.
  virtual result<void> remove(const std::string& name) = 0;

  [[nodiscard]] std::string path_of(const std::string& name) const { return location() + '/' + name; }
};

// Writers spell one location in several ways: "file:/a", "file:///a" and "/a", or "s3a://b" and "s3://b".
inline std::string normal_location(std::string_view location) {
  while (location.ends_with('/'))
    location.remove_suffix(1);
  if (location.starts_with("s3a://") || location.starts_with("s3n://"))
    return "s3" + std::string{location.substr(3)};
  if (location.starts_with("file:")) location.remove_prefix(5);
  if (!location.starts_with('/')) return std::string{location};
  return "file:///"
         + std::string{location.substr(std::min(location.find_first_not_of('/'), location.size()))};
}

// `path` is absolute.
std::shared_ptr<file_store> make_folder_store(const std::string& path);

} // namespace pessoa::lake
