#include "services/connect/connectors/http/search_client.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/findings.hpp"

namespace pessoa::connect {

namespace {

constexpr const char* open_remedy = "open the index";
constexpr const char* block_remedy = "remove the block from the settings of the index or the cluster";
constexpr const char* disk_remedy = "free disk space on the server; it then removes the block by itself";
constexpr const char* pipeline_remedy =
    "create the ingest pipeline, or remove it from the settings of the index";
constexpr const char* routing_remedy = "choose an index that does not require routing";
constexpr const char* stream_remedy =
    "choose an index or an alias; a data stream takes no versioned documents";
constexpr const char* alias_remedy = "give the alias a write index";

struct known_refusal {
  std::string_view type, words, remedy; // the words stand in the reason
};

constexpr known_refusal known_refusals[] = {
    {"index_closed_exception", "", open_remedy},
    {"index_not_found_exception", "", "create the index"},
    {"cluster_block_exception", "index closed", open_remedy},
    {"cluster_block_exception", "TOO_MANY_REQUESTS/12/", disk_remedy},
    {"cluster_block_exception", "FORBIDDEN/", block_remedy},
    {"security_exception", "", "check the credentials, and their rights"},
    {"routing_missing_exception", "", routing_remedy},
    {"invalid_index_name_exception", "", "choose another index"},
    {"validation_exception", "shards", "remove indexes, or raise cluster.max_shards_per_node"},
    {"illegal_argument_exception", "pipeline with id [", pipeline_remedy},
    {"illegal_state_exception", "pipeline", pipeline_remedy},
    {"illegal_argument_exception", "no write index is defined", alias_remedy},
    {"illegal_argument_exception", "has index routing associated", "remove the routing from the alias"},
    {"illegal_argument_exception", "are allowed in data streams", stream_remedy},
    {"illegal_argument_exception", "creates data streams only", stream_remedy},
};

std::string path_of(const std::string& index) { return '/' + percent_encode(index); }

program::json parse_body(const http_response& answer) {
  return json_io::try_parse<program::json>(answer.body);
}

} // namespace

const program::json& member_at(const program::json& object, std::string_view path) {
  static const program::json missing;
  const auto* at = &object;
  for (const auto& name : split_at(path.substr(1), '/')) {
    const auto found = at->find(name);
    if (found == at->end()) return missing;
    at = &*found;
  }
  return *at;
}

std::string text_at(const program::json& object, std::string_view path) {
  const auto& found = member_at(object, path);
  return found.is_string() ? found.get<std::string>() : "";
}

std::string_view remedy_for_refusal(std::string_view type, std::string_view reason) {
  for (const auto& known : known_refusals)
    if (type == known.type && reason.find(known.words) != reason.npos) return known.remedy;
  return {};
}

std::vector<std::string> search_index::pipelines() const {
  std::vector<std::string> out;
  for (const auto* setting : {"/default_pipeline", "/final_pipeline"})
    if (auto id = text_at(at("/settings/index"), setting); !id.empty() && id != "_none")
      out.push_back(std::move(id));
  return out;
}

result<http_response> search_client::send(const char* method, const std::string& path,
                                          std::optional<std::string_view> body, const char* type) {
  http_request request{method, url_ + path, {{"Content-Type", type}}, body};
  PESSOA_CHECK(login_.add_to(request, client_));
  return client_.send(request);
}

// A full disk comes with 429, and needs a person.
error search_client::failure(const std::string& what, const http_response& answer,
                             const std::string& remedy) const {
  const auto body = parse_body(answer);
  const auto type = text_at(body, "/error/type"), reason = text_at(body, "/error/reason");
  auto brief = answer;
  if (!type.empty()) brief.body = type + ": " + reason;
  auto why = client_.failure(what, brief, remedy);
  if (const auto known = remedy_for_refusal(type, reason); !known.empty())
    why = blocked(why.message, std::string{known});
  if (answer.status == 403 && type != "cluster_block_exception") why.code = ec::denied;
  return why;
}

result<program::json> search_client::get(const std::string& path, const std::string& what) {
  PESSOA_TRY(const auto answer, send("GET", path));
  auto body = parse_body(answer);
  if (answer.status == 404 && text_at(body, "/error/type") == "index_not_found_exception")
    return program::json{};
  if (!answer.succeeded()) return failure(what + " cannot be read", answer, "check the url");
  if (!body.is_object()) return unavailable(what + " cannot be read: " + describe(answer));
  return body;
}

result<http_response> search_client::bulk(std::string_view body) {
  return send(
      "POST",
      "/_bulk?filter_path=items.*.status,items.*.error,items.*.result,items.*._index,items.*._id,error", body,
      "application/x-ndjson");
}

result<std::optional<search_index>> search_client::find(const std::string& name) {
  constexpr const char* parts =
      "?filter_path=*.mappings._meta,*.mappings._routing,*.aliases,*.data_stream,*.settings.index.uuid,"
      "*.settings.index.gc_deletes,*.settings.index.blocks,*.settings.index.verified_before_close,*.settings."
      "index.*_pipeline,error";
  PESSOA_TRY(auto members, get(path_of(name) + parts, "index " + name));
  if (members.is_null()) return std::optional<search_index>{};
  search_index found{name, std::move(members), ""};
  for (const auto& member : found.members.items()) {
    if (member.value().contains("data_stream") && member.key() != name)
      return blocked(name + " is a data stream", stream_remedy);
    const auto& is_write_index = member_at(member.value(), "/aliases/" + name + "/is_write_index");
    if (is_write_index == true || (is_write_index.is_null() && found.members.size() == 1))
      found.target = member.key();
  }
  if (found.members.empty()) return blocked("the server does not describe index " + name, "check the url");
  if (found.target.empty()) return blocked("alias " + name + " has no write index", alias_remedy);
  return std::optional{std::move(found)};
}

result<std::string> search_client::definition_of(const std::string& name) {
  PESSOA_TRY(const auto all, get(path_of(name), "index " + name));
  return program::print(all);
}

// A count misses documents that were written since the last refresh, which needs a right of its own.
result<bool> search_client::has_documents(const std::string& name) {
  PESSOA_CHECK(send("GET", path_of(name) + "/_refresh"));
  PESSOA_TRY(const auto counted,
             get(path_of(name) + "/_count?terminate_after=1", "the documents of index " + name));
  if (const auto& failed = member_at(counted, "/_shards/failed"); failed.is_number() && failed != 0)
    return unavailable("some shards of index " + name + " cannot be read");
  return counted.is_object() && member_at(counted, "/count") != 0;
}

result<void> search_client::create(const std::string& name) {
  PESSOA_TRY(const auto answer, send("PUT", path_of(name), "{}"));
  if (answer.succeeded() || text_at(parse_body(answer), "/error/type") == "resource_already_exists_exception")
    return {};
  return failure("index " + name + " cannot be created", answer, "create it");
}

result<void> search_client::store_meta(const search_index& index, const program::json& meta) {
  PESSOA_TRY(const auto answer,
             send("PUT", path_of(index.target) + "/_mapping", program::print({{"_meta", meta}})));
  if (answer.succeeded()) return {};
  return failure("the mapping of index " + index.name + " cannot be changed", answer,
                 "make the index writable");
}

result<void> search_client::remember_deletions(const search_index& index) {
  if (!index.at("/settings/index/gc_deletes").is_null()) return {};
  PESSOA_TRY(const auto answer,
             send("PUT", path_of(index.target) + "/_settings", R"({"index.gc_deletes":"1h"})"));
  if (answer.succeeded()) return {};
  return failure("index.gc_deletes of index " + index.name + " cannot be set", answer, "set it to 1h");
}

// Reading the cluster's settings and pipelines needs rights that writing does not, so a refusal is no problem.
bool search_client::check(check_report& report) {
  login_.check(client_, report);
  if (!report.problems.empty()) {
    add_problem(report, client_.reach(url_));
    return false;
  }
  const auto answer = send("GET", "/_cluster/settings?filter_path=*.cluster.blocks");
  if (!add_problem(report, answer)) return false;
  const auto all = parse_body(*answer);
  for (const std::string scope : {"/persistent", "/transient"})
    for (const std::string block : {"read_only", "read_only_allow_delete"})
      if (text_at(all, joined(scope, "/cluster/blocks/", block)) == "true")
        report.problems.push_back(blocked("the cluster has the block cluster.blocks." + block, block_remedy));
  return true;
}

void search_client::check(const search_index& index, check_report& report) {
  const auto add = [&](const std::string& what, const char* remedy) {
    add_problem(report, result<void>{blocked("index " + index.name + ' ' + what, remedy)});
  };
  if (index.at("/settings/index/verified_before_close") == "true") add("is closed", open_remedy);
  for (const std::string block : {"write", "read_only", "read_only_allow_delete"})
    if (index.at("/settings/index/blocks/" + block) == "true")
      add("has the block index.blocks." + block,
          block == "read_only_allow_delete" ? disk_remedy : block_remedy);
  if (index.at("/mappings/_routing/required") == true) add("requires routing", routing_remedy);
  for (const auto& id : index.pipelines())
    if (const auto answer = send("GET", "/_ingest/pipeline/" + percent_encode(id));
        answer && answer->status == 404)
      add("has the pipeline " + pessoa::quoted(id) + ", which does not exist", pipeline_remedy);
}

} // namespace pessoa::connect
