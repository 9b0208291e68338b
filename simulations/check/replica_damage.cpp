#include "simulations/check/replica_damage.hpp"

#include "persistence/log/log_files.hpp"
#include "simulations/check/copies.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

std::string replica_folder(const node_place& node, const partition_key& key) {
  return node.settings().data + "/topics/" + to_string(key);
}

} // namespace

std::optional<std::string> replica_damage::strike(node_place& node, const partition_key& key,
                                                  offset committed_end, random_source& random) {
  const auto folder = replica_folder(node, key);
  const auto start = starts_on_disk(node, key).local_start;
  std::vector<std::pair<offset, std::vector<uint8_t>>> committed;
  each_frame(node, folder, key, [&](const persistence::frame_view& frame, byte_view batch) {
    if (frame.header.base >= start && frame.header.base < committed_end && !batch.empty())
      committed.emplace_back(frame.header.base, std::vector<uint8_t>(batch.begin(), batch.end()));
  });
  constexpr size_t batches_min = 8;
  if (committed.size() < batches_min) return std::nullopt;
  const auto& [base, batch] = committed[random.below(committed.size() / 2)];
  for (const auto& file : node.disk().names_in(folder)) {
    if (!file.ends_with(persistence::segment_suffix)) continue;
    const auto path = folder + "/" + file;
    const auto content = node.disk().content(path).value_or(byte_view{});
    const auto found = std::search(content.begin(), content.end(), batch.begin(), batch.end());
    if (found == content.end()) continue;
    // The last byte is covered by the batch's checksum, which some bytes of its header are not.
    const auto size = static_cast<size_t>(found - content.begin()) + batch.size();
    node.disk().flip_bit(path, (size - 1) * 8 + random.below(8));
    const auto head = node.disk().content(path).value_or(byte_view{}).subspan(0, size);
    flips_.push_back({&node, key, base, path, std::vector<uint8_t>(head.begin(), head.end())});
    return path;
  }
  return std::nullopt;
}

bool replica_damage::flip::remains() const {
  const auto content = node->disk().content(path);
  return content && content->size() >= head.size() && std::equal(head.begin(), head.end(), content->begin());
}

bool replica_damage::has(const node_place& node, const partition_key& key) const {
  return std::ranges::any_of(
      flips_, [&](const flip& one) { return one.node == &node && one.key == key && one.remains(); });
}

std::optional<std::string> replica_damage::unrepaired() const {
  for (const auto& one : flips_)
    if (!one.node->retired() && one.remains() && one.base >= starts_on_disk(*one.node, one.key).local_start)
      return one.path + " of " + one.node->name() + " is still damaged";
  return std::nullopt;
}

} // namespace pessoa::sim
