#include "services/mirror/mirror_context.hpp"

#include "schema/base/joined.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/program/values.hpp"

namespace pessoa::mirror {

int64_t mirror_time_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::string reason_of(const client::error& why) {
  return why.last_causes.empty() ? why.message : why.message + " (" + why.last_causes.back() + ")";
}

std::string summary_of(const std::vector<std::string>& problems) {
  const auto shown = std::min<size_t>(problems.size(), 3);
  const auto out = program::join(std::span{problems}.first(shown), "; ");
  return shown == problems.size() ? out : joined(out, "; and ", problems.size() - shown, " more");
}

client::result<void> delete_reports(const client::cluster& destination, const std::string& topic) {
  for (const auto group : {mirror_group, mirror_fault_group}) {
    const auto removed = client::admin{destination}.delete_group_offsets(group, topic);
    if (!removed && removed.error().code != ec::not_found) return removed.error();
  }
  return {};
}

void partition_copy::check_again() {
  constexpr std::chrono::milliseconds first_pause{50};
  constexpr uint32_t doublings_max = 6;
  phase = copy_phase::unchecked;
  ++checks;
  check_at = std::chrono::steady_clock::now() + first_pause * (1U << std::min(failures++, doublings_max));
}

void partition_copy::fail(const client::error& why, int64_t since_ms) {
  if (why.code != ec::shutting_down) progress.obstruct(reason_of(why), since_ms);
  check_again();
}

void partition_copy::succeed() {
  progress.clear_obstacle();
  failures = 0;
}

client::result<std::unique_ptr<mirror_context>> mirror_context::open(const mirror_options& options,
                                                                     program::console& term) {
  constexpr std::chrono::seconds source_timeout{15};
  PESSOA_TRY(auto source, source_cluster::open(options.from, options.from_config, source_timeout));
  PESSOA_TRY(auto to, program::resolve(options.connection, term));
  // The partitions of a source's broker are written together, so one without a leader must not be waited for long.
  to.settings.emplace("default.api.timeout.ms", "10000");
  PESSOA_TRY(auto destination, client::cluster::connect(program::settings_for(to)));
  program::announce(term, destination);
  PESSOA_TRY(auto found, source->metadata());
  if (found.cluster_id == destination.id())
    return backup::with_hint(
        {ec::invalid_argument, "the source " + options.from + " is the destination itself"},
        "name the other cluster with --from, and the one that gets the copies with -b");
  auto out = std::make_unique<mirror_context>(options, std::move(destination), std::move(source),
                                              std::move(found.cluster_id), term);
  PESSOA_TRY(const auto present, out->destination.topics());
  std::vector<std::string> names;
  for (const auto& topic : found.topics)
    if (options.selection.has(topic)) names.push_back(topic.name);
  for (const auto& topic : present)
    if (mirrors_cluster(topic, out->source_id)) names.push_back(topic.name);
  PESSOA_CHECK(backup::check_patterns(options.selection.patterns, names, "the source"));
  for (const auto group : {mirror_group, mirror_fault_group}) {
    const auto reports = client::admin{out->destination}.describe_group(group);
    if (!reports && reports.error().code == ec::group_denied) return reports.error();
  }
  return out;
}

mirror_context::mirror_context(mirror_options given, client::cluster to, std::unique_ptr<source_cluster> from,
                               std::string from_id, program::console& term)
    : options(std::move(given)), destination(std::move(to)), source(std::move(from)),
      source_id(std::move(from_id)), term_(term) {}

void mirror_context::say(const std::string& text) {
  const std::lock_guard lock{term_mutex_};
  term_.say(text);
}

void mirror_context::warn(const std::string& text) {
  const std::lock_guard lock{term_mutex_};
  term_.warn(text);
}

client::result<std::map<std::string, client::topic_info>> mirror_context::look_at_destination() {
  std::unique_lock lock{mutex};
  // Before the list, which lacks those that are created meanwhile.
  std::vector<std::shared_ptr<topic_copy>> known;
  for (const auto& [name, partitions] : copies)
    known.push_back(partitions.front()->topic);
  lock.unlock();
  PESSOA_TRY(auto listed, destination.topics());
  std::map<std::string, client::topic_info> out;
  for (auto& topic : listed)
    out.emplace(std::string{topic.name}, std::move(topic));
  for (const auto& topic : known) {
    const auto& name = topic->info.name;
    const auto found = out.find(name);
    const bool exists = found != out.end() && found->second.id == topic->info.id;
    if (exists && found->second.restoring) continue;
    lock.lock();
    const bool is_news = !std::exchange(topic->is_retired, true);
    if (is_news) copies.erase(name);
    wants_topics |= is_news && !exists;
    lock.unlock();
    changed.notify_all();
    if (is_news) say("topic " + name + (exists ? " was promoted, and is left alone" : " was deleted here"));
    // A report may have crossed the promotion. It expires by itself if this fails.
    if (is_news && exists) (void)delete_reports(destination, name);
  }
  return out;
}

void mirror_context::stop() {
  {
    const std::lock_guard lock{mutex};
    is_stopping = true;
  }
  changed.notify_all();
}

std::vector<partition_copy_ptr> mirror_context::all_partitions() const {
  std::vector<partition_copy_ptr> out;
  for (const auto& [name, partitions] : copies)
    out.insert(out.end(), partitions.begin(), partitions.end());
  return out;
}

bool mirror_context::wait(std::unique_lock<std::mutex>& lock, std::chrono::milliseconds time,
                          const std::function<bool()>& until) {
  changed.wait_for(lock, time, [&] { return is_stopping || until(); });
  return !is_stopping;
}

} // namespace pessoa::mirror
