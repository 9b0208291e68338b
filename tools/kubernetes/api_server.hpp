// The Kubernetes API server, reached from a pod with its service account.
#pragma once

#include "schema/http/http_transport.hpp"
#include "services/program/console.hpp"
#include "tools/kubernetes/objects.hpp"

#include "pessoa/error.hpp"

namespace pessoa::kubernetes {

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
  // False if the object has changed since it was read.
  client::result<bool> replace(std::string_view kind, const program::json& object);
  // Gives the fields back to the managers that they have in `former`, or Helm 4 would refuse to change them.
  client::result<void> restore_managers(std::string_view kind, const program::json& former);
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
