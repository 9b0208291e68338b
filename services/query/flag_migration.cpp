#include "services/query/flag_migration.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/shell_word.hpp"
#include "services/query/flag_totals.hpp"
#include "services/query/stored_state.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/changelog_entry.hpp"
#include "services/streams/core/event_time.hpp"
#include "services/streams/worker/topic_setup.hpp"

#include <algorithm>
#include <ranges>
#include <thread>

namespace pessoa::query {

namespace {

constexpr const char* by_key_name = "by-key";
constexpr std::string_view codec_words = "; codec version 1; ", key_encoding_words = "; with --encode-keys";
constexpr int migration_attempts_max = 5;

// The words of the stream library, and the tag behind them.
std::pair<std::string, std::string> split_definition(const streams::topology_record& record,
                                                     const char* name) {
  const auto found = record.names.find(name);
  const auto text = found != record.names.end() ? found->second.definition : "";
  const auto at = text.find(codec_words);
  return {text.substr(0, at), at == std::string::npos ? "" : text.substr(at + codec_words.size())};
}

std::string key_encoding_in(const std::string& tag) {
  return tag.substr(std::min(tag.size(), tag.find(key_encoding_words)));
}

std::optional<std::string> computed_key_of(const streams::topology_record& record) {
  constexpr std::string_view label = "key ";
  const auto tag = split_definition(record, by_key_name).second;
  return tag.starts_with(label) ? std::optional{tag.substr(label.size())} : std::nullopt;
}

bool has_computed_key(const streams::topology_record& record) { return computed_key_of(record).has_value(); }

bool has_repartition_of_flags(const streams::topology_record& record) {
  return has_computed_key(record) || split_definition(record, by_key_name).second == "the record's own key";
}

class flag_migration {
public:
  flag_migration(const client::cluster& cluster, const sql::plan& plan, const sql_topology& topology,
                 stream_schemas& schemas, const flag_application& application, const line_sink& say)
      : cluster_(cluster), plan_(plan), topology_(topology), schemas_(schemas), application_(application),
        say_(say), changelog_(streams::changelog_topic(application.name, totals_name)),
        former_repartition_(joined(application.name, '.', by_key_name, ".repartition")),
        repartition_(joined(application.name, '.', groups_name, ".repartition")) {}

  client::result<void> run() {
    // It fences a worker that does the same, and what that has committed is then read.
    auto settings = cluster_.settings();
    PESSOA_CHECK(settings.set("transactional.id", first_groups_task(application_.name)));
    PESSOA_TRY(auto writer, client::producer::create(cluster_, settings));
    PESSOA_CHECK(writer.begin_transaction());
    PESSOA_TRY(const bool has_workers, read_group());
    PESSOA_TRY(earlier_, streams::fetch_record(cluster_, application_.name));
    if (!has_state_of_flags(earlier_)) return writer.abort_transaction();
    if (has_workers)
      throw sql::query_failure{ec::invalid_config,
                               "workers of " + application_.name + " still run with flags",
                               "stop them first; one that was killed counts until its session has expired"};
    if (earlier_.names.contains(totals_name) != plan_.grouping.has_value() || plan_.stream_join)
      throw sql::query_failure{ec::invalid_config,
                               joined(application_.name, " has run ",
                                      plan_.grouping ? "without an aggregate" : "with other operators"),
                               "write a statement that does what its flags did"};
    PESSOA_CHECK(read_waiting());
    PESSOA_CHECK(plan_.grouping ? move_groups() : finish_waiting());
    for (const auto& [topic, record] : records_)
      PESSOA_CHECK(writer.send(topic, record, {}));
    if (!offsets_.empty()) PESSOA_CHECK(writer.send_offsets(application_.name, offsets_));
    PESSOA_CHECK(writer.commit_transaction());
    say_(joined(application_.name, " goes on in SQL; groups and windows carried over: ", moved_groups_));
    return {};
  }

private:
  using entry_place = std::pair<int32_t, std::string>; // a partition and a key

  // Returns whether it has members.
  client::result<bool> read_group() {
    const auto group = client::admin{cluster_}.describe_group(application_.name);
    if (!group) return group.error().code == ec::not_found ? client::result<bool>{false} : group.error();
    for (const auto& each : group->offsets)
      if (each.at.topic == former_repartition_) committed_[each.at.partition] = each.committed;
    return !group->members.empty();
  }

  client::result<void> read_waiting() {
    if (!earlier_.names.contains(by_key_name)) return {};
    PESSOA_CHECK(read_state(cluster_, former_repartition_, say_, [this](const client::received& record) {
      if (record.offset < committed_[record.partition]) return;
      offsets_[{former_repartition_, record.partition}] = record.offset + 1;
      if (record.key) {
        waiting_.push_back(record.to_record());
        waiting_.back().partition = record.partition;
      } else if (const auto mark = streams::mark::decode(record.value.value_or(""))) {
        auto& time = marks_.try_emplace(mark->task, mark->time).first->second;
        time = std::max(time, mark->time);
      }
    }));
    return {};
  }

  // A payload follows an equals sign.
  static std::optional<std::string> payload_of(const client::record& waiting) {
    return waiting.value.value_or("").empty() ? std::nullopt : std::optional{waiting.value->substr(1)};
  }

  // Without an aggregate, they are finished results.
  client::result<void> finish_waiting() {
    for (auto& each : waiting_) {
      each.key = schemas_.encoded_key(each.key.value());
      each.value = payload_of(each);
      each.partition.reset();
      std::erase_if(each.headers, [](const auto& header) {
        return std::ranges::contains(stale_id_headers(true, true), header.key);
      });
      records_.emplace_back(application_.target, std::move(each));
    }
    return {};
  }

  client::result<void> move_groups() {
    const auto output = cluster_.topic(application_.target);
    if (!output && output.error().code != ec::unknown_topic) return output.error();
    replaces_results_ = output && client::is_compacted(*output);
    partitions_ = earlier_.names.at(totals_name).partitions;
    check_inputs();
    PESSOA_CHECK(redefine());
    totals_.emplace(plan_, split_definition(earlier_, totals_name).second);
    totals_->check_key(computed_key_of(earlier_));
    std::map<entry_place, streams::changelog_entry> entries;
    PESSOA_CHECK(read_state(cluster_, changelog_, say_, [&entries](const client::received& record) {
      const entry_place place{record.partition, record.key.value_or("")};
      record.value ? void(entries[place] = streams::changelog_entry::decode(*record.value))
                   : void(entries.erase(place));
    }));
    for (const auto& [place, entry] : entries)
      if (place.second == "t")
        times_[place.first] = entry.time;
      else
        records_.emplace_back(changelog_, client::record{.key = place.second, .partition = place.first});
    for (const auto& [place, entry] : entries)
      if (place.second != "t") move_entry(place.second, entry);
    move_waiting();
    if (has_computed_key(earlier_))
      totals_->check_spellings(stored_keys_ | std::views::values | std::ranges::to<std::vector>());
    for (int32_t partition = 0; partition < partitions_; ++partition)
      offsets_[{repartition_, partition}] = 0;
    const auto created = client::admin{cluster_}.create_topic(
        {repartition_, partitions_, application_.replicas, streams::internal_settings(false)});
    return created || created.error().code == ec::topic_exists ? client::result<void>{} : created.error();
  }

  // The stages stay for the worker to record, which takes a recorded topic for one that a restore has brought back.
  client::result<void> redefine() {
    PESSOA_TRY(const auto planned, streams::plan::make(topology_.application().internals()));
    const auto wanted =
        streams::topology_record::of(*planned, std::vector(planned->stages.size(), partitions_));
    const auto [windows, tag] = split_definition(wanted, totals_name);
    const auto [former_windows, former_tag] = split_definition(earlier_, totals_name);
    if (windows != former_windows || key_encoding_in(tag) != key_encoding_in(former_tag))
      throw sql::query_failure{
          ec::invalid_config,
          joined("the statement does not fit the stored state:\n  it was: ", former_windows,
                 key_encoding_in(former_tag), "\n  it is:  ", windows, key_encoding_in(tag)),
          "give the former windows, --grace, --time-zone and --encode-keys; days in UTC are '24 hours'"};
    auto next = earlier_;
    next.statement = wanted.statement;
    next.types = wanted.types;
    next.names.at(totals_name).definition = wanted.names.at(totals_name).definition;
    next.names[groups_name] = wanted.names.at(groups_name);
    for (auto& each : earlier_.changes_to(next))
      records_.emplace_back(streams::topology_topic(application_.name), std::move(each));
    PESSOA_TRY(const auto input, cluster_.topic(plan_.sources.front().topic));
    input_tasks_ = static_cast<int32_t>(input.partitions.size());
    return {};
  }

  sql::values keys_of(const std::string& stored) {
    auto text = stored;
    if (!has_computed_key(earlier_) && schemas_.decoding.parts().keys) {
      const auto decoded =
          schemas_.decoding.to_text(client::received{.topic = plan_.sources.front().topic, .key = stored});
      if (!decoded) throw sql::query_failure{decoded.error()};
      text = decoded->key.value();
    }
    auto keys = totals_->keys_of(text);
    if (const auto& other =
            stored_keys_.try_emplace(sql::group_key(*plan_.grouping, keys), stored).first->second;
        other != stored)
      throw sql::query_failure{
          ec::invalid_config,
          joined("the stored groups ", sql::describe(other), " and ", sql::describe(stored), " would be one"),
          "group by their text, as in GROUP BY x::text"};
    return keys;
  }

  void check_inputs() const {
    for (const auto& source : plan_.sources)
      if (!earlier_.stages.empty() && std::ranges::none_of(earlier_.stages, [&source](const auto& stage) {
            return std::ranges::contains(stage.inputs, source.topic);
          }))
        throw sql::query_failure{ec::invalid_config,
                                 joined(application_.name, " has not read topic ", source.topic),
                                 "name the topics of --from"};
  }

  [[nodiscard]] int32_t partition_of(const std::string& group_key) const {
    return partition_of_key(as_bytes(group_key), partitions_).value();
  }

  void move_entry(const std::string& former, streams::changelog_entry entry) {
    constexpr size_t length_bytes = 2, time_bytes = 8;
    const char space = former.at(0);
    const bool is_session = space == 's';
    const size_t begin = space == 'v' ? 1 : is_session ? 1 + length_bytes : window_prefix_bytes;
    const auto stored_key = former.substr(begin, former.size() - begin - (is_session ? time_bytes : 0));
    const auto keys = keys_of(stored_key);
    const auto group_key = sql::group_key(*plan_.grouping, keys);
    auto key = former.substr(0, begin) + group_key;
    if (is_session) {
      streams::begin_key(key, space, group_key);
      key += former.substr(former.size() - time_bytes);
    }
    if (space == 'x') first_due_ = std::min(first_due_, streams::read_sortable(former, 1));
    if (entry.value) {
      const sql_topology::stored_group group{totals_->group_of(keys, *entry.value), space == 'v'};
      if (space == 'v') replace_result(schemas_.encoded_key(stored_key), group);
      entry.value = group.encode();
      ++moved_groups_;
    }
    records_.emplace_back(
        changelog_,
        client::record{.key = std::move(key), .value = entry.encode(), .partition = partition_of(group_key)});
  }

  // Under another key, the former result would stay beside the next.
  void replace_result(const std::string& former_key, const sql_topology::stored_group& group) {
    if (!replaces_results_) return;
    for (auto& result : topology_.result_of(group, {}))
      if (result.key != former_key) {
        // The deletions come first, because another group may get that key.
        records_.emplace_front(application_.target, client::record{.key = former_key});
        records_.emplace_back(application_.target,
                              client::record{std::move(result.key), std::move(result.value)});
      }
  }

  [[nodiscard]] bool was_late(const client::record& waiting) const {
    const auto* window = plan_.window();
    const auto now = times_.find(waiting.partition.value());
    if (window == nullptr || now == times_.end()) return false;
    auto first_end = window->is_session ? waiting.timestamp_ms.value() + window->size_ms + 1 : INT64_MAX;
    if (!window->is_session)
      sql::for_each_window(
          *window, plan_.zone, waiting.timestamp_ms.value(),
          [&first_end](sql::window_bounds each) { first_end = std::min(first_end, each.end_ms); });
    return first_end + application_.grace.count() <= now->second;
  }

  // Groups change their partitions, whose event times differ. All begin at the least, so that no window closes before its
  // waiting records. Marks then lead to the greatest, so that none opens again.
  void move_waiting() {
    const auto late = std::ranges::stable_partition(
        waiting_, [this](const client::record& each) { return !was_late(each); });
    std::for_each(waiting_.begin(), late.begin(), std::bind_front(&flag_migration::move_record, this));
    if (plan_.window() != nullptr) carry_time();
    std::ranges::for_each(late, std::bind_front(&flag_migration::move_record, this));
  }

  void move_record(client::record waiting) {
    const auto payload = payload_of(waiting);
    if (!payload) return;
    const auto input = totals_->input_of(keys_of(waiting.key.value()), *payload);
    waiting.key = sql::group_key(*plan_.grouping, input);
    sql::append_values(waiting.value.emplace(), input);
    waiting.partition = partition_of(*waiting.key);
    records_.emplace_back(repartition_, std::move(waiting));
  }

  void carry_time() {
    auto least = streams::never, greatest = streams::no_time;
    for (int32_t partition = 0; partition < partitions_; ++partition) {
      const auto time = times_.contains(partition) ? times_.at(partition) : streams::no_time;
      least = std::min(least, time);
      greatest = std::max(greatest, time);
    }
    if (!earlier_.names.contains(by_key_name) && first_due_ <= greatest && least < greatest)
      throw sql::query_failure{
          ec::invalid_config, "windows are open in one partition that have closed in another",
          "let the earlier release close them while the input rests, with --close-when-idle"};
    for (int32_t partition = 0; partition < partitions_; ++partition) {
      records_.emplace_back(changelog_, client::record{.key = "t",
                                                       .value = streams::changelog_entry{least}.encode(),
                                                       .partition = partition});
      for (int32_t task = 0; task < input_tasks_; ++task) {
        const auto time = std::max(greatest, marks_.contains(task) ? marks_.at(task) : streams::no_time);
        records_.emplace_back(repartition_,
                              client::record{.value = streams::mark{task, input_tasks_, time}.encode(),
                                             .partition = partition});
      }
    }
  }

  const client::cluster& cluster_;
  const sql::plan& plan_;
  const sql_topology& topology_;
  stream_schemas& schemas_;
  const flag_application& application_;
  const line_sink& say_;
  std::string changelog_, former_repartition_, repartition_;
  streams::topology_record earlier_;
  std::optional<flag_totals> totals_;
  int32_t partitions_ = 0, input_tasks_ = 0;
  bool replaces_results_ = false;
  std::map<int32_t, int64_t> committed_, times_;   // by partition
  std::map<int32_t, int64_t> marks_;               // by task, of those that wait
  std::vector<client::record> waiting_;            // in the former repartition
  std::map<std::string, std::string> stored_keys_; // by the keys of their groups
  int64_t first_due_ = streams::never;
  size_t moved_groups_ = 0;
  std::deque<std::pair<std::string, client::record>> records_; // with their topics
  std::map<client::topic_partition, int64_t> offsets_;
};

} // namespace

bool has_state_of_flags(const streams::topology_record& record) {
  const auto columns = split_definition(record, totals_name).second;
  const bool has_totals = columns.contains('=') && !record.names.contains(groups_name);
  const size_t own_names = (has_totals ? 1 : 0) + (has_repartition_of_flags(record) ? 1 : 0);
  return own_names > 0 && own_names == record.names.size();
}

client::result<void> migrate_flags(const client::cluster& cluster, const sql::plan& plan,
                                   sql_topology& topology, stream_schemas& schemas,
                                   const flag_application& application,
                                   const streams::topology_record& earlier, const line_sink& say) {
  const auto start_over = "start over with: " + command_for("streams reset", application.name, "--yes");
  try {
    for (int attempt = 1; has_state_of_flags(earlier); ++attempt) {
      auto done = flag_migration{cluster, plan, topology, schemas, application, say}.run();
      if (done) break;
      if (done.error().code != ec::producer_fenced || attempt == migration_attempts_max) return done;
      std::this_thread::sleep_for(std::chrono::seconds{attempt * attempt});
    }
  } catch (sql::query_failure& failure) {
    if (failure.why.code == ec::invalid_config) failure.why.hint += "; or " + start_over;
    return failure.why;
  } catch (const streams::task_failure& failure) {
    return failure.why;
  } catch (const std::exception& e) {
    return sql::query_failure{
        ec::invalid_config, joined("the state of ", application.name, " cannot be carried over: ", e.what()),
        "write a statement that does what its flags did; or " + start_over}
        .why;
  }
  if (has_repartition_of_flags(earlier)) topology.forget(by_key_name);
  return {};
}

} // namespace pessoa::query
