#include "schema/access/cluster_secret.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"

namespace pessoa {

namespace {

constexpr size_t key_bytes = 32, checksum_bytes = 4, lines_max = 8;

std::string secret_line(const std::string& key) {
  return joined(cluster_secret::prefix,
                to_base64(key + digest_of(digest_kind::sha256, key).substr(0, checksum_bytes)));
}

} // namespace

std::string cluster_secret::generate() { return secret_line(secure_random(key_bytes)); }

result<cluster_secret> cluster_secret::parse(std::string_view text, const std::string& origin) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  cluster_secret out;
  std::istringstream lines{std::string{text}};
  int number = 0;
  for (std::string whole; std::getline(lines, whole);) {
    ++number;
    const auto first = whole.find_first_not_of(" \t\r");
    if (first == whole.npos || whole[first] == '#') continue;
    const auto line = whole.substr(first, whole.find_last_not_of(" \t\r") + 1 - first);
    if (!line.starts_with(prefix))
      return error{ec::invalid_config,
                   joined(origin, ", line ", number, " is no secret: one begins with ", prefix,
                          " and is saved as UTF-8; 'pessoa security secret' makes one")};
    const auto key = parse_base64(line.substr(prefix.size())).value_or("").substr(0, key_bytes);
    if (key.size() != key_bytes || !equal_in_constant_time(line, secret_line(key)))
      return error{ec::invalid_config,
                   joined(origin, ", line ", number, " is damaged or cut off: copy the secret again")};
    out.keys_.push_back(key);
  }
  if (out.keys_.empty() || out.keys_.size() > lines_max)
    return error{ec::invalid_config,
                 joined(origin, " must have 1 to ", lines_max, " secrets: copy the file from another node")};
  return out;
}

} // namespace pessoa
