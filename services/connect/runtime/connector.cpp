#include "pessoa/connect/connector.hpp"

#include "client/worker/remedy.hpp"

namespace pessoa::connect {

error blocked(std::string message, std::string remedy) {
  return client::with_remedy(ec::invalid_config, std::move(message), std::move(remedy));
}

error unavailable(std::string message) {
  return client::with_remedy(ec::disconnected, std::move(message), "");
}

check_report connector::check_all(const check_context& /*context*/) {
  auto found = check();
  if (!found) return {.problems = {found.error()}};
  return {.notes = std::move(*found)};
}

result<std::string> source::snapshot_request(const std::vector<std::string>& /*tables*/) {
  return blocked("this type of connector takes no snapshots",
                 "to read everything again, use pessoa connect reset");
}

void source_batch::add(source_record added) {
  const auto& record = added.record;
  bytes += sizeof added + added.topic.size() + (record.key ? record.key->size() : 0)
           + (record.value ? record.value->size() : 0);
  for (const auto& header : record.headers)
    bytes += sizeof header + header.key.size() + (header.value ? header.value->size() : 0);
  records.push_back(std::move(added));
}

} // namespace pessoa::connect
