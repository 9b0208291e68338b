#include "simulations/workload/erasure_client.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "client/rpc/admin_calls.hpp"
#include "client/rpc/compaction_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sim {

namespace {

constexpr world_time erasure_bound = 6 * second;
constexpr std::string_view secret_mark = "secret#";

// Adds the numbers of the values in all files below that path, each with a file that has it.
void find_secrets(const sim_disk& disk, const std::string& path, std::map<uint64_t, std::string>& out) {
  const auto content = disk.content(path);
  if (!content) {
    // These may outlast the bound, and a request names them.
    if (path.ends_with("/set-aside")) return;
    for (const auto& name : disk.names_in(path))
      find_secrets(disk, joined(path, '/', name), out);
    return;
  }
  const auto text = as_text(*content);
  for (auto at = text.find(secret_mark); at != std::string_view::npos; at = text.find(secret_mark, at + 1)) {
    const auto rest = text.substr(at + secret_mark.size(), 24);
    uint64_t value = 0;
    const auto digits = std::from_chars(rest.data(), rest.data() + rest.size(), value).ptr - rest.data();
    if (rest.substr(static_cast<size_t>(digits)).starts_with('!')) out.emplace(value, path);
  }
}

} // namespace

std::optional<std::map<std::string, std::string>> erasure_client::topic_settings(const std::string& name) {
  if (name != bounded_topic && name != requested_topic) return std::nullopt;
  // Only the bound and requests make a round due.
  std::map<std::string, std::string> out{
      {"cleanup.policy", "compact"}, {"index.keys", "true"}, {"min.cleanable.dirty.ratio", "1"}};
  if (name == bounded_topic) out["max.compaction.lag.ms"] = std::to_string(erasure_bound / millisecond);
  return out;
}

void erasure_client::start() {
  auto made = std::make_shared<client::producer_engine>(process_.core(), process_.config());
  process_.core()->add(made);
  made->start([this, made](const client::result<void>& started) {
    if (started) {
      producer_ = made;
      write_next();
      watch_bound();
      return request();
    }
    made->end(started.error());
    process_.core()->remove(made.get());
    if (!has_ended_) process_.after(200 * millisecond, [this] { start(); });
  });
}

void erasure_client::end() {
  is_stopped_ = has_ended_ = true;
  process_.loop().enter([this] {
    if (!producer_) return;
    producer_->end({ec::shutting_down, "the workload is over"});
    process_.core()->remove(std::exchange(producer_, nullptr).get());
  });
}

std::optional<std::string> erasure_client::open() const {
  if (unanswered_ > 0) return "changes of the erased tables wait for their answer";
  if (!requested_.replaced.empty()) return "no requested compaction has ended";
  if (!bounded_.replaced.empty()) return "the cluster has not been whole for max.compaction.lag.ms";
  return std::nullopt;
}

// -- writing ---

void erasure_client::write_next() {
  auto& random = world_.random().workload;
  if (is_stopped_) {
    // No record follows these, so nothing else would bring their segments into a round.
    process_.after(erasure_bound, [this] { delete_records(bounded_); });
    return delete_records(requested_);
  }
  auto& to = chance(random, 50) ? bounded_ : requested_;
  const auto key = joined("key", between(random, 1, 20));
  const auto value = chance(random, 15) ? std::nullopt : std::optional{next_value_++};
  const auto text = joined(secret_mark, value.value_or(0), '!');
  client::record_ref record;
  record.key = key;
  if (value) record.value = text;
  ++unanswered_;
  const auto answered = [this, &to, key, value](const client::result<client::delivery>& done) {
    --unanswered_;
    if (done) note(to, key, {done->partition, done->offset, value});
  };
  if (const auto taken = producer_->append(to.name, record, answered); !taken) answered(taken.error());
  if (random.below(200) == 0) delete_records(to);
  process_.after(around(random, 20 * millisecond), [this] { write_next(); });
}

void erasure_client::note(table& in, const std::string& key, const version& written) {
  ++acknowledged_;
  const auto [known, is_new] = in.newest.try_emplace(key, written);
  if (is_new) return;
  const auto older = written.offset < known->second.offset ? written : std::exchange(known->second, written);
  if (older.value) in.replaced.emplace(*older.value, world_.now());
}

// Up to a record of the first key's partition, which is mostly inside a segment.
void erasure_client::delete_records(table& in) {
  if (in.newest.empty() || has_ended_) return;
  const auto first_kept = in.newest.begin()->second;
  process_.run(client::delete_records(*process_.core(), {in.name, first_kept.partition}, first_kept.offset)
                   .then([this, &in, first_kept](const client::result<int64_t>& start) {
                     for (auto& [key, known] : in.newest)
                       if (start && known.partition == first_kept.partition && known.offset < *start
                           && known.value)
                         in.replaced.emplace(*std::exchange(known.value, std::nullopt), world_.now());
                   }));
}

// -- searching ---

bool erasure_client::is_whole() const {
  return std::ranges::all_of(world_.nodes(), [](const node_place& node) {
    if (!node.ready()) return false;
    const auto routes = node.environment()->routes->load();
    const auto* topic = routes->find(bounded_topic);
    if (topic == nullptr || routes->controller == node_id{-1}) return false;
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      if (const auto& each = topic->partitions[i]; each.leader == node_id{-1} || each.move != nullptr
                                                   || each.offline || each.isr.size() < each.replicas.size())
        return false;
    return true;
  });
}

void erasure_client::watch_bound() {
  if (whole_since_ && !is_whole()) whole_since_ = world_.now();
  if (const auto due = world_.now() - erasure_bound; whole_since_ && *whole_since_ <= due)
    search(bounded_, due, bound_check);
  process_.after(500 * millisecond, [this] { watch_bound(); });
}

void erasure_client::request() {
  process_.after(around(world_.random().workload, 2 * second), [this] {
    if (requested_.replaced.empty()) return request();
    process_.run(
        process_.core()
            ->topic(requested_topic)
            .then([this](const client::result<client::known_topic>& topic) -> kj::Promise<void> {
              if (!topic) return request(), kj::READY_NOW;
              return client::compact_on_nodes(*process_.core(), topic->info, std::chrono::seconds{3})
                  .then([this, began = world_.now()](const client::result<compaction_progress>& progress) {
                    if (progress) judge_request(*progress, began);
                    request();
                  });
            }));
  });
}

void erasure_client::judge_request(const compaction_progress& progress, world_time began) {
  if (!std::ranges::all_of(progress.remnants, [](const remnant& each) { return each.kind == "set-aside"; }))
    return world_.say("the requested compaction names: " + progress.remnants.front().message);
  PESSOA_PROBE("compacted_on_request");
  search(requested_, began - 1, request_check);
}

void erasure_client::search(table& of, world_time time, const char* check) {
  const auto is_due = [time](const auto& each) { return each.second <= time; };
  if (std::ranges::none_of(of.replaced, is_due)) return;
  for (const auto& node : world_.nodes()) {
    std::map<uint64_t, std::string> found;
    find_secrets(node.disk(), node.settings().data, found);
    for (const auto& [value, path] : found)
      if (const auto known = of.replaced.find(value); known != of.replaced.end() && is_due(*known))
        return world_.fail(check, joined(node.name(), " has ", secret_mark, value, " of ", of.name, " in ",
                                         path, ", ", (world_.now() - known->second) / millisecond,
                                         " ms after it was replaced"));
  }
  std::erase_if(of.replaced, is_due);
}

} // namespace pessoa::sim
