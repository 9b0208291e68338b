// A series whose value is computed before a scrape. It exists from its first value until it has none.
#pragma once

#include "node/metrics/metrics.hpp"

#include <atomic>
#include <optional>

namespace pessoa::node {

class computed_gauge {
public:
  // Requires: the same name and labels at each call.
  void set(metrics_registry& registry, const char* name, const char* help, const metric_labels& labels,
           std::optional<double> value) {
    if (!value) return shown_.reset();
    *value_ = *value;
    if (!shown_) shown_ = registry.gauge(name, help, labels, [held = value_] { return held->load(); });
  }

private:
  std::shared_ptr<std::atomic<double>> value_ = std::make_shared<std::atomic<double>>();
  metric_handle shown_;
};

} // namespace pessoa::node
