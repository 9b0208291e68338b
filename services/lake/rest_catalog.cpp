#include "services/lake/rest_catalog.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/http/request_retries.hpp"
#include "services/connect/connectors/http/http_client.hpp"
#include "services/program/values.hpp"

#include <utility>

namespace pessoa::lake {

namespace {

constexpr std::chrono::seconds catalog_retries_time_max{20};

std::string read_url(connect::settings& given, const std::string& key, const std::string& fallback) {
  auto url = given.text(key, fallback);
  if (const auto valid = connect::check_url(url); !valid) given.refuse(key, valid.error().message);
  while (url.ends_with('/'))
    url.pop_back();
  return url;
}

} // namespace

// The connection and the login that the tables of a sink share.
class rest_session {
public:
  rest_session(connect::settings& given, request_signer sign)
      : client_(given, metadata_bytes_max), sign_(std::move(sign)), url_(read_url(given, "catalog", "")),
        warehouse_(given.text("warehouse", "")),
        token_url_(read_url(given, "login.token_url", url_ + "/v1/oauth/tokens")),
        client_id_(given.text("login.client_id", "")), scope_(given.text("login.scope", "catalog")),
        service_(given.text("login.sigv4", "")), token_(given.secret("login.token")),
        client_secret_(given.secret("login.client_secret")) {
    if (!client_id_.empty()) given.require("login.client_secret");
    if (client_secret_) given.require("login.client_id");
    if (int{token_.has_value()} + int{client_secret_.has_value()} + int{!service_.empty()} > 1)
      given.refuse("login", "must have only one of token, client_id and sigv4");
  }

  // `path` follows the catalog's prefix. A request with a body is not repeated.
  result<http_response> send(const std::string& path, const json* body = nullptr) {
    if (!base_) PESSOA_CHECK(configure());
    return send_to(*base_ + path, body);
  }

  [[nodiscard]] error failure(const std::string& what, const http_response& answer,
                              const char* advice = "") const {
    return client_.failure("the catalog " + what, answer,
                           joined("check catalog, warehouse and namespace", advice));
  }

private:
  result<void> configure() {
    PESSOA_TRY(
        const auto answer,
        send_to(url_ + "/v1/config" + (warehouse_.empty() ? "" : "?warehouse=" + percent_encode(warehouse_)),
                nullptr));
    const auto config = json_io::try_parse<json>(answer.body);
    if (!answer.succeeded() || !config.is_object()) return failure("gives no configuration", answer);
    auto properties = config.value("defaults", json::object());
    properties.update(config.value("overrides", json::object()));
    const auto prefix = properties.value("prefix", "");
    base_ = url_ + "/v1/" + (prefix.empty() ? "" : percent_encode(prefix, "/%") + '/');
    return {};
  }

  result<http_response> send_to(const std::string& url, const json* body) {
    const auto text = body != nullptr ? json_io::print(*body) : "";
    request_retries retries{catalog_retries_time_max, nullptr};
    for (bool has_new_token = false;;) {
      http_request request{body != nullptr ? "POST" : "GET", url, {{"Accept", "application/json"}}};
      if (body != nullptr) {
        request.body = text;
        request.headers.emplace_back("Content-Type", "application/json");
      }
      PESSOA_CHECK(log_in(request));
      auto answer = client_.send(request);
      const bool has_expired =
          answer && (answer->status == 401 || answer->status == 419) && !issued_token_.empty();
      if (has_expired) issued_token_.clear();
      if (has_expired && !std::exchange(has_new_token, true)) continue;
      if (body != nullptr || (answer && answer->succeeded())) return answer;
      if (!(answer ? retries.pause_after(*answer)
                   : retries.pause_after(pessoa::error{answer.error().code, ""})))
        return answer;
    }
  }

  result<void> log_in(http_request& request) {
    if (!service_.empty()) {
      PESSOA_CHECK(sign_(request, service_));
      for (const auto& [name, value] : request.headers)
        if (name == "x-amz-security-token")
          client_.conceal(value); // AWS repeats it when it refuses a signature
      return {};
    }
    if (client_secret_ && issued_token_.empty()) PESSOA_CHECK(fetch_token());
    PESSOA_TRY(const auto token, token_ ? client_.reveal(*token_) : result<std::string>{issued_token_});
    if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
    return {};
  }

  result<void> fetch_token() {
    PESSOA_TRY(const auto password, client_.reveal(*client_secret_));
    const auto form = joined("grant_type=client_credentials&client_id=", percent_encode(client_id_),
                             "&client_secret=", percent_encode(password), "&scope=", percent_encode(scope_));
    client_.conceal(percent_encode(password));
    PESSOA_TRY(
        const auto answer,
        client_.send({"POST", token_url_, {{"Content-Type", "application/x-www-form-urlencoded"}}, form}));
    if (!answer.succeeded())
      return client_.failure("no token was issued for the catalog", answer,
                             R"(check the setting login; Polaris needs login.scope = "PRINCIPAL_ROLE:ALL")");
    const auto issued = json_io::try_parse<json>(answer.body);
    if (!issued.is_object() || !issued.value("access_token", json{}).is_string())
      return connect::blocked("the answer of login.token_url has no access_token", "check the setting login");
    issued_token_ = issued.at("access_token");
    client_.conceal(issued_token_);
    return {};
  }

  connect::http_client client_;
  request_signer sign_;
  std::string url_, warehouse_, token_url_, client_id_, scope_, service_;
  std::optional<connect::secret> token_, client_secret_;
  std::string issued_token_;
  std::optional<std::string> base_;
};

namespace {

class rest_catalog final : public catalog {
public:
  rest_catalog(std::shared_ptr<rest_session> session, const std::string& space, std::string name,
               std::string location)
      : session_(std::move(session)), levels_(split_at(space, '.')), name_(std::move(name)),
        full_name_(space + '.' + name_), location_(std::move(location)),
        tables_path_("namespaces/" + percent_encode(program::join(levels_, "\x1f")) + "/tables") {}

  [[nodiscard]] const char* commit_method() const override { return "catalog"; }

  result<std::optional<table_metadata>> load() override {
    PESSOA_TRY(const auto answer, session_->send(tables_path_ + '/' + name_));
    return answer.status == 404 ? std::optional<table_metadata>{} : read_table("cannot load ", answer);
  }

  // The namespace is created only if it is missing, since that needs another right.
  result<void> create(fields columns, const json& properties) override {
    int32_t last_id = 0;
    assign_ids(columns, last_id);
    json request{{"name", name_},
                 {"schema", schema_to_json(columns)},
                 {"properties", properties},
                 {"stage-create", false}};
    request["schema"]["schema-id"] = 0;
    request["properties"]["format-version"] = "2";
    request["properties"]["write.metadata.delete-after-commit.enabled"] = "true";
    if (!location_.empty()) request["location"] = location_;
    PESSOA_TRY(const auto space, session_->send(tables_path_.substr(0, tables_path_.rfind('/'))));
    if (space.status == 404)
      PESSOA_CHECK(post("cannot create the namespace of ", "namespaces", {{"namespace", levels_}}));
    return post("cannot create ", tables_path_, request,
                location_.empty() ? "; some catalogs, such as Glue, need the table's place in the setting to"
                                  : "");
  }

  result<std::optional<table_metadata>> commit(const table_metadata& base, const json& updates) override {
    const auto* snapshot = base.current_snapshot();
    const auto& document = base.document;
    const json requirements{
        {{"type", "assert-table-uuid"}, {"uuid", document.at("table-uuid")}},
        {{"type", "assert-ref-snapshot-id"},
         {"ref", "main"},
         {"snapshot-id", snapshot != nullptr ? snapshot->at("snapshot-id") : json{}}},
        {{"type", "assert-current-schema-id"}, {"current-schema-id", document.at("current-schema-id")}},
        {{"type", "assert-last-assigned-field-id"},
         {"last-assigned-field-id", document.at("last-column-id")}},
        {{"type", "assert-default-spec-id"}, {"default-spec-id", document.at("default-spec-id")}}};
    const json request{{"identifier", {{"namespace", levels_}, {"name", name_}}},
                       {"requirements", requirements},
                       {"updates", updates}};
    PESSOA_TRY(const auto answer, session_->send(tables_path_ + '/' + name_, &request));
    return answer.status == 409 ? std::optional<table_metadata>{}
                                : read_table("has not committed to ", answer);
  }

private:
  result<void> post(const char* failure, const std::string& path, const json& request,
                    const char* advice = "") {
    PESSOA_TRY(const auto answer, session_->send(path, &request));
    return answer.succeeded() || answer.status == 409
               ? result<void>{}
               : session_->failure(failure + full_name_, answer, advice);
  }

  [[nodiscard]] result<std::optional<table_metadata>> read_table(const char* failure,
                                                                 const http_response& answer) const {
    auto body = json_io::try_parse<json>(answer.body);
    if (!answer.succeeded()) return session_->failure(failure + full_name_, answer);
    if (!body.is_object() || !body.contains("metadata"))
      return connect::unavailable("the catalog's answer about " + full_name_ + " has no metadata");
    return std::optional{table_metadata{std::move(body["metadata"]), body.value("metadata-location", ""), 0,
                                        answer.body.size()}};
  }

  std::shared_ptr<rest_session> session_;
  std::vector<std::string> levels_;
  std::string name_, full_name_, location_, tables_path_;
};

} // namespace

std::shared_ptr<rest_session> make_rest_session(connect::settings& given, request_signer sign) {
  return std::make_shared<rest_session>(given, std::move(sign));
}

std::unique_ptr<catalog> make_rest_catalog(std::shared_ptr<rest_session> session, const std::string& space,
                                           const std::string& name, std::string location) {
  return std::make_unique<rest_catalog>(std::move(session), space, name, std::move(location));
}

} // namespace pessoa::lake
