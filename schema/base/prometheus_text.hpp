// Writes Prometheus's text format, with its escapes. The caller chooses valid names, and writes all samples of a metric
// directly behind its header.
#pragma once

#include <string>
#include <string_view>

namespace pessoa {

// The lines HELP and TYPE.
void append_metric_header(std::string& page, std::string_view name, std::string_view help,
                          std::string_view type);

// "counter" for a name that ends in _total, as the convention is; else "gauge".
std::string_view conventional_metric_type(std::string_view name);

// name="value". The value may be any bytes, and different values stay different.
std::string format_metric_label(std::string_view name, std::string_view value);

// `labels` are results of format_metric_label() with commas between them, or empty.
void append_metric_sample(std::string& page, std::string_view name, std::string_view labels,
                          std::string_view value);

} // namespace pessoa
