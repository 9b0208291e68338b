// The Kubernetes API server, reached from a pod with its service account.
#pragma once

#include "schema/http/http_transport.hpp"
#include "services/program/console.hpp"
#include "services/program/json.hpp"

#include "pessoa/error.hpp"

namespace pessoa::kubernetes {

using field_path = std::initializer_list<const char*>;
// Null, an empty text or 0 if the object lacks that field.
const program::json& field_at(const program::json& object, field_path path);
std::string text_at(const program::json& object, field_path path);
int32_t number_at(const program::json& object, field_path path);
std::string name_of(const program::json& object);
bool has_condition(const program::json& object, std::string_view type);

// Repeats requests for half a minute while the server is unavailable. Errors of all: denied, invalid_argument, disconnected.
class api_server {
public:
  // Error: invalid_argument, outside a pod.
  static client::result<api_server> in_pod(const program::console& term);

  [[nodiscard]] const std::string& namespace_name() const { return namespace_; }
  // In the pod's namespace. `kind` is a plural, such as "pods".
  [[nodiscard]] std::string path_of(std::string_view kind, const std::string& name = {}) const;

  // Null if there is no such object.
  client::result<program::json> get(const std::string& path);
  client::result<program::json> list(std::string_view kind, const std::string& label,
                                     const std::string& value);
  client::result<void> create(std::string_view kind, const program::json& object);
  client::result<void> merge(std::string_view kind, const std::string& name, const program::json& patch);
  // These two spare a newer object of the same name, and succeed if the object is gone.
  client::result<void> remove(std::string_view kind, const program::json& object,
                              std::string_view propagation);
  // False while the disruption budget forbids it.
  client::result<bool> evict(const program::json& pod);

private:
  api_server(std::string url, std::string namespace_name);
  // A status of `tolerated` is no error.
  client::result<http_response> send(const std::string& method, const std::string& path,
                                     const program::json& body, const std::set<long>& tolerated = {});

  std::string url_, namespace_;
  http_transport transport_;
};

} // namespace pessoa::kubernetes
