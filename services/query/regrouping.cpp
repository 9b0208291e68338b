#include "services/query/regrouping.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/shell_word.hpp"
#include "services/query/stored_state.hpp"
#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/changelog_entry.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/core/store.hpp"

#include <algorithm>

namespace pessoa::query {

namespace {

using stored_group = sql_topology::stored_group;

class regrouping {
public:
  regrouping(const client::cluster& cluster, const sql::plan& plan, const sql_topology& topology,
             const earlier_state& earlier, const line_sink& say)
      : cluster_(cluster), plan_(plan), grouping_(*plan.grouping), window_(plan.window()),
        topology_(topology), earlier_(earlier), say_(say),
        changelog_(streams::changelog_topic(earlier.application, totals_name)),
        repartition_(joined(earlier.application, '.', groups_name, ".repartition")) {
    for (const auto& each : grouping_.keys)
      composite_keys_.push_back(
          with_composite_keys(make_column(each.of, 0, 0, {}, {}, each.described), {plan.zone, {}, {}}));
  }

  client::result<void> run() {
    PESSOA_CHECK(find_changes());
    if (new_keys_.empty()) return {};
    if (has_workers_)
      return sql::query_failure{ec::invalid_config,
                                "running workers of " + earlier_.application
                                    + " keep groups apart that are now one",
                                "stop them first; one that was killed counts until its session has expired"}
          .why;
    // It fences a worker that does the same, and what that has committed is then read.
    auto settings = cluster_.settings();
    PESSOA_CHECK(settings.set("transactional.id", first_groups_task(earlier_.application)));
    PESSOA_TRY(auto writer, client::producer::create(cluster_, settings));
    PESSOA_CHECK(writer.begin_transaction());
    PESSOA_CHECK(find_changes());
    PESSOA_CHECK(read_groups(
        [this](const stored_group& group) { return new_keys_.contains(present_key(group.totals.keys)); }));
    merge_groups();
    PESSOA_CHECK(move_pending());
    for (const auto& [topic, record] : records_)
      PESSOA_CHECK(writer.send(topic, record, {}));
    if (!pending_ends_.empty()) PESSOA_CHECK(writer.send_offsets(earlier_.application, pending_ends_));
    PESSOA_CHECK(writer.commit_transaction());
    say_(joined("groups that have got the keys of this release: ", new_keys_.size()));
    return {};
  }

private:
  struct entry {
    int32_t partition;
    std::string key; // in the changelog
    int64_t time;
    stored_group group;
  };

  // In place, for the first of these values.
  void respell(sql::values& row) const {
    for (size_t i = 0; i < grouping_.keys.size(); ++i) {
      const auto& key = grouping_.keys[i];
      if (!is_untyped(key)) continue;
      if (earlier_.rules == 1 && !key.members.empty()) {
        const auto* text = std::get_if<std::string>(&row[i]);
        const bool is_null =
            text != nullptr && text->empty() && !key.label.empty() && key.members.front()->is_never_empty;
        row[i] = is_null ? sql::value{} : respell_time(row[i], plan_.zone);
      }
      row[i] = composite_keys_[i].evaluate({&row[i]});
    }
  }

  [[nodiscard]] std::string present_key(sql::values row) const {
    respell(row);
    return sql::group_key(grouping_, row);
  }

  [[nodiscard]] bool has_changed(const sql::values& row) const {
    return present_key(row) != sql::group_key(grouping_, row);
  }

  [[nodiscard]] bool has_sessions() const { return window_ != nullptr && window_->is_session; }

  // Replaces `entries_`.
  client::result<void> read_groups(const std::function<bool(const stored_group&)>& is_wanted) {
    entries_.clear();
    const char space = window_ == nullptr ? 'v' : has_sessions() ? 's' : 'x';
    const auto visit = [&](const client::received& record) {
      if (!record.key || !record.key->starts_with(space)) return;
      std::pair place{record.partition, std::string{*record.key}};
      entries_.erase(place);
      if (!record.value) return;
      const auto stored = streams::changelog_entry::decode(*record.value);
      if (auto group = stored_group::decode(stored.value.value_or("")); is_wanted(group))
        entries_[place] = {place.first, place.second, stored.time, std::move(group)};
    };
    PESSOA_TRY(const auto topic, read_state(cluster_, changelog_, say_, visit));
    partitions_ = static_cast<int32_t>(topic.partitions.size());
    return {};
  }

  // The records that are on their way to the groups.
  client::result<void> read_pending(const record_visitor& visit) {
    PESSOA_CHECK(read_state(cluster_, repartition_, say_, [&](const client::received& record) {
      if (record.offset >= committed_[record.partition]) visit(record);
    }));
    return {};
  }

  static sql::values input_in(const client::received& pending) {
    sql::values out;
    auto bytes = pending.value.value_or("");
    sql::take_values(bytes, out);
    return out;
  }

  client::result<void> find_changes() {
    const auto group = client::admin{cluster_}.describe_group(earlier_.application);
    if (!group && group.error().code != ec::not_found) return group.error();
    has_workers_ = group && !group->members.empty();
    for (const auto& each : group ? group->offsets : std::vector<client::group_offset>{})
      if (each.at.topic == repartition_) committed_[each.at.partition] = each.committed;
    new_keys_.clear();
    PESSOA_CHECK(read_groups([this](const stored_group& each) { return has_changed(each.totals.keys); }));
    for (const auto& [place, each] : entries_)
      new_keys_.insert(present_key(each.group.totals.keys));
    return read_pending([this](const client::received& record) {
      if (record.key && has_changed(input_in(record))) new_keys_.insert(present_key(input_in(record)));
    });
  }

  static int64_t session_end(const entry& of) { return streams::read_sortable(of.key, of.key.size() - 8); }

  // Whether both belong into one entry. Requires: they have the same key now, and `next` does not begin earlier.
  [[nodiscard]] bool meet(const entry& merged, const entry& next) const {
    if (has_sessions()) return next.time <= session_end(merged) + window_->size_ms;
    return window_ == nullptr
           || merged.key.starts_with(std::string_view{next.key}.substr(0, window_prefix_bytes));
  }

  [[nodiscard]] std::string entry_key(const entry& former, const std::string& group_key, int64_t last) const {
    if (!has_sessions())
      return former.key.substr(0, window_ != nullptr ? window_prefix_bytes : 1) + group_key;
    std::string out;
    streams::begin_key(out, 's', group_key);
    streams::append_sortable(out, last);
    return out;
  }

  void merge_groups() {
    std::map<std::string, std::vector<entry>> by_key;
    for (auto& [place, each] : entries_) {
      records_.emplace_back(changelog_, client::record{.key = each.key, .partition = each.partition});
      const bool has_result = window_ == nullptr && each.group.is_visible,
                 moves = has_changed(each.group.totals.keys);
      if (has_result && moves)
        for (auto& result : topology_.result_of(each.group, {}))
          records_.emplace_back(earlier_.target, client::record{.key = std::move(result.key)});
      each.group.was_visible = has_result && !moves;
      respell(each.group.totals.keys);
      by_key[sql::group_key(grouping_, each.group.totals.keys)].push_back(std::move(each));
    }
    for (auto& [key, parts] : by_key) {
      std::ranges::sort(parts, [this](const entry& a, const entry& b) {
        if (has_sessions()) return a.time < b.time;
        // The merged group has the spelling of its first part, so one whose result stays comes first.
        return std::tie(b.group.was_visible, a.key) < std::tie(a.group.was_visible, b.key);
      });
      for (auto next = parts.begin(); next != parts.end();) {
        auto merged = *next;
        merged.key = entry_key(*next, key, has_sessions() ? session_end(*next) : 0);
        for (++next; next != parts.end() && meet(merged, *next); ++next) {
          merged.group.totals.merge(grouping_, next->group.totals);
          merged.group.was_visible = merged.group.was_visible || next->group.was_visible;
          if (has_sessions())
            merged.key = entry_key(merged, key, std::max(session_end(merged), session_end(*next)));
          else
            merged.time = std::max(merged.time, next->time);
        }
        store(key, std::move(merged));
      }
    }
  }

  void store(const std::string& group_key, entry merged) {
    const auto partition = partition_of_key(as_bytes(group_key), partitions_).value();
    const auto add_entry = [&](std::string key, const streams::changelog_entry& value) {
      records_.emplace_back(
          changelog_, client::record{.key = std::move(key), .value = value.encode(), .partition = partition});
    };
    if (window_ == nullptr) {
      merged.group.is_visible = merged.group.totals.satisfies_having(plan_);
      for (auto& result : topology_.result_of(merged.group, {}))
        records_.emplace_back(earlier_.target,
                              client::record{std::move(result.key), std::move(result.value)});
    }
    add_entry(merged.key, {merged.time, 0, merged.group.encode()});
    if (!has_sessions()) return;
    std::string due{'x'};
    streams::append_sortable(due, session_end(merged) + window_->size_ms + earlier_.grace.count() + 1);
    add_entry(due + group_key, {});
  }

  // All are written again, and those with new keys first, so that no mark of time overtakes them.
  client::result<void> move_pending() {
    std::vector<std::pair<std::string, client::record>> unchanged;
    PESSOA_CHECK(read_pending([&](const client::received& record) {
      pending_ends_[{repartition_, record.partition}] = record.offset + 1;
      auto copy = record.to_record();
      copy.partition = record.partition;
      const bool moves = record.key && has_changed(input_in(record));
      if (moves) {
        auto input = input_in(record);
        respell(input);
        copy.key = sql::group_key(grouping_, input);
        copy.partition = partition_of_key(as_bytes(*copy.key), partitions_).value();
        sql::append_values(copy.value.emplace(), input);
      }
      (moves ? records_ : unchanged).emplace_back(repartition_, std::move(copy));
    }));
    records_.append_range(unchanged);
    return {};
  }

  const client::cluster& cluster_;
  const sql::plan& plan_;
  const sql::grouping_plan& grouping_;
  const sql::window_plan* window_; // may be null
  const sql_topology& topology_;
  const earlier_state& earlier_;
  const line_sink& say_;
  std::string changelog_, repartition_;
  sql::expressions composite_keys_;
  int32_t partitions_ = 0;
  bool has_workers_ = false;
  std::map<int32_t, int64_t> committed_; // in the repartition
  std::set<std::string> new_keys_;
  std::map<std::pair<int32_t, std::string>, entry> entries_;
  std::vector<std::pair<std::string, client::record>> records_; // with their topics
  std::map<client::topic_partition, int64_t> pending_ends_;
};

// A waiting record whose key has changed would miss its partners.
client::result<void> check_join_keys(const client::cluster& cluster, const sql::plan& plan,
                                     const earlier_state& earlier, const line_sink& say) {
  constexpr size_t key_at = 11, key_suffix_bytes = 16;
  const auto& joined_source = plan.sources[1];
  if (std::ranges::none_of(joined_source.keys, is_untyped)) return {};
  std::set<std::string> outdated;
  const auto visit = [&](const client::received& record) {
    const auto side = std::string_view{"lr"}.find(record.key.value_or("#").front());
    if (side == std::string_view::npos) return;
    const auto place = joined(record.partition, *record.key);
    outdated.erase(place);
    if (!record.value) return;
    auto columns =
        sql_topology::side_row::decode(streams::changelog_entry::decode(*record.value).value.value_or(""))
            .row.columns;
    for (size_t slot = 0; slot < columns.size(); ++slot)
      if (earlier.rules == 1 && plan.sources[side].fields.at(slot).use.is_matched)
        columns[slot] = respell_time(columns[slot], plan.zone);
    sql::row in{};
    in.at(side) = columns.data();
    const auto key =
        sql::join_key(side == 0 ? joined_source.probe_keys : joined_source.keys, in).value_or("");
    if (key.substr(0, streams::key_bytes_max)
        != record.key->substr(key_at, record.key->size() - key_at - key_suffix_bytes))
      outdated.insert(place);
  };
  PESSOA_CHECK(read_state(cluster, streams::changelog_topic(earlier.application, matches_name), say, visit));
  if (outdated.empty()) return {};
  return sql::query_failure{
      ec::invalid_config,
      joined(outdated.size(),
             " waiting records of the join have keys that an earlier release has matched by their "
             "spelling, so they would miss their partners"),
      "let the earlier release finish them while the input rests, with --close-when-idle; or start over "
      "with: "
          + command_for("streams reset", earlier.application, "--yes")}
      .why;
}

} // namespace

client::result<void> regroup(const client::cluster& cluster, const sql::plan& plan,
                             const sql_topology& topology, const earlier_state& earlier,
                             const line_sink& say) {
  try {
    if (plan.stream_join) PESSOA_CHECK(check_join_keys(cluster, plan, earlier, say));
    if (!plan.grouping || std::ranges::none_of(plan.grouping->keys, is_untyped)) return {};
    return regrouping{cluster, plan, topology, earlier, say}.run();
  } catch (const streams::task_failure& failure) {
    return failure.why;
  } catch (const std::exception& e) {
    return sql::query_failure{
        ec::invalid_record, joined("the state of ", earlier.application, " cannot be read: ", e.what()),
        "start over with: " + command_for("streams reset", earlier.application, "--yes")}
        .why;
  }
}

} // namespace pessoa::query
