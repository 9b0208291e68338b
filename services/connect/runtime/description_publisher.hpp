// Publishes the descriptions of a source's topics, and keeps them published while its task runs.
#pragma once

#include "services/connect/runtime/context.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace pessoa::connect {

class description_publisher {
public:
  explicit description_publisher(context& shared) : context_(shared) {}

  // Empty JSON takes back the connector's own description. A lasting refusal is only a warning.
  routine<void> publish(std::string topic, std::string json);
  // Offers again what was removed or replaced since. It never fails.
  routine<void> refresh();
  [[nodiscard]] bool is_refresh_due() const;

private:
  struct offer {
    std::string json;
    std::optional<uint64_t> digest = {}; // that the topic had afterwards; none: it is to be offered again
  };
  using digests = std::map<std::string, uint64_t>; // by topic

  routine<void> make_offer(const std::string& topic, offer& wanted);
  routine<std::string> send(const std::string& topic, std::string json);
  pending<digests> find_digests();

  context& context_;
  std::map<std::string, offer> offers_; // by topic
  instant refreshed_at_ = context_.cluster.now();
};

} // namespace pessoa::connect
