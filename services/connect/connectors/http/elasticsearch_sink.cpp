// Bulk requests to Elasticsearch or OpenSearch. A document's version is its record's offset, so a repeat has no effect.
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/connectors/http/bulk_answer.hpp"
#include "services/connect/connectors/http/index_claim.hpp"
#include "services/connect/connectors/input_descriptions.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/runtime/describable_sink.hpp"
#include "services/connect/runtime/resuming_sink.hpp"
#include "services/connect/select/select_setting.hpp"
#include "services/formats/json_members.hpp"
#include "services/formats/record_json.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr size_t bulk_bytes_max = 5 << 20, id_bytes_max = 512;

bool is_index_name(const std::string& name) {
  return !name.empty() && name.size() <= 255 && name == lower_case(name) && name != "." && name != ".."
         && name.find_first_of("\\/*?\"<>| ,#:{}") == name.npos && name.find_first_of("-_+") != 0;
}

// The error is the reason why the record is bad. Some of these would fail the whole request.
result<void> append_action(std::string& body, const index_claim& index, const sink_partition& of,
                           const client::received& record) {
  const auto id = record.key ? std::string{*record.key} : index.id_without_key(of, record.offset);
  if (id.empty() || id.size() > id_bytes_max || !is_utf8(id))
    return {ec::invalid_record,
            joined("its key cannot be an id, which has 1 to ", id_bytes_max, " bytes of UTF-8")};
  if (!record.value && !record.key) return {ec::invalid_record, "it has neither a key nor a value"};
  PESSOA_TRY(const auto document,
             record.value ? formats::validate_json_object(*record.value) : std::string_view{});
  body += record.value ? R"({"index":{"_index":)" : R"({"delete":{"_index":)";
  append_json_string(body, index.name());
  body += R"(,"_id":)";
  append_json_string(body, id);
  body += R"(,"version_type":"external","version":)" + std::to_string(record.offset) + "}}\n";
  if (!record.value) return {};
  // Valid JSON has line breaks only between its tokens.
  std::ranges::remove_copy_if(document, std::back_inserter(body),
                              [](char c) { return c == '\n' || c == '\r'; });
  body += '\n';
  return {};
}

class elasticsearch_sink final : public sink, public resuming_sink, public describable_sink {
public:
  explicit elasticsearch_sink(settings& given)
      : client_(given), name_(given.name()), index_pattern_(given.text("index")),
        topics_(given.texts("topics")), stops_(given.text("on_bad_record", "stop") == "stop"),
        may_have_keys_(!read_select_effects(given).drops_keys),
        key_texts_(read_select_effects(given).key_texts), descriptions_(given) {
    for (const auto& topic : topics_)
      if (!is_index_name(index_for(topic)) || index_pattern_ != lower_case(index_pattern_))
        given.refuse(
            "index",
            R"(must be in lower case, begin with a letter or digit, and have none of \/*?"<>|,#: and space; it may have {topic})");
  }

  [[nodiscard]] std::string guarantee() const override {
    return "repeats have no effect, unless a worker is paused for longer than index.gc_deletes";
  }
  [[nodiscard]] batch_limits limits() const override { return {bulk_bytes_max / 2}; }

  check_report check_all(const check_context& context) override {
    check_report report;
    if (!client_.check(report)) return report;
    std::map<std::string, std::string> compacted; // a topic that has keys, by index
    for (const auto& name : topics_) {
      index_claim index{client_, index_for(name), name_};
      client::topic_info topic{name};
      for (const auto& partition : context.partitions) {
        if (partition.topic.name == name && topic.id.empty()) topic = partition.topic;
        if (partition.group_offset > 0 && index_for(partition.topic.name) == index.name())
          index.set_resumes();
      }
      add_problem(report, check_computed_ids(topic));
      index.check(topic, may_have_keys_, report);
      if (!may_have_keys_ || topic.config["cleanup.policy"].find("compact") == std::string::npos) continue;
      if (const auto& first = compacted.emplace(index.name(), name).first->second; first != name)
        report.problems.push_back(
            blocked(joined("topics ", first, " and ", name, " have keys, and share index ", index.name()),
                    "give each topic an index of its own, with {topic} in index"));
    }
    if (report.problems.empty()) add_note(report, "the right to write is tested when the sink starts");
    return report;
  }
  result<notes> reset() override {
    return notes{"no document was deleted, and old offsets have no effect on them: to index all again, "
                 "choose a new index"};
  }

  result<std::string> how_to_empty(const sink_partition& /*partition*/) override {
    return std::string{may_have_keys_ ? "set index to the name of a new one" : ""};
  }

  void use_cluster(const client::cluster& cluster) override { descriptions_.use_cluster(cluster); }

  void set_resumes(bool resumes) override { resumes_ = resumes; }

  result<std::optional<int64_t>> open(const sink_partition& partition) override {
    events_.counts.try_emplace("conflicts");
    PESSOA_CHECK(check_computed_ids(partition.topic));
    auto& topic = state_of(partition.topic);
    topic.partitions[partition.index].outcomes.clear();
    if (resumes_) topic.index.set_resumes();
    PESSOA_CHECK(topic.index.prepare(partition.topic, false));
    return std::optional<int64_t>{};
  }

  result<rejections> write(const sink_batch& batch) override {
    if (batch.records.empty()) return rejections{};
    auto& topic = state_of(batch.of.topic);
    auto& partition = topic.partitions[batch.of.index];
    auto& outcomes = partition.outcomes;
    outcomes.erase(outcomes.begin(), outcomes.lower_bound(batch.from));
    PESSOA_TRY(auto definition, await_changed_index(partition, topic.index, batch));
    PESSOA_TRY(auto refused, send_new_records(batch, topic.index, outcomes));
    if (!refused.empty()) return refused;
    int64_t dropped = 0;
    for (size_t i = 0; i < batch.records.size(); ++i) {
      const auto& outcome = outcomes.at(batch.records[i].offset);
      if (outcome.is == item_outcome::kind::refused) refused.push_back({i, outcome.reason});
      if (outcome.is == item_outcome::kind::dropped) ++dropped;
    }
    if (!refused.empty())
      return stops_ ? stop_at(refused.front(), partition, batch, std::move(definition)) : refused;
    if (dropped > 0) {
      events_.counts["records_filtered"] += dropped;
      events_.warnings.push_back("an ingest pipeline of index " + topic.index.name()
                                 + " drops documents; they count as filtered out");
    }
    return refused;
  }

  sink_events take_events() override { return std::exchange(events_, {}); }

private:
  using outcome_map = std::map<int64_t, item_outcome>; // by offset

  struct refused_record {
    int64_t offset = 0;
    error why;
    std::string definition = {}; // of the index, from before the last attempt
  };
  struct partition_state {
    outcome_map outcomes; // a batch comes again without its bad records, and nothing is sent twice
    std::optional<refused_record> stopped_at;
  };
  struct topic_state {
    index_claim index;
    std::map<int32_t, partition_state> partitions = {};
  };

  [[nodiscard]] std::string index_for(const std::string& topic) const {
    return fill_name(index_pattern_, {{"topic", lower_case(topic)}});
  }

  // Versions compare only within a partition. The only member of a key is as unique as the key.
  result<void> check_computed_ids(const client::topic_info& topic) {
    const auto computed = key_texts_.find(key_texts_.contains(topic.name) ? topic.name : "");
    if (computed == key_texts_.end() || topic.partitions.size() <= 1) return {};
    PESSOA_TRY(const auto described, descriptions_.find(topic.name, false));
    const auto key = described.records ? described.records->key : std::nullopt;
    std::vector<std::string> unique{"_key"};
    if (key && key->size() == 1) {
      const auto& member = key->front().name;
      unique.insert(unique.end(), {"_key." + member, joined("_key.\"", member, '"')});
    }
    if (std::ranges::contains(unique, computed->second)) return {};
    return blocked(
        joined("topic ", topic.name, " has ", topic.partitions.size(), " partitions, and the id ",
               computed->second, " may be the same in two of them, where an older record could win"),
        joined(
            "keep the key as it is; or, if it has a single member, take that one, and describe the key with ",
            cited(command_for("topic columns", topic.name, "--set FILE")),
            "; or let a continuous query write a topic with the new key"));
  }

  topic_state& state_of(const client::topic_info& topic) {
    return states_.try_emplace(topic.id, topic_state{{client_, index_for(topic.name), name_}}).first->second;
  }

  // The runtime would not offer a rejected record again, but a changed mapping may take it. The records before it are committed first.
  static result<rejections> stop_at(const rejection& first, partition_state& partition,
                                    const sink_batch& batch, std::string definition) {
    if (first.index != 0) return rejections{{std::nullopt, first.reason}};
    const auto offset = batch.records.front().offset;
    auto why = blocked(
        joined("bad record at topic ", batch.of.topic.name, ", partition ", batch.of.index, ", offset ",
               offset, ": ", first.reason),
        R"(change the mapping or the settings of the index, or set on_bad_record to "dead-letter" or "skip" and restart the worker)");
    partition.stopped_at = refused_record{offset, why, std::move(definition)};
    return why;
  }

  // Returns the definition of the index, if a refused record is to be tried again.
  result<std::string> await_changed_index(partition_state& partition, const index_claim& index,
                                          const sink_batch& batch) {
    auto& stopped = partition.stopped_at;
    if (stopped && stopped->offset != batch.records.front().offset) stopped.reset();
    if (!stopped) return std::string{};
    auto definition = client_.definition_of(index.name());
    if (!definition || *definition == stopped->definition) return stopped->why;
    return definition;
  }

  // Returns what is rejected before or instead of an answer for each item.
  result<rejections> send_new_records(const sink_batch& batch, index_claim& index, outcome_map& outcomes) {
    std::vector<size_t> fresh;
    for (size_t i = 0; i < batch.records.size(); ++i)
      if (!outcomes.contains(batch.records[i].offset)) fresh.push_back(i);
    if (fresh.empty()) return rejections{};
    const bool has_keys =
        std::ranges::any_of(batch.records, [](const auto& record) { return record.key.has_value(); });
    PESSOA_CHECK(index.prepare(batch.of.topic, has_keys));
    std::string body;
    rejections refused;
    for (const auto i : fresh)
      if (const auto added = append_action(body, index, batch.of, batch.records[i]); !added)
        refused.push_back({i, added.error().message});
    if (!refused.empty()) return refused;
    if (body.size() > bulk_bytes_max && batch.records.size() > 1)
      return rejections{{std::nullopt, "the request is too large"}};

    PESSOA_TRY(const auto answer, client_.bulk(body));
    if (blames_request(answer)) return rejections{{std::nullopt, client_.describe(answer)}};
    if (!answer.succeeded()) return client_.failure("the bulk request has failed", answer, "check the url");
    PESSOA_TRY(auto items, judge_items(client_, answer, fresh.size(), index.name(), index.has_pipeline()));
    for (size_t i = 0; i < fresh.size(); ++i) {
      const auto& record = batch.records[fresh[i]];
      PESSOA_CHECK(account_for(items[i], record, index));
      outcomes[record.offset] = std::move(items[i]);
    }
    return rejections{};
  }

  result<void> account_for(const item_outcome& item, const client::received& record, index_claim& index) {
    if (item.is == item_outcome::kind::conflict && events_.counts["conflicts"]++ == 0)
      events_.warnings.push_back(
          "index " + index.name()
          + " has kept documents with an equal or higher version; that is normal when records are "
            "repeated after a failure or a reset, and otherwise means that another program writes to it");
    if (item.is == item_outcome::kind::dropped || item.is == item_outcome::kind::refused) return {};
    index.set_resumes();
    if (record.key && !item.id.empty() && item.id != *record.key)
      return blocked(joined("the document ", pessoa::quoted(*record.key), " was stored under the id ",
                            pessoa::quoted(item.id), ", where updates and deletions could miss it"),
                     "delete that document, and keep the ingest pipeline from changing _id");
    if (!record.key || item.index.empty() || item.index == index.target()) return {};
    return blocked(
        "a document for index " + index.name() + " was stored in " + item.index
            + ", where updates and deletions could miss it",
        R"(keep ingest pipelines and aliases from choosing another index; if no record needs its key as an id, set select = "*, NULL AS _key")");
  }

  search_client client_;
  std::string name_, index_pattern_;
  std::vector<std::string> topics_;
  bool stops_, may_have_keys_, resumes_ = false;
  std::map<std::string, std::string> key_texts_; // see select_effects
  input_descriptions descriptions_;
  std::map<std::string, topic_state> states_; // by topic id
  sink_events events_;
};

} // namespace

std::unique_ptr<sink> make_elasticsearch_sink(settings& given) {
  return std::make_unique<elasticsearch_sink>(given);
}

} // namespace pessoa::connect
