#include "services/registry/formats/outline.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "services/registry/formats/value_fault.hpp"

namespace pessoa::registry {

std::string outline_path(const std::string& parent, std::string_view name) {
  constexpr size_t path_bytes_max = 300;
  auto path = parent.empty() ? "" : parent + "/";
  for (const char c : name)
    path += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
  return path.size() <= path_bytes_max ? path
                                       : shortened(path) + to_hex(digest_of(digest_kind::sha256, path));
}

std::vector<std::string> outline_differences(const schema_outline& registered, const schema_outline& given) {
  std::vector<std::string> out;
  for (const auto& [path, value] : registered) {
    const auto other = given.find(path);
    if (other == given.end())
      out.push_back(path + " is missing in the request");
    else if (other->second != value)
      out.push_back(joined(path, " is ", shortened(value), " there, and ", shortened(other->second),
                           " in the request"));
  }
  for (const auto& each : given)
    if (!registered.contains(each.first)) out.push_back(each.first + " is only in the request");
  return out;
}

} // namespace pessoa::registry
