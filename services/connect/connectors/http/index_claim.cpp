#include "services/connect/connectors/http/index_claim.hpp"

#include "client/worker/reader_position.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/runtime/definition.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// Earlier releases compare the claim as a whole, so all else stands beside it.
constexpr const char* claim_member = "pessoa";
constexpr const char* sink_member = "pessoa_sink";
constexpr const char* topics_member = "pessoa_topics";
constexpr const char* partial_member = "pessoa_partial"; // only the user sets it
constexpr const char* no_keys_remedy =
    R"(; if no record needs its key as an id, set select = "*, NULL AS _key")";

program::json claim_of(const client::topic_info& topic) {
  return {{"topic", topic.name}, {"id", topic.id}, {"partitions", topic.partitions.size()}};
}

program::json meta_of(const search_index& index) {
  const auto& meta = index.at("/mappings/_meta");
  return meta.is_object() ? meta : program::json::object();
}

// After a rollover, only the older indexes of an alias have it.
std::optional<std::string> find_short_ids(const search_index& index, const std::string& topic) {
  const auto path = joined("/mappings/_meta/", sink_member, "/shortIds/", topic);
  if (const auto& own = index.at(path); own.is_string()) return own.get<std::string>();
  for (const auto& member : index.members)
    if (const auto& found = member_at(member, path); found.is_string()) return found.get<std::string>();
  return std::nullopt;
}

const std::string& first_id_of(const client::topic_info& topic) {
  return topic.origins.empty() ? topic.id : topic.origins.back().id;
}

} // namespace

std::string index_claim::id_without_key(const sink_partition& of, int64_t offset) const {
  const auto& topic_id = of.topic_id_at(offset);
  return joined(of.topic.name, '-', topic_id == short_ids_for_ ? "" : topic_id + '-', of.index, '-', offset);
}

error index_claim::lacks_records(const char* state) const {
  return blocked(joined("index ", name_, ' ', state, ", but the sink has already passed records"),
                 joined("to index all records, stop the workers and run ", reset_command(connector_),
                        R"(; to go on without the earlier ones, give the index the mapping {"_meta":{")",
                        partial_member, R"(":true}})"));
}

result<search_index> index_claim::find_or_create() {
  PESSOA_TRY(auto found, client_.find(name_));
  if (found) return std::move(*found);
  if (resumes_) return lacks_records("does not exist");
  PESSOA_CHECK(client_.create(name_));
  PESSOA_TRY(found, client_.find(name_));
  if (found) return std::move(*found);
  return unavailable("index " + name_ + " was created, and cannot be found");
}

// Returns the _meta with the topic in it. A sink that resumes in an index without it was run by an earlier release.
result<program::json> index_claim::register_topic(search_index& index, const client::topic_info& topic) {
  auto short_ids = find_short_ids(index, topic.name);
  std::optional<bool> is_foreign;
  if (!short_ids && short_ids_for_ && (index.is_alias() || index.at("/settings/index/uuid") == uuid_))
    short_ids = short_ids_for_;
  if (!short_ids) {
    const auto counted = client_.has_documents(name_);
    if (!counted && counted.error().code != ec::denied) return counted.error();
    const bool has_documents = !counted || *counted;
    // Another worker registers before it writes a document.
    PESSOA_TRY(index, find_or_create());
    short_ids = find_short_ids(index, topic.name);
    if (!short_ids) {
      const auto before = meta_of(index);
      const bool is_claimed = before.contains(claim_member);
      const bool has_run =
          resumes_ || descends_from(topic, text_at(before, joined('/', claim_member, "/id")));
      short_ids = has_run && has_documents && !short_ids_for_ ? first_id_of(topic) : "";
      if (has_run || !before.contains(sink_member)) is_foreign = has_documents && !has_run && !is_claimed;
      if (resumes_ && !is_claimed && (!has_documents || short_ids_for_)
          && member_at(before, joined('/', partial_member)) != true)
        return lacks_records("is new");
    }
  }
  auto meta = meta_of(index);
  auto& own = meta[sink_member];
  if (!own.is_object() || !member_at(own, "/shortIds").is_object())
    own = {{"foreign", false}, {"shortIds", program::json::object()}};
  if (is_foreign) own["foreign"] = *is_foreign;
  own["shortIds"][topic.name] = *short_ids;
  return meta;
}

result<void> index_claim::check_restore(const program::json& meta, const client::topic_info& topic) const {
  for (const auto& path : {joined('/', claim_member, "/id"), joined('/', topics_member, '/', topic.name)})
    if (const auto id = text_at(meta, path); id != topic.id && descends_from(topic, id))
      return blocked("index " + name_ + " has records of topic " + topic.name
                         + " from before its restore, and may be ahead of it: it stores no offsets",
                     joined("if the sink has not run since the backup, remove \"", claim_member, "\" and \"",
                            topics_member,
                            "\" from the _meta of the index's mapping; otherwise choose a new "
                            "index, and run ",
                            reset_command(connector_)));
  return {};
}

// Versions of one key compare only within one partition of one topic, and within one index.
result<void> index_claim::check_keys(const search_index& index, const program::json& meta,
                                     const client::topic_info& topic) {
  const auto wanted = claim_of(topic);
  const auto claim = meta.value(claim_member, program::json{});
  if (index.is_alias() && (claim.is_null() || index.members.size() > 1))
    return blocked(
        name_ + " is an alias, so updates and deletions of records with keys could miss their documents",
        std::string{"give the name of an index"} + no_keys_remedy);
  if (claim.is_null()) {
    if (member_at(meta, joined('/', sink_member, "/foreign")) != true) return {};
    PESSOA_TRY(const bool has_documents, client_.has_documents(name_));
    if (!has_documents) return {};
    return blocked(
        "index " + name_
            + " has documents that the sink has not written, whose versions could keep records with keys out",
        std::string{"choose a new index"} + no_keys_remedy);
  }
  if (nlohmann::json(claim) == nlohmann::json(wanted)) return {};
  return blocked("index " + name_ + " has the keys of " + program::print(claim)
                     + ", whose offsets do not compare with those of " + program::print(wanted),
                 "give each topic an index of its own; after a topic was recreated or has got more "
                 "partitions, choose a new one, and run pessoa connect reset");
}

result<void> index_claim::prepare(const client::topic_info& topic, bool has_keys) {
  auto index = find_or_create();
  if (!index) return index.error();
  PESSOA_TRY(auto meta, register_topic(*index, topic));
  target_ = index->target;
  uuid_ = text_at(index->at("/settings/index"), "/uuid");
  has_pipeline_ = !index->pipelines().empty();
  PESSOA_CHECK(check_restore(meta, topic));
  if (!meta[topics_member].is_object()) meta[topics_member] = program::json::object();
  meta[topics_member][topic.name] = topic.id;
  if (has_keys) {
    PESSOA_CHECK(check_keys(*index, meta, topic));
    PESSOA_CHECK(client_.remember_deletions(*index));
    meta[claim_member] = claim_of(topic);
  }
  const auto short_ids = text_at(meta, joined('/', sink_member, "/shortIds/", topic.name));
  if (nlohmann::json(meta) != nlohmann::json(meta_of(*index))) PESSOA_CHECK(client_.store_meta(*index, meta));
  short_ids_for_ = short_ids;
  return {};
}

void index_claim::check(const client::topic_info& topic, bool may_have_keys, check_report& report) {
  auto found = client_.find(name_);
  if (!add_problem(report, found)) return;
  auto& index = *found;
  if (!index && resumes_) add_problem(report, result<void>{lacks_records("does not exist")});
  if (!index && !resumes_) add_note(report, "index " + name_ + " does not exist, and will be created");
  if (!index) return;
  client_.check(*index, report);
  if (index->at("/settings/index/verified_before_close") == "true") return;
  const auto meta = register_topic(*index, topic);
  if (!add_problem(report, meta) || !add_problem(report, check_restore(*meta, topic)) || !may_have_keys)
    return;
  // A sink that has run without claiming the index has seen no key so far.
  const auto keys = check_keys(*index, *meta, topic);
  const bool is_claimed =
      std::any_of(index->members.begin(), index->members.end(), [](const program::json& member) {
        return member_at(member, "/mappings/_meta").contains(claim_member);
      });
  if (!keys && resumes_ && !is_claimed)
    add_note(report, "a record with a key would block the sink: " + keys.error().message);
  else
    add_problem(report, keys);
}

} // namespace pessoa::connect
