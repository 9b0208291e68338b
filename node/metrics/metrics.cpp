#include "node/metrics/metrics.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/prometheus_text.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace pessoa::node {

namespace {

bool is_name(const std::string& text, bool colon) {
  auto letter = [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (colon && c == ':');
  };
  return !text.empty() && letter(text[0]) && std::all_of(text.begin(), text.end(), [&](char c) {
    return letter(c) || (c >= '0' && c <= '9');
  });
}

std::string label_text(const metric_labels& labels) {
  std::string out;
  for (auto& [name, value] : labels) {
    PESSOA_ASSERT(is_name(name, false) && name != "le" && name.rfind("__", 0) != 0, name);
    if (!out.empty()) out += ',';
    out += format_metric_label(name, value);
  }
  return out;
}

std::string number(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  char text[64];
  auto end = std::to_chars(text, text + sizeof text, value).ptr;
  return {text, end};
}

void append_histogram(std::string& out, const std::string& name, const std::string& labels,
                      const metric_histogram& seen) {
  auto with_bound = [&](const std::string& bound) {
    return labels + (labels.empty() ? "" : ",") + format_metric_label("le", bound);
  };
  for (auto& [bound, count] : seen.cumulative)
    append_metric_sample(out, name + "_bucket", with_bound(number(bound)), std::to_string(count));
  append_metric_sample(out, name + "_bucket", with_bound("+Inf"), std::to_string(seen.count));
  append_metric_sample(out, name + "_sum", labels, number(seen.sum));
  append_metric_sample(out, name + "_count", labels, std::to_string(seen.count));
}

} // namespace

metric_handle metrics_registry::add(const std::string& name, const std::string& help, const char* type,
                                    const metric_labels& labels, series made) {
  PESSOA_ASSERT(is_name(name, true) && name.rfind("pessoa_", 0) == 0, name);
  auto text = label_text(labels);
  std::lock_guard guard{table_->mutex};
  auto& f = table_->families.try_emplace(name, family{help, type, {}}).first->second;
  PESSOA_ASSERT(std::string_view{f.type} == type, name, f.type, type);
  auto& s = f.by_labels[text];
  PESSOA_ASSERT(s.handle.expired(), "registered twice", name, text);
  // Its end passes through the mutex, under which callbacks run. The function goes with it.
  metric_handle handle{new char, [table = table_, name, text](void* p) {
                         series gone;
                         {
                           std::lock_guard guard{table->mutex};
                           auto f = table->families.find(name);
                           if (f != table->families.end()) {
                             auto at = f->second.by_labels.find(text);
                             if (at != f->second.by_labels.end() && at->second.handle.expired()) {
                               std::swap(gone, at->second);
                               f->second.by_labels.erase(at);
                             }
                           }
                         }
                         delete static_cast<char*>(p);
                       }};
  s = std::move(made);
  s.handle = handle;
  return handle;
}

metric_handle metrics_registry::counter(const std::string& name, const std::string& help,
                                        const metric_labels& labels, std::function<double()> read) {
  return add(name, help, "counter", labels, {{}, std::move(read), {}});
}

metric_handle metrics_registry::gauge(const std::string& name, const std::string& help,
                                      const metric_labels& labels, std::function<double()> read) {
  return add(name, help, "gauge", labels, {{}, std::move(read), {}});
}

metric_handle metrics_registry::histogram(const std::string& name, const std::string& help,
                                          const metric_labels& labels,
                                          std::function<metric_histogram()> read) {
  return add(name, help, "histogram", labels, {{}, {}, std::move(read)});
}

std::string metrics_registry::exposition() const {
  std::string out;
  std::lock_guard guard{table_->mutex};
  for (auto f = table_->families.begin(); f != table_->families.end();) {
    auto& [name, fam] = *f;
    std::erase_if(fam.by_labels, [](auto& entry) { return entry.second.handle.expired(); });
    if (fam.by_labels.empty()) {
      f = table_->families.erase(f);
      continue;
    }
    append_metric_header(out, name, fam.help, fam.type);
    for (auto& [labels, s] : fam.by_labels) {
      if (s.read)
        append_metric_sample(out, name, labels, number(s.read()));
      else
        append_histogram(out, name, labels, s.read_histogram());
    }
    ++f;
  }
  return out;
}

} // namespace pessoa::node
