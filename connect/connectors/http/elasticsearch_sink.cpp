// Bulk requests to Elasticsearch or OpenSearch. A document's version is its record's offset, so a repeat has no effect.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/http/http_client.hpp"
#include "connect/connectors/names.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/formats/json_members.hpp"
#include "tools/common/formats/record_json.hpp"
#include "tools/common/program/json.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr size_t bulk_bytes_max = 5 << 20, id_bytes_max = 512;

bool is_index_name(const std::string& name) {
  return !name.empty() && name.size() <= 255 && name == lower_case(name) && name != "." && name != ".."
         && name.find_first_of("\\/*?\"<>| ,#:{}") == name.npos && name.find_first_of("-_+") != 0;
}

// The index may have documents for offsets that a restored topic gives to other records.
std::string id_without_key(const sink_partition& of, int64_t offset) {
  const auto& first_id = of.topic_id_at(offset);
  const bool is_original = of.topic.origins.empty() || first_id == of.topic.origins.back().id;
  return joined(of.topic.name, '-', is_original ? "" : first_id + '-', of.index, '-', offset);
}

// The error is the reason why the record is bad. Some of these would fail the whole request.
result<void> append_action(std::string& body, const std::string& index, const sink_partition& of,
                           const client::received& record) {
  const auto id = record.key ? std::string{*record.key} : id_without_key(of, record.offset);
  if (id.empty() || id.size() > id_bytes_max || !is_utf8(id))
    return {ec::invalid_record,
            joined("its key cannot be an id, which has 1 to ", id_bytes_max, " bytes of UTF-8")};
  if (!record.value && !record.key) return {ec::invalid_record, "it has neither a key nor a value"};
  PESSOA_TRY(const auto document,
             record.value ? cli::validate_json_object(*record.value) : std::string_view{});
  body += record.value ? R"({"index":{"_index":)" : R"({"delete":{"_index":)";
  cli::append_json_string(body, index);
  body += R"(,"_id":)";
  cli::append_json_string(body, id);
  body += R"(,"version_type":"external","version":)" + std::to_string(record.offset) + "}}\n";
  if (!record.value) return {};
  // Valid JSON has line breaks only between its tokens.
  std::ranges::remove_copy_if(document, std::back_inserter(body),
                              [](char c) { return c == '\n' || c == '\r'; });
  body += '\n';
  return {};
}

bool blames_document(const std::string& type) {
  return type.ends_with("parsing_exception") || type.ends_with("parse_exception")
         || type == "strict_dynamic_mapping_exception";
}

// The status 200 of a bulk request does not say that anything was stored.
result<rejections> judge_items(const cli::json& answer, size_t count, const std::string& index) {
  const auto& items = answer.at("items");
  if (!items.is_array() || items.size() != count)
    return unavailable(joined("the bulk answer has ", items.size(), " items instead of ", count));
  rejections refused;
  for (size_t i = 0; i < count; ++i) {
    const bool deletes = items[i].contains("delete");
    const auto& item = items[i].at(deletes ? "delete" : "index");
    const http_response outcome{item.at("status").get<long>()};
    if (outcome.succeeded() || outcome.status == 409
        || (deletes && outcome.status == 404 && !item.contains("error")))
      continue;
    const auto why = item.value("error", cli::json::object());
    const auto type = why.value("type", "");
    const auto reason = joined(type, ": ", pessoa::quoted(why.value("reason", ""), 300));
    if (outcome.may_pass())
      return unavailable(joined("index ", index, " answers ", outcome.status, ", ", reason));
    if (!blames_document(type))
      return blocked(joined("index ", index, " answers ", outcome.status, ", ", reason),
                     "make the index writable; it cannot be a data stream");
    refused.push_back({i, reason});
  }
  return refused;
}

class elasticsearch_sink final : public sink {
public:
  explicit elasticsearch_sink(settings& given)
      : client_(given), login_(given), url_(read_base_url(given)), index_pattern_(given.text("index")),
        topics_(given.texts("topics")) {
    for (const auto& topic : topics_)
      if (!is_index_name(index_for(topic)) || index_pattern_ != lower_case(index_pattern_))
        given.refuse(
            "index",
            R"(must be in lower case, begin with a letter or digit, and have none of \/*?"<>|,#: and space; it may have {topic})");
  }

  [[nodiscard]] std::string guarantee() const override {
    return "repeats have no effect; a worker that is paused for longer than index.gc_deletes can revive a "
           "deleted document";
  }
  [[nodiscard]] batch_limits limits() const override { return {bulk_bytes_max / 2}; }

  result<notes> check() override {
    notes out;
    for (const auto& topic : topics_) {
      PESSOA_TRY(const auto meta, read_meta(index_for(topic)));
      if (!meta) out.push_back("index " + index_for(topic) + " does not exist, and will be created");
    }
    return out;
  }
  result<notes> reset() override {
    return notes{"no document was deleted, and old offsets have no effect on them: to index all again, "
                 "choose a new index"};
  }

  result<std::optional<int64_t>> open(const sink_partition& partition) override {
    claimed_.erase(partition.topic.name);
    return std::optional<int64_t>{};
  }

  result<rejections> write(const sink_batch& batch) override {
    const auto index = index_for(batch.of.topic.name);
    std::string body;
    rejections refused;
    for (size_t i = 0; i < batch.records.size(); ++i)
      if (const auto added = append_action(body, index, batch.of, batch.records[i]); !added)
        refused.push_back({i, added.error().message});
    if (!refused.empty() || body.empty()) return refused;
    if (body.size() > bulk_bytes_max && batch.records.size() > 1)
      return rejections{{std::nullopt, "the request is too large"}};
    if (std::ranges::any_of(batch.records, [](const auto& record) { return record.key.has_value(); }))
      PESSOA_CHECK(claim(index, batch.of.topic));

    PESSOA_TRY(const auto answer,
               send("POST", "/_bulk?filter_path=items.*.status,items.*.error", body, "application/x-ndjson"));
    if (answer.status == 413) return rejections{{std::nullopt, client_.describe(answer)}};
    if (!answer.succeeded()) return client_.failure("the bulk request has failed", answer, "check the url");
    try {
      return judge_items(cli::json::parse(answer.body), batch.records.size(), index);
    } catch (const cli::json::exception&) {
      return unavailable("the bulk answer cannot be read: " + client_.describe(answer));
    }
  }

private:
  [[nodiscard]] std::string index_for(const std::string& topic) const {
    return fill_name(index_pattern_, {{"topic", lower_case(topic)}});
  }

  result<http_response> send(const char* method, const std::string& path,
                             std::optional<std::string_view> body = {},
                             const char* type = "application/json") {
    http_request request{method, url_ + path, {{"Content-Type", type}}, body};
    PESSOA_CHECK(login_.add_to(request, client_));
    return client_.send(request);
  }

  // The mapping's _meta. None: there is no such index.
  result<std::optional<cli::json>> read_meta(const std::string& index) {
    PESSOA_TRY(const auto answer,
               send("GET", '/' + percent_encode(index)
                               + "/_mapping?filter_path=*.mappings._meta,error.type,error.reason"));
    if (answer.status == 404 && answer.body.find("index_not_found_exception") != answer.body.npos)
      return std::optional<cli::json>{};
    if (!answer.succeeded())
      return client_.failure("index " + index + " cannot be read", answer, "check the url");
    const auto indexes = cli::json::parse(answer.body, nullptr, false);
    if (!indexes.is_object())
      return unavailable("the mapping of index " + index + " cannot be read: " + client_.describe(answer));
    return std::optional<cli::json>{
        std::in_place, indexes.empty() ? cli::json::object() : indexes.front().at("mappings").at("_meta")};
  }

  // Versions of one key compare only within one partition of one topic. The index remembers which that is.
  result<void> claim(const std::string& index, const client::topic_info& topic) {
    const cli::json wanted{{"topic", topic.name}, {"id", topic.id}, {"partitions", topic.partitions.size()}};
    if (claimed_[topic.name] == wanted) return {};
    PESSOA_TRY(auto meta, read_meta(index));
    if (!meta) {
      PESSOA_TRY(const auto made, send("PUT", '/' + percent_encode(index), "{}"));
      if (!made.succeeded() && made.body.find("resource_already_exists_exception") == made.body.npos)
        return client_.failure("index " + index + " cannot be created", made,
                               "create it; it cannot be a data stream");
      PESSOA_TRY(meta, read_meta(index));
    }
    auto all = meta.value_or(cli::json::object());
    if (!all.contains("pessoa")) {
      all["pessoa"] = wanted;
      PESSOA_TRY(const auto stored,
                 send("PUT", '/' + percent_encode(index) + "/_mapping", cli::print({{"_meta", all}})));
      if (!stored.succeeded())
        return client_.failure("the mapping of index " + index + " cannot be changed", stored,
                               "make the index writable");
    }
    const auto claimed_id = all["pessoa"].is_object() ? all["pessoa"].value("id", cli::json{}) : cli::json{};
    if (std::ranges::any_of(topic.origins, [&](const auto& origin) { return claimed_id == origin.id; }))
      return blocked("index " + index + " has the keys of topic " + topic.name
                         + " from before its restore, and may be ahead of it: it stores no offsets",
                     "if the sink has not run since the backup, remove \"pessoa\" from the _meta of the "
                     "index's mapping; "
                     "otherwise choose a new index, and run pessoa connect reset");
    if (nlohmann::json(all["pessoa"]) != nlohmann::json(wanted))
      return blocked("index " + index + " has the keys of " + cli::print(all["pessoa"])
                         + ", whose offsets do not compare with those of " + cli::print(wanted),
                     "give each topic an index of its own; after a topic was recreated or has got more "
                     "partitions, a new one");
    claimed_[topic.name] = wanted;
    return {};
  }

  http_client client_;
  http_login login_;
  std::string url_, index_pattern_;
  std::vector<std::string> topics_;
  std::map<std::string, cli::json> claimed_; // by topic
};

} // namespace

std::unique_ptr<sink> make_elasticsearch_sink(settings& given) {
  return std::make_unique<elasticsearch_sink>(given);
}

} // namespace pessoa::connect
