// Files that appear whole and durable: written under a temporary name, synced, and linked or renamed.
#pragma once

#include "pessoa/connect/connector.hpp"

#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace pessoa::connect {

inline constexpr const char* next_offset_attribute = "user.pessoa.next-offset";
inline constexpr std::string_view temporary_prefix = ".writing-";

result<void> sync_directory(const std::filesystem::path& path);
result<void> make_synced_directories(const std::filesystem::path& path);

// False: it exists, or somebody has removed the temporary file. `next_offset` becomes an extended attribute.
result<bool> create_synced_file(const std::filesystem::path& path, std::string_view content,
                                std::optional<int64_t> next_offset);
result<void> replace_synced_file(const std::filesystem::path& path, std::string_view content);

// None: it does not exist.
result<std::optional<std::string>> read_whole_file(const std::filesystem::path& path);
// Returns 0 or errno; ENODATA if the file ends before.
int read_fully(int descriptor, int64_t position, std::span<char> into);

} // namespace pessoa::connect
