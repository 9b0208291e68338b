#include "tools/console/api/topic_cursor.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/text.hpp"
#include "services/program/values.hpp"

namespace pessoa::console {

namespace {

constexpr const char* new_partitions_mark = "n";

} // namespace

// The topic's id, then POSITION or POSITION_LIMIT for each partition, or nothing, and maybe the mark; joined with dots.
std::string topic_cursor::text() const {
  auto out = topic_id;
  for (int32_t partition = 0; partition < std::ssize(positions); ++partition) {
    out += '.';
    if (position(partition) != unread) out += std::to_string(position(partition));
    if (const auto limit = limits.find(partition); limit != limits.end())
      out += '_' + std::to_string(limit->second);
  }
  return takes_new_partitions ? out + '.' + new_partitions_mark : out;
}

client::result<topic_cursor> topic_cursor::parse(const std::string& text, const std::string& topic_id,
                                                 size_t partitions) {
  const client::error malformed{ec::invalid_argument, "the cursor is not one that this route has returned"};
  auto parts = split_at(text, '.');
  if (parts.size() < 2 || parts.front().size() != topic_id.size()) return malformed;
  if (parts.front() != topic_id)
    return client::with_remedy(ec::unknown_topic_id,
                               "the cursor belongs to another topic, or to a deleted one of this name",
                               "begin again without a cursor");
  topic_cursor out{.topic_id = topic_id, .takes_new_partitions = parts.back() == new_partitions_mark};
  if (out.takes_new_partitions) parts.pop_back();
  if (parts.size() - 1 > partitions) return malformed;
  for (size_t i = 1; i < parts.size(); ++i) {
    if (parts[i].empty()) continue;
    const auto numbers = split_at(parts[i], '_');
    const auto position = program::parse_integer(numbers.front(), 0, INT64_MAX, ""),
               limit = program::parse_integer(numbers.back(), 0, INT64_MAX, "");
    if (!position || !limit || numbers.size() > 2) return malformed;
    out.set(static_cast<int32_t>(i - 1), *position);
    if (numbers.size() == 2) out.limits[static_cast<int32_t>(i - 1)] = *limit;
  }
  if (out.positions.empty()) return malformed;
  out.grow_to(partitions);
  return out;
}

std::vector<int32_t> topic_cursor::partitions() const {
  std::vector<int32_t> out;
  for (int32_t partition = 0; partition < std::ssize(positions); ++partition)
    if (position(partition) != unread) out.push_back(partition);
  return out;
}

void topic_cursor::set(int32_t partition, int64_t position) {
  const auto index = static_cast<size_t>(partition);
  if (index >= positions.size()) positions.resize(index + 1, unread);
  positions[index] = position;
}

} // namespace pessoa::console
