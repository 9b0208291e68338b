// The cluster's store and another registry as sources of schemas. Each refuses the records that were written with the other.
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/record_codec.hpp"
#include "services/registry/store/mirror_maker.hpp"
#include "services/registry/store/provenance_notes.hpp"
#include "services/registry/store/topic_guards.hpp"

#include "pessoa/threads.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>

namespace pessoa::registry {

namespace {

// One without an id if it does not exist.
client::result<client::topic_info> topic_or_name(const client::cluster& cluster, std::string_view name) {
  auto found = name.empty() ? client::topic_info{} : cluster.topic(name);
  if (!found && found.error().code == ec::unknown_topic) return client::topic_info{.name = std::string{name}};
  return found;
}

// The store's knowledge of the schema that a record names.
struct stored_meaning {
  outcome<schema_ptr> schema = refusal{refusal_code::schema_not_found, "Schema not found"};
  record_prefix foreign_records;
  record_prefix differing_records; // their store is known to have had another schema under the id
  bool is_topics_own = false, is_store_empty = true, has_only_drawn_ids = false;
  bool is_declared_foreign = false; // the whole topic
  std::optional<std::string> other_subject;
  bool may_be_copied = false; // neither the user nor an import has said that the id holds for copied records
  std::string topic_id;
};

record_prefix find_differing_records(const topic_provenance& known, int32_t id,
                                     const client::topic_info& topic) {
  record_prefix out;
  if (known.is_trusted.has_value()) return out;
  for (const auto& range : known.ranges)
    if (range.differing_ids.contains(id))
      out.extend_to(range.ends.empty() && !topic.origins.empty() ? topic.origins.front().ends : range.ends);
  return out;
}

// One of the id's subjects, if they are all named after other topics, or if the record's own subject exists and lacks the id.
// A key needs that subject, since a binary number can look like an id.
std::optional<std::string> find_unexpected_subject(const store_state& state, int32_t id,
                                                   const schema_name& name) {
  if (auto other = subject_of_other_topic(state, id, name.topic)) return other;
  const auto own = guarded_part{name.topic, name.is_key}.subject();
  const auto versions = state.versions_with_id(id, true);
  if (versions.empty() || (state.subject(own).versions.empty() && !name.is_key)
      || std::ranges::count(versions, own, &subject_version::subject) > 0)
    return std::nullopt;
  return versions.front().subject;
}

// A restored or mirrored topic has a new id, and the declaration was made under its former one.
bool is_vouched_for(const store_state& state, const client::topic_info& topic) {
  return state.provenance_of(topic.id).is_trusted.has_value()
         || std::ranges::any_of(topic.origins, [&](const client::topic_origin& each) {
              return state.provenance_of(each.id).is_trusted == true;
            });
}

client::result<stored_meaning> find_meaning(store& schemas, const schema_name& name) {
  // A GUID follows from the schema's text, so it means the same everywhere.
  PESSOA_TRY(const auto topic, topic_or_name(schemas.cluster(), name.id != 0 ? name.topic : ""));
  PESSOA_TRY(const auto store_topic,
             topic_or_name(schemas.cluster(), topic.origins.empty() ? "" : schemas_topic));
  stored_meaning out;
  const auto looked = schemas.recall([&](const store_view& view) {
    const auto& state = view.state;
    const auto id = name.id != 0 ? name.id : state.id_of_guid(name.guid);
    out = {.is_store_empty = state.schemas().empty(),
           .has_only_drawn_ids = state.schemas().empty() || state.schemas().begin()->first >= drawn_ids_min,
           .is_declared_foreign = state.provenance_of(topic.id).is_trusted == false,
           .topic_id = topic.id};
    if (!state.schemas().contains(id)) return false;
    out.schema = view.cache.parsed(state, id);
    if (topic.name.empty()) return true;
    out.foreign_records = find_foreign_records(state, id, topic, store_topic);
    out.differing_records = find_differing_records(state.provenance_of(topic.id), id, topic);
    out.is_topics_own = is_of_topic(state, id, topic.name);
    if (id < drawn_ids_min && !is_vouched_for(state, topic)) {
      out.other_subject = find_unexpected_subject(state, id, name);
      out.may_be_copied = state.about(id).origin != id_origin::imported;
    }
    return out.foreign_records.empty();
  });
  if (!looked) return looked.error().to_error();
  return out;
}

std::string describe_record(const schema_name& name, int32_t partition, int64_t offset) {
  return joined("topic ", name.topic, ", partition ", partition, ", offset ", offset, ": ");
}

std::string readers_remedy(const schema_name& name, remedy_wording wording) {
  return joined(
      "name the registry of the record's writer ", remedy_text(remedy_code::other_registry, wording),
      "; if the topic's ids are those of this cluster, run ", cited(command_for("schema trust", name.topic)));
}

auto make_foreign_check(const schema_name& name, const record_prefix& foreign, remedy_wording wording) {
  return [name, foreign, wording](int32_t partition, int64_t offset) -> client::result<void> {
    if (!foreign.contains(partition, offset)) return {};
    return client::with_remedy(ec::wrong_cluster,
                               joined(describe_record(name, partition, offset),
                                      "the record was written with another schema store, so schema ", name.id,
                                      " of this cluster could misread it"),
                               readers_remedy(name, wording));
  };
}

class store_source : public schema_source {
public:
  store_source(std::shared_ptr<store> from, remedy_wording wording)
      : store_(std::move(from)), wording_(wording) {}

  client::result<found_schema> find(const schema_name& name) override {
    PESSOA_TRY(const auto meaning, find_meaning(*store_, name));
    if (!meaning.schema) return meaning.schema.error().to_error();
    found_schema out{*meaning.schema};
    if (!meaning.foreign_records.empty())
      out.check_record = make_foreign_check(name, meaning.foreign_records, wording_);
    if (meaning.foreign_records.contains(0, INT64_MAX)) return out;
    std::string doubt;
    if (meaning.other_subject)
      doubt = ", which belongs to " + *meaning.other_subject;
    else if (const auto source = meaning.may_be_copied ? mirror_maker_source(name.topic) : std::nullopt)
      doubt = " of this cluster, but MirrorMaker has copied records here from " + pessoa::quoted(*source);
    if (doubt.empty()) return out;
    out.check_record = [name, doubt, wording = wording_](int32_t partition,
                                                         int64_t offset) -> client::result<void> {
      return client::with_remedy(
          ec::wrong_cluster,
          joined(describe_record(name, partition, offset), "the ", name.is_key ? "key" : "value",
                 " could be misread by schema ", name.id, doubt),
          (name.is_key ? joined("for binary keys, choose ",
                                remedy_text(remedy_code::decoding_only_values, wording), "; or else ")
                       : "")
              + readers_remedy(name, wording));
    };
    return out;
  }

  client::result<identified_schema> latest(const std::string& subject) override {
    const auto found = store_->read([&](const store_view& view) -> outcome<identified_schema> {
      PESSOA_TRY(const auto version, view.state.find_version(subject, latest_version));
      PESSOA_TRY(auto parsed, view.cache.parsed(view.state, version.id));
      return identified_schema{version.id, std::move(parsed)};
    });
    if (found) return *found;
    if (found.error().code != refusal_code::subject_not_found) return found.error().to_error();
    return client::with_remedy(
        ec::not_found, "subject " + pessoa::quoted(subject, 300) + " has no schema",
        "register one with 'pessoa schema add SUBJECT FILE'; 'pessoa schema list' shows the subjects");
  }

  client::result<std::vector<schema_ptr>> versions(const std::string& subject) override {
    const auto found = store_->read([&](const store_view& view) -> outcome<std::vector<schema_ptr>> {
      std::vector<schema_ptr> out;
      for (const auto& [number, version] : view.state.subject(subject).versions)
        if (auto parsed = view.cache.parsed(view.state, version.id)) out.push_back(std::move(*parsed));
      return out;
    });
    if (!found) return found.error().to_error();
    return *found;
  }

  client::result<void> announce_writer(const std::string& topic, int32_t id,
                                       const parsed_schema& /*schema*/) override {
    const auto meaning = find_meaning(*store_, {.id = id, .topic = topic});
    if (!meaning && is_outage(meaning.error())) return meaning.error();
    // The writer itself reports a topic that it cannot use.
    if (!meaning || !meaning->foreign_records.contains(0, INT64_MAX)) return {};
    return client::with_remedy(ec::wrong_cluster,
                               joined("in topic ", topic, ", schema id ", id,
                                      " is another registry's, so the new records could not be decoded"),
                               joined("name that registry ",
                                      remedy_text(remedy_code::other_registry, wording_),
                                      ", or write to another topic; if all the topic's ids are those of this "
                                      "cluster, run ",
                                      cited(command_for("schema trust", topic))));
  }

private:
  static constexpr std::chrono::minutes copies_known_for{5};

  // Another thread that asks meanwhile waits, so that its records do not pass unchecked.
  std::optional<std::string> mirror_maker_source(const std::string& topic) {
    const std::lock_guard lock{mutex_};
    if (!copies_found_at_ || pessoa::now() - *copies_found_at_ > copies_known_for) {
      copies_ = find_mirror_maker_copies(store_->cluster());
      copies_found_at_ = pessoa::now();
    }
    const auto found = copies_.find(topic);
    return found != copies_.end() ? std::optional{found->second} : std::nullopt;
  }

  std::shared_ptr<store> store_;
  remedy_wording wording_;
  std::mutex mutex_;
  std::map<std::string, std::string> copies_;
  std::optional<std::chrono::steady_clock::time_point> copies_found_at_;
};

class checked_source : public schema_source {
public:
  checked_source(std::shared_ptr<schema_source> other, std::shared_ptr<store> own, remedy_wording wording)
      : other_(std::move(other)), own_(std::move(own)), wording_(wording) {}

  client::result<found_schema> find(const schema_name& name) override {
    PESSOA_TRY(auto found, other_->find(name));
    if (name.id == 0 || name.topic.empty()) return found;
    PESSOA_TRY(const auto meaning, find_own(name));
    if (meaning.is_topics_own && !agrees(meaning, *found.schema))
      found.check_record = [name, foreign = meaning.foreign_records,
                            wording = wording_](int32_t partition, int64_t offset) -> client::result<void> {
        if (foreign.contains(partition, offset)) return {};
        return conflict(describe_record(name, partition, offset), name, wording);
      };
    else if (!meaning.differing_records.empty() && agrees(meaning, *found.schema))
      found.check_record = make_foreign_check(name, meaning.differing_records, wording_);
    return found;
  }

  client::result<identified_schema> latest(const std::string& subject) override {
    return other_->latest(subject);
  }
  client::result<std::vector<schema_ptr>> versions(const std::string& subject) override {
    return other_->versions(subject);
  }

  client::result<void> announce_writer(const std::string& topic, int32_t id,
                                       const parsed_schema& schema) override {
    const schema_name name{.id = id, .topic = topic};
    PESSOA_TRY(const auto meaning, find_own(name));
    if (meaning.is_store_empty || meaning.is_declared_foreign || agrees(meaning, schema)
        || meaning.foreign_records.contains(0, INT64_MAX))
      return {};
    if (meaning.is_topics_own) return conflict("", name, wording_);
    const auto noted =
        add_provenance(*own_, {{meaning.topic_id.empty() ? topic : meaning.topic_id, {{}, {id}, {}}}});
    // A store with drawn ids never gets a small one, so its readers refuse these records anyway.
    if (!noted && !(meaning.has_only_drawn_ids && id < drawn_ids_min))
      return client::with_remedy(ec::wrong_cluster,
                                 joined("readers without this registry could misread topic ", topic,
                                        ", and that cannot be noted: ", noted.error().message),
                                 "have somebody run " + cited(command_for("schema trust", topic, "--off")));
    return {};
  }

private:
  static bool agrees(const stored_meaning& own, const parsed_schema& other) {
    return own.schema && are_alike(**own.schema, other);
  }

  static client::error conflict(const std::string& place, const schema_name& name, remedy_wording wording) {
    return client::with_remedy(ec::wrong_cluster,
                               joined(place, "the cluster has a schema ", name.id, " of its own for topic ",
                                      name.topic, ", and the other registry's differs from it"),
                               joined(remedy_text(remedy_code::name_no_other_registry, wording),
                                      "; if the topic's ids are that registry's, run ",
                                      cited(command_for("schema trust", name.topic, "--off"))));
  }

  // The users of another registry need no right on the cluster's store.
  client::result<stored_meaning> find_own(const schema_name& name) {
    if (is_unreadable_) return stored_meaning{};
    auto found = find_meaning(*own_, name);
    if (found || is_outage(found.error())) return found;
    is_unreadable_ = true;
    return stored_meaning{};
  }

  std::shared_ptr<schema_source> other_;
  std::shared_ptr<store> own_;
  remedy_wording wording_;
  std::atomic<bool> is_unreadable_ = false;
};

} // namespace

std::shared_ptr<schema_source> make_store_source(std::shared_ptr<store> from, remedy_wording wording) {
  return std::make_shared<store_source>(std::move(from), wording);
}

std::shared_ptr<schema_source> make_store_source(client::cluster cluster, remedy_wording wording) {
  return make_store_source(std::make_shared<store>(std::move(cluster)), wording);
}

std::shared_ptr<schema_source> make_checked_source(std::shared_ptr<schema_source> other,
                                                   std::shared_ptr<store> own, remedy_wording wording) {
  return std::make_shared<checked_source>(std::move(other), std::move(own), wording);
}

std::shared_ptr<schema_source> make_checked_source(std::shared_ptr<schema_source> other, client::cluster own,
                                                   remedy_wording wording) {
  return make_checked_source(std::move(other), std::make_shared<store>(std::move(own)), wording);
}

} // namespace pessoa::registry
