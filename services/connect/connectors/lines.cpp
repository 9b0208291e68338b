#include "services/connect/connectors/lines.hpp"

#include "schema/base/joined.hpp"
#include "services/formats/json_input.hpp"
#include "services/formats/record_json.hpp"
#include "services/formats/text_encoding.hpp"

namespace pessoa::connect {

namespace {

std::optional<byte_view> optional_bytes(const std::optional<std::string_view>& text) {
  return text ? std::optional{as_bytes(*text)} : std::nullopt;
}

} // namespace

void line_splitter::feed(std::string_view bytes, const emit& each) {
  while (!bytes.empty()) {
    const auto end = bytes.find('\n');
    const auto part = bytes.substr(0, end);
    line_ += part.substr(0, line_bytes_max_ + 1 - line_.size());
    const auto count = part.size() + (end == bytes.npos ? 0 : 1);
    fed_ += static_cast<int64_t>(count);
    bytes.remove_prefix(count);
    if (end != bytes.npos) end_line(each);
  }
}

void line_splitter::finish(const emit& each) {
  if (!has_unfinished()) return;
  end_line(each);
  after_unfinished_ = true;
}

void line_splitter::end_line(const emit& each) {
  source_record made{.place = std::exchange(taken_, fed_)};
  if (line_.size() > line_bytes_max_)
    made.refusal = joined("the line has ", fed_ - made.place, " bytes, and the limit is ", line_bytes_max_);
  if (made.refusal.empty() && line_.contains('\0'))
    made.refusal = "it has a NUL byte, as binary data does, and no line of text";
  auto& text = made.record.value.emplace(std::exchange(line_, {}));
  if (text.ends_with('\r')) text.pop_back();
  if (made.place == 0 && text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  if (!std::exchange(after_unfinished_, false) || !text.empty()) each(std::move(made));
}

result<void> check_line_encoding(std::string_view front, const std::string& subject) {
  auto encoding = marked_encoding(front);
  const bool alternates = front.size() >= 4 && (front[0] == 0) == (front[2] == 0)
                          && (front[1] == 0) == (front[3] == 0) && (front[0] == 0) != (front[1] == 0);
  if (encoding.empty() && alternates) encoding = "UTF-16";
  if (encoding.empty() || encoding == "UTF-8") return {};
  return blocked(joined(subject, " is ", encoding),
                 joined("have it written as UTF-8, or convert it: iconv -f ", encoding, " -t UTF-8"));
}

line_format read_line_format(settings& given) {
  return given.choice("format", {"json", "values"}) == "json" ? line_format::json : line_format::values;
}

rejections append_lines(std::string& out, const sink_batch& batch, line_format format) {
  rejections refused;
  record_view view;
  for (size_t i = 0; i < batch.records.size(); ++i) {
    const auto& record = batch.records[i];
    if (format == line_format::json) {
      view = {timestamp{record.timestamp_ms}, optional_bytes(record.key), optional_bytes(record.value), {}};
      for (const auto& header : record.headers)
        view.headers.push_back({header.key, optional_bytes(header.value)});
      formats::append_json_record(
          out, {record.topic, partition_id{record.partition}, offset{record.offset}, &view});
    } else if (record.value && record.value->find('\n') == std::string_view::npos) {
      out.append(*record.value).push_back('\n');
    } else {
      refused.push_back({i, joined("its value ", record.value ? "has a line break" : "is null",
                                   ", which only format = \"json\" can store")});
    }
  }
  return refused;
}

void decode_json_line(source_record& line, bool keep_partition) {
  if (!line.refusal.empty()) return;
  auto parsed = formats::parse_json_record(line.record.value.value_or(""), remedy_wording::connector);
  if (!parsed) {
    line.refusal = "it is no line of consume -f json: " + parsed.error().message;
    return;
  }
  line.record = {std::move(parsed->key), std::move(parsed->value)};
  for (auto& header : parsed->headers)
    line.record.headers.push_back({std::move(header.key), std::move(header.value)});
  if (parsed->time.value() >= 0) line.record.timestamp_ms = parsed->time.value();
  if (keep_partition) line.record.partition = parsed->partition;
  line.is_replayed = keep_partition;
}

} // namespace pessoa::connect
