#include "services/connect/connectors/file/file_position.hpp"

#include <sstream>

namespace pessoa::connect {

namespace {

constexpr std::string_view version_mark = "v2";
constexpr size_t checkpoints_max = 60;

// Calls `each` with the numbers of a position, in their stored order.
template <class Position, class Visitor>
void visit_numbers(Position& of, const Visitor& each) {
  auto& known = of.known;
  each(of.offset, of.after_unfinished, of.is_finished, of.is_copy, of.is_missing, of.status.device,
       of.status.inode, of.status.born_ns, of.status.modified_ns, of.status.size, of.directory, of.created_ns,
       of.since_ns, known.start, known.end, known.head.bytes, known.head.checksum, known.tail.bytes,
       known.tail.checksum, known.whole.bytes, known.whole.checksum);
}

size_t checkpoints_within(int64_t bytes) {
  size_t count = 0;
  while (count < checkpoints_max && int64_t{4} << count <= bytes)
    ++count;
  return count;
}

bool is_sample(const fingerprint::sample& sample) {
  return sample.bytes >= 0 && sample.bytes <= fingerprint::sample_bytes_max;
}

std::optional<file_position> decode_first_version(const std::string& key, const std::string& text) {
  file_position out;
  std::istringstream id{key.substr(key.find('/') + 1)};
  (id >> out.status.device).ignore() >> out.status.inode;
  std::istringstream in{text};
  auto& head = out.first_bytes.emplace();
  in >> out.offset >> head.bytes >> head.checksum >> out.after_unfinished;
  if (!id || !std::getline(in.ignore(), out.path, '\0') || out.offset < 0 || !is_sample(head))
    return std::nullopt;
  out.origin = out.path;
  return out;
}

} // namespace

std::string file_position::encode() const {
  std::ostringstream out;
  out << version_mark;
  visit_numbers(*this, [&out](const auto&... numbers) { ((out << ' ' << numbers), ...); });
  for (const auto checksum : known.checkpoints)
    out << ' ' << checksum;
  out << ' ' << origin.size() << ' ' << origin << ' ' << path;
  return out.str();
}

std::optional<file_position> file_position::decode(const std::string& key, const std::string& text) {
  if (!text.starts_with(version_mark)) return decode_first_version(key, text);
  std::istringstream in{text.substr(version_mark.size())};
  file_position out;
  auto& known = out.known;

  visit_numbers(out, [&in](auto&... numbers) { (in >> ... >> numbers); });
  known.checkpoints.resize(checkpoints_within(known.whole.bytes));
  for (auto& checksum : known.checkpoints)
    in >> checksum;
  size_t origin_bytes = 0;
  std::string paths;
  if (!std::getline((in >> origin_bytes).ignore(), paths, '\0') || origin_bytes >= paths.size()
      || out.offset < 0 || known.start < 0 || known.end < known.tail.bytes || known.whole.bytes < 0
      || !is_sample(known.head) || !is_sample(known.tail))
    return std::nullopt;

  out.origin = paths.substr(0, origin_bytes);
  out.path = paths.substr(origin_bytes + 1);
  return out;
}

} // namespace pessoa::connect
