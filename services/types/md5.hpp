// MD5, where another system's results depend on it. It protects nothing.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::types {

// 16 raw bytes.
std::string md5_of(std::string_view data);

} // namespace pessoa::types
