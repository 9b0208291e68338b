// ApiVersions: which APIs there are, and in which versions. The features are transaction.version and share.version.
#include "kafka/handlers/handlers.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::kafka {

namespace {

// Kafka's rule for the names of client software: [a-zA-Z0-9] at both ends, '-' and '.' between them (KIP-511).
bool is_software_name(std::string_view text) {
  auto plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  if (text.empty() || !plain(text.front()) || !plain(text.back())) return false;
  return std::all_of(text.begin(), text.end(), [&](char c) { return plain(c) || c == '-' || c == '.'; });
}

api_versions_response::api entry_of(const advertised_api& from) {
  api_versions_response::api out;
  out.api_key = static_cast<int16_t>(from.api->key);
  out.min_version = from.versions.min;
  out.max_version = from.versions.max;
  return out;
}

// Clients that see version 2 use KIP-890's requests at every node, so each node must serve all of them.
void add_features(const exchange& x, api_versions_response& out) {
  constexpr int16_t transaction_version = 2, share_version = 2, first_with_minimum_0 = 4;
  const auto& served = x.options->apis.all();
  const bool capped = served.size() != api_promises.size() || std::ranges::any_of(served, [](auto& api) {
                        return api.versions != promised(api.api->key);
                      });
  if (capped) return;
  if (x.version >= first_with_minimum_0)
    out.supported_features.push_back({"transaction.version", 0, transaction_version});
  out.finalized_features_epoch = x.to().routes()->feature_level;
  out.finalized_features.push_back({"transaction.version", transaction_version, transaction_version});
  if (x.version >= first_with_minimum_0)
    out.supported_features.push_back({"share.version", 0, share_version});
  out.finalized_features.push_back({"share.version", share_version, share_version});
}

} // namespace

template <>
kj::Promise<answer> api_versions_handler::handle(exchange x, api_versions_request asked) {
  api_versions_response out;
  if (x.version >= 3) {
    if (is_software_name(asked.client_software_name) && is_software_name(asked.client_software_version))
      x.from->software = pessoa::quoted(asked.client_software_name + " " + asked.client_software_version);
    else
      out.error_code = +number::invalid_request;
  }
  if (out.error_code == 0)
    for (auto& api : x.options->apis.all())
      out.api_keys.push_back(entry_of(api));
  if (out.error_code == 0) add_features(x, out);
  return reply(x, out);
}

answer unknown_api_versions(const exchange& x) {
  api_versions_response out;
  out.error_code = +number::unsupported_version;
  for (auto& api : x.options->apis.all())
    if (api.api->key == api_key::api_versions) out.api_keys.push_back(entry_of(api));
  // In version 0, whatever was asked: the one that every client reads.
  auto lowest = x;
  lowest.version = 0;
  return reply(lowest, out);
}

} // namespace pessoa::kafka
