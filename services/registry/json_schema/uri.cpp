#include "services/registry/json_schema/uri.hpp"

#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::registry::json_schema {

namespace {

// With its colon; 0 if there is none.
size_t scheme_size(std::string_view uri) {
  const auto end = uri.find_first_of(":/?");
  return end != std::string_view::npos && uri[end] == ':' ? end + 1 : 0;
}

size_t path_start(std::string_view uri) {
  const auto scheme = scheme_size(uri);
  return uri.substr(scheme).starts_with("//") ? std::min(uri.find('/', scheme + 2), uri.size()) : scheme;
}

std::string without_dot_segments(std::string_view path) {
  std::vector<std::string> kept;
  for (auto& segment : split_at(path, '/')) {
    if (segment == ".." && !kept.empty() && kept.back() != "..") {
      if (kept.size() > 1 || !kept.back().empty()) kept.pop_back();
    } else if (segment != ".") {
      kept.push_back(std::move(segment));
    }
  }
  std::string text;
  for (const auto& segment : kept)
    text.append(&segment == kept.data() ? "" : "/").append(segment);
  return text;
}

} // namespace

std::string resolve_uri(std::string_view base, std::string_view reference) {
  if (reference.empty()) return std::string{base};
  if (scheme_size(reference) > 0) return std::string{reference};
  if (reference.starts_with("//")) return std::string{base.substr(0, scheme_size(base))}.append(reference);
  const auto origin = base.substr(0, path_start(base)), path = base.substr(origin.size());
  std::string folder;
  if (!reference.starts_with('/'))
    folder = path.empty() && origin.size() > scheme_size(base) ? "/" : path.substr(0, path.rfind('/') + 1);
  return std::string{origin} + without_dot_segments(folder.append(reference));
}

} // namespace pessoa::registry::json_schema
