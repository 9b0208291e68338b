// The one reader of the files that a program takes whole: settings, secrets, certificates and schemas. It stops at a limit, so a
// wrong path to a large file, a device or an endless pipe costs no more memory than that.
#pragma once

#include "schema/base/result.hpp"

#include <string>

namespace pessoa {

inline constexpr size_t settings_bytes_max = 16U << 20U;

// "WHAT PATH: REASON", with the code that fits the errno: not_found, denied, disk_full or storage_failed.
error file_error(const std::string& what, const std::string& path, int number);

// The bytes up to the end. Errors: those of file_error(); invalid_argument, for a directory and for more than `bytes_max`.
result<std::string> read_descriptor(int descriptor, const std::string& name, size_t bytes_max);
result<std::string> read_small_file(const std::string& path, size_t bytes_max = settings_bytes_max);

// The same after decode_text() and with_line_feeds(), and with their errors.
result<std::string> read_text_file(const std::string& path, size_t bytes_max = settings_bytes_max);

} // namespace pessoa
