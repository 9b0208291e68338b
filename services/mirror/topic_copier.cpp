#include "services/mirror/topic_copier.hpp"

#include "pessoa/bucket_admin.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/backup/ownership_restore.hpp"
#include "services/backup/report.hpp"
#include "services/mirror/foreign_schemas.hpp"
#include "services/mirror/hidden_names.hpp"
#include "services/mirror/log_comparison.hpp"
#include "services/mirror/partition_check.hpp"
#include "services/reports/mirror_status.hpp"

namespace pessoa::mirror {

namespace {

using setting_map = std::map<std::string, std::string>;
// None: that of the copy stays as it is.
struct writer_changes {
  std::optional<client::result<client::published_columns>> columns = {};
  std::optional<topic_ownership> ownership = {};
};

class topic_copier {
public:
  topic_copier(mirror_context& mirror, missing_topics missing)
      : mirror_(mirror), admin_(mirror.destination), missing_(missing) {}

  client::result<topic_pass> run() {
    PESSOA_TRY(present_, mirror_.look_at_destination());
    for (const auto& [name, topic] : present_)
      if (reports::is_unpromoted_mirror(topic) && mirrors_cluster(topic, mirror_.source_id)
          && mirror_.options.selection.has(name))
        attach(topic);
    PESSOA_TRY(out_.source, mirror_.source->metadata());
    std::vector<const source_topic*> topics;
    std::vector<std::string> names;
    for (const auto& topic : out_.source.topics)
      if (mirror_.options.selection.has(topic) && is_to_follow(topic)) {
        topics.push_back(&topic);
        names.push_back(topic.name);
      }
    if (topics.empty()) return std::move(out_);
    PESSOA_TRY(const auto settings, mirror_.source->settings(names));
    PESSOA_TRY(const auto writers, read_writer_changes(names));
    // Settings go by name, and those of a topic that was created again must not reach the old one's copy.
    PESSOA_TRY(const auto later, mirror_.source->metadata(names));
    for (size_t i = 0; i < topics.size(); ++i) {
      const auto* again = find_source_topic(later, names[i]);
      const auto done =
          again != nullptr && again->id == topics[i]->id
              ? follow(*topics[i], settings[i], writers[i])
              : client::error{ec::leader_not_available, "it was deleted at the source meanwhile"};
      if (done) {
        const std::lock_guard lock{mirror_.mutex};
        mirror_.refused_topics.erase(names[i]);
      } else {
        note_problem(names[i], done.error());
      }
    }
    if (const auto same = check_promoted_schemas(); !same)
      note_problem(std::string{schemas_topic}, same.error());
    return std::move(out_);
  }

private:
  void note_problem(const std::string& name, client::error why) {
    if (!is_transient(why)) {
      const std::lock_guard lock{mirror_.mutex};
      mirror_.refused_topics.insert(name);
    }
    why.message = "topic " + name + ": " + reason_of(why);
    why.last_causes.clear();
    out_.problems.push_back(std::move(why));
  }

  // After its promotion each cluster gives the next ids to schemas of its own.
  client::result<void> check_promoted_schemas() {
    const std::string name{schemas_topic};
    const auto* store = find_source_topic(out_.source, name);
    if (store == nullptr || store->partitions.empty() || std::ranges::count(out_.promoted, name) == 0)
      return {};
    PESSOA_TRY(const bool has_all, has_last_record(mirror_, present_.at(name), place_in(*store, 0)));
    if (has_all) return {};
    return backup::with_hint({ec::topic_exists,
                              "the source's schemas have changed since they were promoted here, so records "
                              "with the newer ones cannot be decoded"},
                             "give --no-schemas, and decode those records with --registry URL of the source");
  }

  bool is_to_follow(const source_topic& topic) {
    const auto found = present_.find(topic.name);
    if (topic.error) {
      note_problem(topic.name, *topic.error);
    } else if (found == present_.end()) {
      if (missing_ == missing_topics::create) return true;
      out_.missing.push_back(topic.name);
    } else if (found->second.mirror && check_same_topic(found->second, mirror_.source_id, &topic)) {
      if (found->second.restoring) return true;
      out_.promoted.push_back(topic.name);
    } else if (!found->second.restoring || !mirrors_cluster(found->second, mirror_.source_id)) {
      // Otherwise its partitions report that it was created again.
      note_problem(
          topic.name,
          backup::with_hint(
              {ec::topic_exists, "it exists in the destination, and is no mirror of the source's"},
              topic.name == schemas_topic
                  ? "give --no-schemas, and decode the copies with --registry URL of the source; or "
                    "delete it if no record here has a schema"
                  : "a mirror never overwrites: delete the topic, or choose the others with --topic"));
    }
    return false;
  }

  client::result<std::vector<writer_changes>> read_writer_changes(const std::vector<std::string>& names) {
    PESSOA_TRY(const auto told, mirror_.source->writers(names));
    std::vector<writer_changes> out(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      const auto copy = present_.find(names[i]);
      const auto& digest = told[i].columns_digest;
      if (digest && *digest != (copy == present_.end() ? 0 : copy->second.columns_digest))
        out[i].columns = mirror_.source->columns(names[i]);
      out[i].ownership = told[i].ownership;
    }
    return out;
  }

  client::result<void> follow(const source_topic& topic, const client::result<setting_map>& given,
                              const writer_changes& writer) {
    PESSOA_CHECK(given);
    PESSOA_TRY(const auto settings, mirrored_settings(*given));
    return present_.contains(topic.name) ? update(topic, settings, writer) : create(topic, settings, writer);
  }

  client::result<void> follow_writer(const client::topic_info& copy, const writer_changes& writer) {
    if (const auto& columns = writer.columns) {
      PESSOA_CHECK(*columns);
      PESSOA_CHECK(admin_.publish_columns(copy.name, **columns, true));
    }
    if (!writer.ownership) return {};
    return backup::restore_ownership(admin_, copy, *writer.ownership);
  }

  client::result<void> create(const source_topic& topic, setting_map settings, const writer_changes& writer) {
    if (unanswered_) return *unanswered_;
    std::erase_if(settings, [](const auto& each) {
      return each.second.empty() || is_left_to_default(each.first, each.second);
    });
    const auto created = client::begin_mirror(
        mirror_.destination,
        {topic.name, static_cast<int32_t>(topic.partitions.size()), std::nullopt, settings},
        mirror_fingerprint(mirror_.source_id, topic.id), topic.id.is_nil() ? "" : to_string(topic.id));
    if (!created && created.error().code == ec::timed_out) unanswered_ = created.error();
    PESSOA_CHECK(created);
    // A copy that the user may not describe would look deleted.
    PESSOA_CHECK(mirror_.destination.topic(topic.name));
    mirror_.say("mirroring topic " + topic.name + " with "
                + backup::counted(topic.partitions.size(), "partition"));
    auto described = follow_writer(*created, writer); // before its first record can be read
    attach(*created);
    if (topic.name == schemas_topic) warn_of_own_topics();
    return described;
  }

  // A store that is a mirror can keep no note about them.
  void warn_of_own_topics() {
    const auto own = std::ranges::find_if(
        present_, [](const auto& each) { return !each.second.mirror && !is_hidden_topic(each.first); });
    if (own != present_.end())
      mirror_.warn(joined("the source's schemas now also decode the destination's own topics, such as ",
                          own->first, ". If their records have ids of another store, delete topic ",
                          schemas_topic, " here, and give --no-schemas"));
  }

  client::result<void> update(const source_topic& topic, const setting_map& settings,
                              const writer_changes& writer) {
    const auto before = copying_partitions(topic.name);
    // The changes go by name, so this look comes just before them.
    PESSOA_TRY(const auto found, admin_.describe_topic(topic.name));
    if (found.topic.id != present_.at(topic.name).id || !found.topic.restoring) return {};
    client::topic_change change{topic.name, std::nullopt, settings};
    std::erase_if(change.config, [&](const auto& each) {
      const auto in_force = found.topic.config.find(each.first);
      return in_force == found.topic.config.end() ? is_left_to_default(each.first, each.second)
                                                  : in_force->second == each.second;
    });
    for (const auto& [name, value] : settings)
      if (is_left_to_default(name, value) && found.chosen_config && found.chosen_config->contains(name))
        change.config[name] = "";
    if (topic.partitions.size() > found.topic.partitions.size())
      change.partitions = static_cast<int32_t>(topic.partitions.size());
    if (change.partitions || !change.config.empty()) {
      PESSOA_TRY(const bool is_same, is_still_source_of(found.topic, before));
      if (!is_same) return {};
      PESSOA_TRY(const auto changed, admin_.alter_topic(change));
      attach(changed);
    }
    auto outcome = follow_writer(found.topic, writer);
    for (const auto& one : before) {
      if (one.copy->index >= std::ssize(found.partitions)) continue;
      auto done = follow_bounds(one, found.partitions[static_cast<size_t>(one.copy->index)], settings);
      if (!done && done.error().code != ec::topic_exists) return done;
      if (outcome) outcome = std::move(done);
    }
    return outcome;
  }

  struct known_bounds {
    partition_copy_ptr copy;
    source_place place;
    int64_t start = 0, end = 0;
    std::optional<log_anchor> anchor;
  };

  // Without an id, the settings may be those of a topic that was created again, and could remove the copy's records. So they
  // wait until the records of all partitions are known to be the source's. False: a partition has stopped, and says so.
  client::result<bool> is_still_source_of(const client::topic_info& copy,
                                          const std::vector<known_bounds>& copying) {
    if (knows_source_topic_id(copy, mirror_.source_id)) return true;
    std::unique_lock lock{mirror_.mutex};
    const auto found = mirror_.copies.find(copy.name);
    if (found == mirror_.copies.end() || !std::ranges::all_of(found->second, &partition_copy::is_active))
      return false;
    lock.unlock();
    bool is_certain = copying.size() == copy.partitions.size();
    for (const auto& one : copying) {
      if (!one.anchor || one.anchor->last_offset < one.start) continue;
      if (find_anchors(*mirror_.source, {{one.place, *one.anchor}}).front()) continue;
      is_certain = false;
      const std::lock_guard again{mirror_.mutex};
      if (one.copy->is_copying()) one.copy->check_again();
    }
    if (is_certain) return true;
    // The first pass of a promotion comes before any check, and its last one after all.
    if (copying.empty() && missing_ == missing_topics::leave) return false;
    return {ec::leader_not_available, "its settings wait until its records are compared with the source's"};
  }

  std::vector<known_bounds> copying_partitions(const std::string& name) {
    std::vector<known_bounds> out;
    const std::lock_guard lock{mirror_.mutex};
    const auto found = mirror_.copies.find(name);
    if (found == mirror_.copies.end()) return out;
    for (const auto& copy : found->second)
      if (const auto end = copy->progress.position().value_or(0); copy->is_copying())
        out.push_back({copy, copy->next.place, std::min(copy->source_start, end), end, copy->anchor});
    return out;
  }

  client::result<void> follow_bounds(const known_bounds& known, const client::partition_description& found,
                                     const setting_map& settings) {
    // Only a promotion has no later pass.
    if (found.error) return missing_ == missing_topics::leave ? *found.error : client::result<void>{};
    if (found.high_watermark < known.end) {
      // The destination may have lost records, which no write shows while the source is idle.
      const std::lock_guard lock{mirror_.mutex};
      if (known.copy->is_copying()) known.copy->check_again();
    } else if (found.log_start < known.start) {
      PESSOA_CHECK(admin_.delete_records({known.copy->topic->info.name, known.copy->index}, known.start));
    } else if (found.log_start > known.start) {
      return check_early_start(known.place, found, settings);
    }
    return {};
  }

  // As retention.bytes counts them.
  client::result<uint64_t> retained_bytes(const source_place& place,
                                          const client::partition_description& found) {
    if (found.local_start <= found.log_start) return found.bytes;
    if (!bucket_) {
      PESSOA_TRY(bucket_, client::bucket_admin{mirror_.destination}.status());
    }
    const auto uploaded =
        std::ranges::find(bucket_->partitions, client::topic_partition{place.topic, place.index},
                          &client::bucket_partition::at);
    if (uploaded == bucket_->partitions.end() || uploaded->uploaded_end < 0)
      return {ec::leader_not_available, "its size in the bucket is not known yet"};
    return uploaded->bucket_bytes + uploaded->waiting_bytes;
  }

  // Each cluster applies retention in its own time, so the copy may be the first to remove records.
  client::result<void> check_early_start(const source_place& place,
                                         const client::partition_description& found,
                                         const setting_map& settings) {
    const auto starts = mirror_.source->offsets({place}, source_bound::start);
    PESSOA_TRY(const auto start, starts.front());
    const auto time = last_time_between(mirror_, place, start, found.log_start, wait_);
    if (!time && time.error().code == ec::timed_out) wait_ = bucket_wait::none;
    // The source may have removed them just now.
    if (!time) return {ec::leader_not_available, reason_of(time.error())};
    const auto& time_ms = *time;
    if (!time_ms) return {};
    PESSOA_TRY(const auto bytes, retained_bytes(place, found));
    if (!are_expired(settings, mirror_time_ms() - std::max<int64_t>(*time_ms, 0), bytes))
      return backup::with_hint(
          {ec::topic_exists, joined("the offsets ", start, " to ", found.log_start - 1, " of partition ",
                                    place.index, " were removed here, and the source keeps them")},
          "delete that copy, so that 'pessoa mirror run' makes a new one");
    out_.expired.push_back({{place.topic, place.index}, start, found.log_start});
    return {};
  }

  void attach(const client::topic_info& topic) {
    if (topic.partitions.empty() || !reports::is_unpromoted_mirror(topic)) return;
    const std::lock_guard lock{mirror_.mutex};
    auto& partitions = mirror_.copies[topic.name];
    if (!partitions.empty() && partitions.front()->topic->info.id != topic.id) {
      partitions.front()->topic->is_retired = true;
      partitions.clear();
    }
    const client::topic_info named{topic.name,           topic.id, -1,           {}, {},
                                   topic.restore_source, true,     topic.origins};
    const auto shared =
        partitions.empty() ? std::make_shared<topic_copy>(topic_copy{named, {}}) : partitions.front()->topic;
    if (const auto retention = delete_retention_of(topic.config)) shared->delete_retention_ms = retention;
    while (partitions.size() < topic.partitions.size())
      partitions.push_back(std::make_shared<partition_copy>(
          partition_copy{shared,
                         static_cast<int32_t>(partitions.size()),
                         {topic.id, mirror_.options.from, mirror_time_ms()}}));
  }

  mirror_context& mirror_;
  const client::admin admin_;
  const missing_topics missing_;
  std::map<std::string, client::topic_info> present_;
  std::optional<client::error> unanswered_; // each further creation would wait as long, as with a full disk
  std::optional<client::bucket_status> bucket_; // of the destination, once it is needed
  // Until one wait was in vain, so that new topics do not wait for each of the old ones.
  bucket_wait wait_ = bucket_wait::patient;
  topic_pass out_;
};

client::result<void> check_nothing_is_hidden(const mirror_context& mirror) {
  if (mirror.options.allows_hidden) return {};
  const auto hidden = find_hidden_names(*mirror.source, mirror.options.selection);
  if (!hidden)
    return backup::with_hint(
        {is_transient(hidden.error()) ? ec::timed_out : ec::topic_exists,
         "it is unknown whether the source hides groups or topics: " + reason_of(hidden.error())},
        "if this lasts, give --allow-hidden to go on without them");
  if (hidden->empty()) return {};
  return backup::with_hint(
      {ec::topic_exists,
       "groups or topics may be hidden, because the source's user may not describe " + summary_of(*hidden)},
      "allow that, or select less with --topic or --no-schemas; --allow-hidden goes on without them");
}

} // namespace

client::result<topic_pass> copy_topics(mirror_context& mirror, missing_topics missing) {
  auto pass = topic_copier{mirror, missing}.run();
  if (!pass) return pass;
  (void)note_mirrored_ids(
      mirror, pass->source); // a failure only makes readers refuse more, and must not stop the copy
  if (const auto listed = check_nothing_is_hidden(mirror); !listed) pass->problems.push_back(listed.error());
  return pass;
}

} // namespace pessoa::mirror
