#include "services/backup/archive_check.hpp"

#include "pessoa/bucket_admin.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <span>
#include <string_view>

namespace pessoa::backup {

namespace {

// These begin the problems that are not of a partition. No topic's name has a space.
constexpr std::string_view catalog_subject = "the catalog: ", groups_subject = "group offsets: ";

std::string checked_name(const client::topic_partition& at) {
  return joined(at.topic, "[", at.partition, "]");
}

std::string describe_gap(const chain_gap& gap, offset local_start) {
  const auto offsets = joined("offsets ", gap.from, " to ", gap.end - 1);
  const auto cause =
      joined(": ", gap.reason, gap.first < gap.last ? ", and later objects cannot be used either" : "");
  if (gap.from >= gap.end) return joined("a reader may stop at offset ", gap.from, cause);
  if (gap.from >= local_start)
    return joined("the bucket lacks ", offsets, ", but the disks still have them", cause);
  return joined(offsets, " cannot be read", cause,
                gap.end > local_start ? joined("; the disks still have those from ", local_start, " on")
                                      : "");
}

// The leader knows better than any sign of life where the objects should end. True: it counts on objects whose records it still has.
bool compare_with_leader(checked_partition& partition, const client::bucket_partition& log) {
  const auto& origin = partition.origin;
  auto& gaps = partition.gaps;
  const offset local_start{log.local_start};
  partition.local_start = local_start;
  std::erase_if(gaps, [&](const chain_gap& gap) { return gap.first > origin.object; });
  const auto end = std::max(origin.start, origin.end);
  if (end < local_start) gaps.push_back({0, 0, end, local_start, "they are evicted, and no object has them"});
  const auto from = std::max(end, local_start);
  if (from >= offset{log.uploaded_end}) return false;
  gaps.push_back(
      {0, 0, from, offset{log.uploaded_end}, "they were uploaded, and the newest objects are missing"});
  return true;
}

// The records for `pessoa bucket give-up`. The log goes on behind missing newest objects, unless it has evicted their records.
offset end_to_give_up(const checked_partition& partition) {
  const auto end =
      partition.local_start ? std::max(partition.origin.end, *partition.local_start) : partition.origin.end;
  auto out = no_offset;
  for (const auto& gap : partition.gaps)
    if (gap.from < end || gap.end <= end) out = std::min(gap.end, end);
  return out;
}

void drop_gaps_below_start(checked_partition& partition) {
  const auto start = partition.origin.start;
  std::erase_if(partition.gaps, [start](const chain_gap& gap) { return gap.end <= start; });
  for (auto& gap : partition.gaps)
    gap.from = std::max(gap.from, start);
}

client::result<void> take_finished_check(const client::archive_access& archives, const archive_id& archive,
                                         const chain_check& check, checked_partition& partition) {
  auto& origin = partition.origin;
  partition.objects = check.objects;
  partition.bytes = check.bytes;
  partition.gaps = check.gaps;
  if (!partition.gaps.empty() && partition.gaps.back().end == no_offset)
    partition.gaps.back().end = origin.end;
  drop_gaps_below_start(partition);
  if (partition.gaps.empty()) return {};
  // Objects are deleted only after a newer one has published the start.
  PESSOA_TRY(const auto now, archives.partitions(archive, {partition.key}, false));
  if (origin.object < 0 && now.front().origin.object >= 0) partition.gaps.clear(); // its first upload
  origin.start = std::max(origin.start, std::min(now.front().origin.start, origin.end));
  drop_gaps_below_start(partition);
  return {};
}

// One damaged newest object fails a whole call, so then they are asked one by one. Such a partition keeps an empty origin.
client::result<void> read_origins(const client::archive_access& archives, const archive_id& archive,
                                  std::span<checked_partition> partitions,
                                  std::map<partition_key, std::string>& problems) {
  std::vector<partition_key> keys;
  for (const auto& partition : partitions)
    keys.push_back(partition.key);
  const auto found = archives.partitions(archive, keys, false);
  for (size_t i = 0; found && i < partitions.size(); ++i)
    partitions[i].origin = (*found)[i].origin;
  if (found) return {};
  if (found.error().code != ec::not_found && found.error().code != ec::corrupt_data) return found.error();
  if (partitions.size() == 1) problems[keys.front()] = found.error().message;
  for (size_t i = 0; partitions.size() > 1 && i < partitions.size(); ++i)
    PESSOA_CHECK(read_origins(archives, archive, partitions.subspan(i, 1), problems));
  return {};
}

// A restore needs them too. The first damaged object of groups hides the later ones.
client::result<void> check_catalog_and_groups(const client::archive_access& archives,
                                              const archive_id& archive, std::vector<std::string>& problems) {
  const auto note = [&problems](std::string_view subject, const client::error& why) -> client::result<void> {
    if (why.code != ec::not_found && why.code != ec::corrupt_data) return why;
    problems.push_back(joined(subject, why.message));
    return {};
  };
  const auto catalog = archives.catalog(archive);
  if (!catalog) PESSOA_CHECK(note(catalog_subject, catalog.error()));
  for (std::string next;;) {
    const auto groups = archives.groups(archive, next);
    // The last call reads the catalog too.
    if (!groups && !catalog && groups.error().message == catalog.error().message) return {};
    if (!groups) return note(groups_subject, groups.error());
    next = groups->next;
    if (next.empty()) return {};
  }
}

client::result<archive_findings> check_against_logs(const client::cluster& cluster,
                                                    const std::vector<client::topic_info>& topics,
                                                    bool partitions_only) {
  const client::archive_access archives{cluster};
  // Before the objects, so that none of them is older than what the leaders have evicted.
  PESSOA_TRY(const auto status, client::bucket_admin{cluster}.status());
  const auto id = parse_uuid(status.archive);
  if (!id)
    return with_hint({ec::not_found, "the cluster has no archive in a bucket"}, "'pessoa bucket' says why");
  const archive_id archive{*id};
  std::map<client::topic_partition, const client::bucket_partition*> logs;
  for (const auto& log : status.partitions)
    if (log.state != "unknown") logs.emplace(log.at, &log);

  std::vector<checked_partition> partitions;
  for (const auto& topic : topics)
    if (const auto raw = parse_uuid(topic.id); raw && !is_internal_topic(topic.name))
      for (const auto& partition : topic.partitions)
        partitions.push_back(
            {{topic.name, partition.index}, {topic_id{*raw}, partition_id{partition.index}}, {}});
  std::map<partition_key, std::string> problems;
  for (size_t done = 0; done < partitions.size(); done += chain_checks_max) {
    const auto part =
        std::span{partitions}.subspan(done, std::min(chain_checks_max, partitions.size() - done));
    PESSOA_CHECK(read_origins(archives, archive, part, problems));
  }
  std::vector<std::string> unreadable;
  for (const auto& partition : partitions)
    if (const auto problem = problems.find(partition.key); problem != problems.end())
      unreadable.push_back(joined(checked_name(partition.at), ": ", problem->second));
  std::erase_if(partitions,
                [&](const checked_partition& partition) { return problems.contains(partition.key); });
  for (auto& partition : partitions)
    if (const auto log = logs.find(partition.at); log != logs.end())
      partition.origin.start = std::max(partition.origin.start, offset{log->second->log_start});
  PESSOA_CHECK(check_archived_partitions(archives, archive, partitions));

  std::set<int32_t> restarts;
  for (auto& partition : partitions)
    if (const auto log = logs.find(partition.at);
        log != logs.end() && compare_with_leader(partition, *log->second))
      restarts.insert(log->second->leader);
  auto out = findings_of(partitions);
  out.restarts = std::move(restarts);
  out.problems.insert(out.problems.end(), unreadable.begin(), unreadable.end());
  if (!partitions_only) PESSOA_CHECK(check_catalog_and_groups(archives, archive, out.problems));
  return out;
}

std::string remedy_for_partitions(const archive_findings& found) {
  constexpr size_t commands_max = 5;
  // First, because a give-up uploads an object behind the missing ones, and their records are then never uploaded again.
  if (!found.restarts.empty()) {
    std::vector<std::string> nodes;
    nodes.reserve(found.restarts.size());
    for (const auto node : found.restarts)
      nodes.push_back(joined("node ", node));
    return "put the objects back; or restart " + program::join(nodes, ", ")
           + " before the next upload, so that the newest records are uploaded again. Then verify again";
  }
  if (found.give_ups.empty())
    return "put the objects back. If they are gone for good, remove a damaged newest object, and the receipt "
           "that names it";
  auto commands = found.give_ups;
  if (commands.size() > commands_max) {
    commands.resize(commands_max);
    commands.emplace_back("and so on");
  }
  return "put the objects back. If they are gone for good, first copy all readable records below the offset "
         "of --before, "
         "also those that only the disks have. Then delete them all with "
         + program::join(commands, ", ");
}

} // namespace

client::result<void> check_archived_partitions(const client::archive_access& archives,
                                               const archive_id& archive,
                                               std::vector<checked_partition>& partitions,
                                               const std::function<void(uint64_t done)>& progress) {
  std::map<partition_key, checked_partition*> begun;
  std::vector<chain_check> running;
  for (auto next = partitions.begin(); next != partitions.end() || !running.empty();) {
    for (; next != partitions.end() && running.size() < chain_checks_max; ++next) {
      running.push_back({next->key, next->origin.object});
      begun.emplace(next->key, &*next);
    }
    if (progress) progress(static_cast<uint64_t>(next - partitions.begin()) - running.size());
    PESSOA_TRY(running, archives.check_chains(archive, running));
    for (const auto& check : running)
      if (check.is_finished())
        PESSOA_CHECK(take_finished_check(archives, archive, check, *begun.at(check.partition)));
    std::erase_if(running, [](const chain_check& check) { return check.is_finished(); });
  }
  return {};
}

archive_findings findings_of(const std::vector<checked_partition>& partitions) {
  archive_findings out;
  for (const auto& partition : partitions) {
    out.objects += partition.objects;
    out.bytes += partition.bytes;
    for (const auto& gap : partition.gaps)
      out.problems.push_back(joined(checked_name(partition.at), ": ",
                                    describe_gap(gap, partition.local_start.value_or(gap.end))));
    if (const auto end = end_to_give_up(partition); end > partition.origin.start)
      out.give_ups.push_back(cited(
          command_for("bucket give-up", partition.at.topic, "-p", partition.at.partition, "--before", end)));
  }
  return out;
}

client::result<archive_findings> check_own_archive(const client::cluster& cluster,
                                                   const std::vector<client::topic_info>& topics) {
  auto found = check_against_logs(cluster, topics, /*partitions_only=*/false);
  if (!found) return with_bucket_hint(found.error());
  return found;
}

std::string archive_problem_of(const client::cluster& cluster, const client::topic_partition& at) {
  auto described = client::admin{cluster}.describe_topic(at.topic);
  if (!described) return "";
  std::erase_if(described->topic.partitions, [&](const auto& one) { return one.index != at.partition; });
  const auto found = check_against_logs(cluster, {described->topic}, /*partitions_only=*/true);
  return found && !found->problems.empty() ? found->problems.front() : "";
}

std::string remedy_for(const archive_findings& found) {
  const auto count = [&found](std::string_view subject) {
    return std::ranges::count_if(found.problems,
                                 [subject](const std::string& one) { return one.starts_with(subject); });
  };
  const auto of_catalog = count(catalog_subject), of_groups = count(groups_subject);
  std::vector<std::string> remedies;
  if (of_catalog + of_groups < std::ssize(found.problems)) remedies.push_back(remedy_for_partitions(found));
  if (of_catalog > 0)
    remedies.emplace_back("no restore is possible without the catalog: put it back, or have it written anew "
                          "with 'pessoa bucket claim --yes'");
  if (of_groups > 0)
    remedies.emplace_back("put the object of the groups back, or restart the nodes one by one, so that they "
                          "save the offsets anew");
  return program::join(remedies, "; ");
}

client::error with_bucket_hint(client::error why) {
  if (why.code == ec::unsupported_version)
    return with_hint(std::move(why), "use a newer release on all nodes");
  if (why.code == ec::denied)
    return with_hint(std::move(why),
                     "you need the right to alter the cluster, and the nodes' key must be allowed to "
                     "list and read the bucket; 'pessoa bucket' says whether it is");
  if (why.code != ec::invalid_config && why.code != ec::timed_out) return why;
  return with_hint(std::move(why),
                   "'pessoa bucket' says whether the nodes can use the bucket: correct their --bucket or "
                   "the store, and run the command again");
}

} // namespace pessoa::backup
