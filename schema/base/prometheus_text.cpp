#include "schema/base/prometheus_text.hpp"

#include "schema/base/text.hpp"

namespace pessoa {

namespace {

// A help text is not in quotation marks, so it has no escape for them.
void append_metric_text(std::string& out, std::string_view text, bool is_quoted) {
  for (const char c : text) {
    if (c == '\\')
      out += "\\\\";
    else if (c == '\n')
      out += "\\n";
    else if (c == '"' && is_quoted)
      out += "\\\"";
    else
      out += c;
  }
}

// Prometheus refuses the whole page if a label is not UTF-8. Such a value has each byte above ASCII as U+FFFD and two hex
// digits; so has a value that contains U+FFFD, which keeps different values different.
std::string as_utf8_label(std::string_view value) {
  constexpr std::string_view replacement = "\xef\xbf\xbd";
  constexpr std::string_view digits = "0123456789ABCDEF";
  if (is_utf8(value) && value.find(replacement) == std::string_view::npos) return std::string{value};
  std::string out;
  for (const char c : value) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte < 0x80)
      out += c;
    else
      out.append(replacement).append({digits[byte / 16], digits[byte % 16]});
  }
  return out;
}

} // namespace

void append_metric_header(std::string& page, std::string_view name, std::string_view help,
                          std::string_view type) {
  page.append("# HELP ").append(name).append(" ");
  append_metric_text(page, help, false);
  page.append("\n# TYPE ").append(name).append(" ").append(type).append("\n");
}

std::string_view conventional_metric_type(std::string_view name) {
  return name.ends_with("_total") ? "counter" : "gauge";
}

std::string format_metric_label(std::string_view name, std::string_view value) {
  std::string out{name};
  out += "=\"";
  append_metric_text(out, as_utf8_label(value), true);
  out += '"';
  return out;
}

void append_metric_sample(std::string& page, std::string_view name, std::string_view labels,
                          std::string_view value) {
  page.append(name);
  if (!labels.empty()) page.append("{").append(labels).append("}");
  page.append(" ").append(value).append("\n");
}

} // namespace pessoa
