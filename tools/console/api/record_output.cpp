#include "tools/console/api/record_output.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/utf8.hpp"
#include "services/formats/csv_output.hpp"
#include "services/formats/record_json.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::console {

namespace {

using optional_text = std::optional<std::string_view>;

std::string readable(const optional_text& bytes) {
  const auto text = bytes.value_or("");
  return is_utf8(text) ? std::string{text} : "base64:" + to_base64(text);
}

void append_cell(std::string& out, std::string_view text) {
  out += ',';
  formats::append_csv_cell(out, text, formats::csv_cells::guarded);
}

} // namespace

void append_record_line(std::string& out, const shown_record& line, std::optional<size_t> preview_bytes) {
  const auto& record = line.record;
  const auto bytes_max = preview_bytes.value_or(SIZE_MAX);
  bool truncated = false;
  const auto shown = [&](const optional_text& text) {
    if (!text) return std::optional<byte_view>{};
    truncated = truncated || text->size() > bytes_max;
    return std::optional{as_bytes(whole_characters(*text, bytes_max))};
  };
  record_view view{timestamp{record.timestamp_ms}, shown(record.key), shown(record.value), {}};
  size_t header_bytes = 0;
  for (const auto& header : record.headers) {
    header_bytes += 16 + header.key.size() + header.value.value_or("").size();
    if (header_bytes > bytes_max) break;
    view.headers.push_back({header.key, shown(header.value)});
  }
  formats::placed_record placed{record.topic, partition_id{record.partition}, offset{record.offset}, &view};
  placed.partitions = line.partitions;
  formats::append_json_record(out, placed);
  out.resize(out.size() - 2); // reopens the object
  out += line.more_members;
  if (preview_bytes)
    out += joined(",\"valueBytes\":", line.stored_value_bytes, ",\"truncated\":", std::boolalpha,
                  truncated || header_bytes > bytes_max);
  out += "}\n";
}

bool write_record_line(const shown_record& line, const body_writer& write) {
  const auto& record = line.record;
  constexpr size_t slice_bytes = 48U << 10U; // a multiple of 3, so base64 needs no padding between slices
  constexpr std::string_view before_value = ",\"value\":";
  auto without_value = record;
  without_value.value.reset();
  std::string frame;
  append_record_line(frame, {without_value, 0, line.more_members, line.partitions}, std::nullopt);
  const auto at =
      frame.find(before_value) + before_value.size(); // within the key, the quotes would be escaped
  const bool is_text = is_utf8(*record.value);
  if (!write(frame.substr(0, at) + (is_text ? "\"" : "{\"base64\":\""))) return false;
  for (auto rest = *record.value; !rest.empty();) {
    const auto slice = is_text ? whole_characters(rest, slice_bytes) : rest.substr(0, slice_bytes);
    rest.remove_prefix(slice.size());
    std::string quoted;
    if (is_text) append_json_string(quoted, slice);
    if (!write(is_text ? quoted.substr(1, quoted.size() - 2) : to_base64(slice))) return false;
  }
  return write((is_text ? "\"" : "\"}") + frame.substr(at + std::string_view{"null"}.size()));
}

void append_csv_row(std::string& out, const client::received& record) {
  out += joined(record.partition, ',', record.offset, ',', record.timestamp_ms);
  append_cell(out, readable(record.key));
  append_cell(out, readable(record.value));
  std::vector<std::string> headers;
  for (const auto& header : record.headers)
    headers.push_back(readable(header.key) + '=' + readable(header.value));
  append_cell(out, program::join(headers, ","));
  out += "\r\n";
}

} // namespace pessoa::console
