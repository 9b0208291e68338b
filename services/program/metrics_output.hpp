// The way of a worker's metrics to a page, which several workers of a process may share.
#pragma once

#include <functional>
#include <string>

namespace pessoa::program {

// `metrics`: in Prometheus's text format. `not_ready`: the reason; empty if the worker is ready. From any thread.
using metrics_output = std::function<void(std::string metrics, std::string not_ready)>;

} // namespace pessoa::program
