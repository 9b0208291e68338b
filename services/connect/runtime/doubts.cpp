#include "services/connect/runtime/doubts.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>

namespace pessoa::connect {

std::string doubt_key(std::string_view subject, bool stops) {
  return joined(stops ? stopping_doubt_prefix : doubt_prefix, crc32c(as_bytes(subject)), '-',
                static_cast<uint32_t>(murmur2(as_bytes(subject))));
}

// A path in the message may have any other byte.
std::string encode_doubt(const error& why) { return why.message + '\0' + why.hint; }

error decode_doubt(const std::string& connector, const std::string& stored) {
  const auto end = std::min(stored.find('\0'), stored.size());
  const auto hint = stored.substr(std::min(end + 1, stored.size()));
  return blocked(stored.substr(0, end), joined(hint, hint.empty() ? "" : "; ", "to accept that: ",
                                               command_for("connect acknowledge FILE", connector)));
}

positions take_doubts(positions& from) {
  positions out;
  for (auto at = from.lower_bound(std::string{doubt_prefix});
       at != from.end() && at->first.starts_with(doubt_prefix);)
    out.insert(from.extract(at++));
  return out;
}

std::optional<error> first_doubt(const std::string& connector, const positions& doubts,
                                 std::string_view prefix) {
  const auto first = doubts.lower_bound(std::string{prefix});
  if (first == doubts.end() || !first->first.starts_with(prefix)) return std::nullopt;
  auto out = decode_doubt(connector, first->second);
  if (doubts.size() > 1)
    out.message += joined(" (pessoa connect check lists all ", std::to_string(doubts.size()), " doubts)");
  return out;
}

} // namespace pessoa::connect
