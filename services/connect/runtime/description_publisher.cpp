#include "services/connect/runtime/description_publisher.hpp"

#include "client/worker/column_publishing.hpp"
#include "schema/base/joined.hpp"

#include <utility>
#include <vector>

namespace pessoa::connect {

namespace {

constexpr duration description_refresh_interval = std::chrono::seconds{3};

} // namespace

routine<void> description_publisher::publish(std::string topic, std::string json) {
  if (json.empty()) {
    offers_.erase(topic);
    PESSOA_AWAIT_TRY(const auto found, find_topic(context_.cluster, topic));
    if (found.info.columns_digest != 0) PESSOA_AWAIT_CHECK(send(topic, ""));
    co_return result<void>{};
  }
  auto& wanted = offers_[topic] = offer{std::move(json)};
  PESSOA_AWAIT_CHECK(make_offer(topic, wanted));
  co_return result<void>{};
}

bool description_publisher::is_refresh_due() const {
  return !offers_.empty() && context_.cluster.now() >= refreshed_at_ + description_refresh_interval;
}

routine<void> description_publisher::refresh() {
  refreshed_at_ = context_.cluster.now();
  PESSOA_AWAIT(const auto present, find_digests());
  if (!present) co_return result<void>{};
  for (const auto& each : *present) {
    auto& wanted = offers_.at(each.first);
    if (wanted.digest == each.second) continue;
    PESSOA_AWAIT(const auto offered, make_offer(each.first, wanted));
    if (!offered) break; // the other topics would get the same answer
  }
  co_return result<void>{};
}

routine<void> description_publisher::make_offer(const std::string& topic, offer& wanted) {
  PESSOA_AWAIT_TRY(const auto warning, send(topic, wanted.json));
  if (!warning.empty()) {
    context_.report({.warnings = {warning}});
    PESSOA_AWAIT_CHECK(send(topic, "")); // an earlier one of this connector would be outdated
  }
  PESSOA_AWAIT_TRY(const auto found, find_topic(context_.cluster, topic));
  const auto digest = found.info.columns_digest;
  wanted.digest = digest == 0 && warning.empty() ? std::nullopt : std::optional{digest};
  co_return result<void>{};
}

// Returns a warning.
routine<std::string> description_publisher::send(const std::string& topic, std::string json) {
  const auto& of = context_.of();
  const client::published_columns columns{of.is_view() ? of.as_owner() : "connector " + of.name,
                                          std::move(json)};
  PESSOA_AWAIT(auto offered, client::offer_columns(context_.cluster, topic, columns));
  if (offered || !client::is_permanent(offered.error())) co_return offered;
  co_return joined("the columns of topic ", topic,
                   " are not described, so its readers guess their types: ", offered.error().message);
}

// From the metadata that the call before has asked for: one request for all topics. Deleted ones are left out.
pending<description_publisher::digests> description_publisher::find_digests() {
  std::vector<std::string> names;
  for (const auto& each : offers_)
    names.push_back(each.first);
  return context_.cluster.call<digests>([names](client::engine& core) -> kj::Promise<result<digests>> {
    digests out;
    core.refresh();
    for (const auto& name : names)
      if (const auto* known = core.metadata().topic(name)) out[name] = known->info.columns_digest;
    return result<digests>{std::move(out)};
  });
}

} // namespace pessoa::connect
