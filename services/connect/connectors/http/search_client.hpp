// The requests to Elasticsearch or OpenSearch.
#pragma once

#include "services/connect/connectors/http/http_client.hpp"
#include "services/program/json.hpp"

namespace pessoa::connect {

// The member at a path such as "/error/type"; null or empty if it is missing or of another type.
const program::json& member_at(const program::json& object, std::string_view path);
std::string text_at(const program::json& object, std::string_view path);

// An index, or the indexes of an alias.
struct search_index {
  std::string name;
  program::json members; // by name: a part of their settings and mappings
  std::string target;    // the member that takes writes

  [[nodiscard]] bool is_alias() const { return target != name; }
  [[nodiscard]] const program::json& at(std::string_view path) const {
    return member_at(members.at(target), path);
  }
  // Of ingest, which each document passes.
  [[nodiscard]] std::vector<std::string> pipelines() const;
};

class search_client {
public:
  // Reads url, ca_file and the credentials.
  explicit search_client(settings& given) : client_(given), login_(given), url_(read_base_url(given)) {}

  result<http_response> bulk(std::string_view body);

  // None: it does not exist. Errors also: denied; blocked, for a data stream and for an alias that takes no writes.
  result<std::optional<search_index>> find(const std::string& name);
  // All settings and mappings, for comparing.
  result<std::string> definition_of(const std::string& name);
  result<bool> has_documents(const std::string& name);
  result<void> create(const std::string& name);
  // Replaces the _meta of the target's mapping. Errors also: denied.
  result<void> store_meta(const search_index& index, const program::json& meta);
  // A deleted document's version keeps a late write out only for index.gc_deletes, by default a minute. It raises that default.
  result<void> remember_deletions(const search_index& index);

  // Adds the problems of the credentials and the whole cluster. False: no request can be answered.
  bool check(check_report& report);
  // Adds what keeps the index from taking any document.
  void check(const search_index& index, check_report& report);

  [[nodiscard]] std::string describe(const http_response& answer) const { return client_.describe(answer); }
  // For the answer to a request, or to an item of a bulk request.
  [[nodiscard]] error failure(const std::string& what, const http_response& answer,
                              const std::string& remedy) const;

private:
  result<http_response> send(const char* method, const std::string& path,
                             std::optional<std::string_view> body = {},
                             const char* type = "application/json");
  result<program::json> get(const std::string& path, const std::string& what);

  http_client client_;
  http_login login_;
  std::string url_;
};

// For a refusal that concerns the index or the cluster; empty if it is not known to.
std::string_view remedy_for_refusal(std::string_view type, std::string_view reason);

} // namespace pessoa::connect
