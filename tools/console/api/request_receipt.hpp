// Makes a repeated write harmless, through any console: one transaction stores the records, and a receipt for the request's
// Idempotency-Key in the topic T._requests.
#pragma once

#include "tools/console/api/routes.hpp"

namespace pessoa::console {

class request_receipt {
public:
  // None without the header. Creates the topic of receipts.
  static client::result<std::optional<request_receipt>> of(const call& c, const client::topic_info& topic);

  // The same for all attempts, so a later one fences an earlier one.
  [[nodiscard]] const std::string& key() const { return key_; }
  // The answer to a repeated request; none for a new one. Requires: the earlier attempts are fenced.
  [[nodiscard]] client::result<std::optional<response>> find_answer() const;
  // In the producer's open transaction.
  client::result<void> store(client::producer& by, const response& answer, size_t records) const;

private:
  request_receipt(std::shared_ptr<session> caller, std::string topic, std::string key, std::string content)
      : caller_(std::move(caller)), topic_(std::move(topic)), key_(std::move(key)),
        content_(std::move(content)) {}

  std::shared_ptr<session> caller_;
  std::string topic_, key_;
  std::string content_; // a digest of the parameters, the body and its type
};

} // namespace pessoa::console
