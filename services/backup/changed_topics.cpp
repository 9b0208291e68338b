#include "services/backup/changed_topics.hpp"

#include "schema/ids.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/backup_plan.hpp"

#include <algorithm>

namespace pessoa::backup {

namespace {

bool has_more_records(const client::topic_description& now, const saved_topic& saved) {
  for (size_t i = 0; i < now.partitions.size(); ++i)
    if (now.partitions[i].high_watermark > (i < saved.partitions.size() ? saved.partitions[i].end() : 0))
      return true;
  return false;
}

bool has_moved_group(const saved_groups& now, const saved_topic& saved) {
  for (const auto& [group, offsets] : saved.groups) {
    const auto found = now.find(group);
    for (const auto& before : offsets) {
      const auto is_same = [&](const saved_offset& each) {
        return each.partition == before.partition && each.committed == before.committed;
      };
      if (found == now.end() || std::ranges::none_of(found->second, is_same)) return true;
    }
  }
  return std::ranges::any_of(now, [&](const auto& each) {
    const auto before = saved.groups.find(each.first);
    return before == saved.groups.end() || before->second.size() != each.second.size();
  });
}

} // namespace

client::result<std::vector<client::topic_info>> find_changed_topics(const client::admin& admin,
                                                                    const manifest& backup) {
  PESSOA_TRY(auto restored, admin.list_topics());
  std::erase_if(restored, [&](const client::topic_info& topic) {
    const auto saved = backup.topics.find(topic.name);
    return saved == backup.topics.end() || topic.origins.empty() || topic.restoring
           || topic.name == schemas_topic || topic.restore_source != saved->second.fingerprint();
  });
  if (restored.empty()) return restored;
  PESSOA_TRY(const auto groups, admin.list_groups());
  PESSOA_TRY(auto offsets, read_group_offsets(admin, groups, restored));
  std::vector<client::topic_info> out;
  for (const auto& topic : restored) {
    const auto& saved = backup.topics.at(topic.name);
    PESSOA_TRY(const auto described, admin.describe_topic(topic.name));
    if (has_more_records(described, saved) || has_moved_group(offsets[topic.id], saved)) out.push_back(topic);
  }
  return out;
}

std::string cut_beside(const std::vector<client::topic_info>& changed, const std::string& saved_cut) {
  auto out = parse_uuid(saved_cut).value_or(cut_id::bytes_type{});
  for (const auto& topic : changed)
    std::ranges::transform(out, parse_uuid(topic.id).value_or(topic_id::bytes_type{}), out.begin(),
                           std::bit_xor<uint8_t>{});
  return uuid_text(out);
}

} // namespace pessoa::backup
