#include "services/formats/record_input.hpp"

#include "schema/base/text.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace pessoa::formats {

namespace {

constexpr size_t read_bytes = 1 << 20;
// Base64 and escapes make a record longer, at worst six times.
constexpr size_t json_text_bytes_max = 6 * input_record_bytes_max;
// A list of headers spells out "key" and "value" for each.
constexpr size_t json_syntax_bytes_max = 32 * headers_per_record_max;

using syntax = input_format::syntax;

const char* first_match(const char* begin, const char* end, std::string_view what) {
  auto size = static_cast<size_t>(end - begin);
  if (what.size() == 1) return static_cast<const char*>(std::memchr(begin, what.front(), size));
  return static_cast<const char*>(::memmem(begin, size, what.data(), what.size()));
}

using line_end = record_input::line_end;

// How the lines of a text end in which the told end does not occur.
line_end other_line_end(std::string_view text, std::string_view told) {
  if (told != "\n" && told != "\r\n" && told != "\r") return line_end::as_told;
  if (text.find('\n') != std::string_view::npos) return line_end::newline;
  return text.find('\r') != std::string_view::npos ? line_end::old_mac : line_end::as_told;
}

} // namespace

std::string_view show(record_input::line_end end) {
  return end == line_end::windows ? "\\r\\n" : end == line_end::old_mac ? "\\r" : "\\n";
}

input_record view_of(const json_record& record) {
  input_record out;
  out.partition = record.partition;
  out.exported_partitions = record.exported_partitions;
  out.record.time = record.time;
  out.has_string_key = record.has_string_key;
  out.has_string_value = record.has_string_value;
  if (record.key) out.record.key = as_bytes(*record.key);
  if (record.value) out.record.value = as_bytes(*record.value);
  for (const auto& header : record.headers)
    out.record.headers.push_back({header.key, header.value ? std::optional<byte_view>{as_bytes(*header.value)}
                                                           : std::optional<byte_view>{}});
  return out;
}

std::string describe_position(uint64_t line, uint64_t number) {
  return line > 0 ? "line " + std::to_string(line) : "record " + std::to_string(number);
}

record_input::record_input(input_format format, byte_source& source, input_options options)
    : format_(std::move(format)),
      utf8_(format_.is(syntax::text) && options.encoding.empty()
                ? std::nullopt
                : std::optional<utf8_source>{std::in_place, source, options.encoding}),
      source_(utf8_ ? static_cast<byte_source&>(*utf8_) : source), options_(std::move(options)),
      record_bytes_max_(format_.is(syntax::json) ? json_text_bytes_max : input_record_bytes_max),
      buffer_(new char[read_bytes]), capacity_(read_bytes) {
  if (format_.is(syntax::csv)) csv_.emplace(source_, options_);
}

error record_input::too_large() const {
  return {ec::message_too_large, "record " + std::to_string(count_ + 1) + " of the input is longer than "
                                     + std::to_string(input_record_bytes_max) + " bytes"
                                     + (format_.is(syntax::text) ? ": is the separator right?" : "")};
}

error record_input::refused(std::string why) const {
  return {ec::invalid_argument, "record " + std::to_string(count_ + 1) + " of the input: " + std::move(why)};
}

// Makes room and reads more. False at the end of the input.
result<bool> record_input::refill() {
  if (ended_) return false;
  if (begin_ > 0) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (end_ == capacity_) {
    if (capacity_ >= record_bytes_max_) return too_large();
    auto more = std::min(capacity_ * 2, record_bytes_max_);
    std::unique_ptr<char[]> larger{new char[more]};
    std::memcpy(larger.get(), buffer_.get(), end_);
    buffer_ = std::move(larger);
    capacity_ = more;
  }
  PESSOA_TRY(auto count, source_.read(buffer_.get() + end_, std::min(capacity_ - end_, read_bytes)));
  end_ += count;
  if (count_ == 0 && format_.is(syntax::text))
    kept_mark_ = marked_encoding({buffer_.get(), end_}); // the front is still there
  ended_ = count == 0;
  return !ended_;
}

// The bytes up to `end`, which is taken too. At the end of the input: what is left, if `at_end_ok`; nullopt
// otherwise.
result<std::optional<std::string_view>> record_input::take_until(std::string_view end, bool at_end_ok) {
  size_t searched = 0; // of what is not taken: no match begins there
  while (true) {
    auto* base = buffer_.get();
    if (end_ - begin_ >= searched + end.size()) {
      if (auto* at = first_match(base + begin_ + searched, base + end_, end)) {
        std::string_view out{base + begin_, static_cast<size_t>(at - base) - begin_};
        begin_ += out.size() + end.size();
        return std::optional{out};
      }
      searched = end_ - begin_ - (end.size() - 1);
    }
    PESSOA_TRY(bool more, refill());
    if (more) continue;
    if (!at_end_ok || begin_ == end_) return std::optional<std::string_view>{};
    std::string_view out{buffer_.get() + begin_, end_ - begin_};
    begin_ = end_;
    return std::optional{out};
  }
}

result<std::optional<std::string_view>> record_input::next_frame() {
  // Where a record has separators inside, an empty line is none: many files end with some.
  bool may_be_empty = format_.fields_.size() == 1 && format_.lead_.empty();
  while (true) {
    PESSOA_TRY(auto frame, take_until(format_.fields_.back().end, true));
    if (!frame || may_be_empty || !frame->empty()) return frame;
  }
}

void record_input::look_at_line_end(std::string_view text, bool ended_as_told) {
  if (kept_line_end_.is != line_end::as_told) return; // once is enough
  auto& told = format_.fields_.back().end;
  if (!ended_as_told && count_ == 0) {
    kept_line_end_.is = other_line_end(text, told);
    kept_line_end_.everywhere = kept_line_end_.is != line_end::as_told;
    return;
  }
  if ((told == "\n" && ended_as_told && text.ends_with('\r'))
      || (told == "\r" && count_ > 0 && text.starts_with('\n')))
    kept_line_end_.is = line_end::windows;
  if (told == "\r\n" && text.find('\n') != std::string_view::npos) kept_line_end_.is = line_end::newline;
}

result<std::optional<std::string_view>> record_input::next_json_text() {
  while (true) {
    auto found = frames_.next({buffer_.get() + begin_, end_ - begin_}, ended_);
    if (!found) return refused(found.error().message);
    if (*found) {
      begin_ += (*found)->consumed;
      return std::optional{(*found)->text};
    }
    if (ended_) return std::optional<std::string_view>{};
    if (frames_.pending_record_bytes() > input_record_bytes_max + json_syntax_bytes_max) return too_large();
    PESSOA_CHECK(refill());
  }
}

result<void> record_input::assign(input_record& out, char verb, std::string_view text) {
  auto number = [&]() -> result<int64_t> {
    int64_t value = 0;
    auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
    if (text.empty() || parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size())
      return refused(std::string{"%"} + verb + " is not a whole number: " + pessoa::quoted(text));
    return value;
  };
  bool null = options_.null_text && text == *options_.null_text;
  switch (verb) {
  case 'k':
    out.record.key = null ? std::optional<byte_view>{} : as_bytes(text);
    break;
  case 'v':
    out.record.value = null ? std::optional<byte_view>{} : as_bytes(text);
    break;
  case 'd': {
    PESSOA_TRY(auto millis, number());
    if (millis < 0) return refused("%d is negative: " + pessoa::quoted(text));
    out.record.time = timestamp{millis};
    break;
  }
  case 'p': {
    PESSOA_TRY(auto index, number());
    if (index < 0 || index > INT32_MAX)
      return refused("%p is not a partition number: " + pessoa::quoted(text));
    out.partition = static_cast<int32_t>(index);
    break;
  }
  case 'h':
    while (!text.empty()) {
      auto comma = text.find(',');
      auto one = text.substr(0, comma);
      auto equals = one.find('=');
      if (equals == std::string_view::npos)
        return refused("%h is not KEY=VALUE,KEY=VALUE: " + pessoa::quoted(one));
      out.record.headers.push_back({one.substr(0, equals), as_bytes(one.substr(equals + 1))});
      text = comma == std::string_view::npos ? std::string_view{} : text.substr(comma + 1);
    }
    break;
  }
  return {};
}

result<input_record> record_input::split(std::string_view frame) {
  input_record out;
  if (!format_.lead_.empty()) {
    if (!frame.starts_with(format_.lead_))
      return refused("it does not begin with '" + show_literal(format_.lead_)
                     + "': " + pessoa::quoted(frame));
    frame.remove_prefix(format_.lead_.size());
  }
  for (size_t i = 0; i + 1 < format_.fields_.size(); ++i) {
    auto& field = format_.fields_[i];
    auto at = frame.find(field.end);
    if (at == std::string_view::npos)
      return refused(std::string{"no '"} + show_literal(field.end) + "' after %" + field.verb + " in "
                     + pessoa::quoted(frame));
    PESSOA_CHECK(assign(out, field.verb, frame.substr(0, at)));
    frame.remove_prefix(at + field.end.size());
  }
  PESSOA_CHECK(assign(out, format_.fields_.back().verb, frame));
  return out;
}

// Fields whose separators contain the record's end ("%k\n%v\n"). Views into the buffer move when it is
// refilled, so the pieces are found first and looked at once the record is whole.
result<std::optional<input_record>> record_input::next_in_order() {
  struct piece {
    size_t begin;
    size_t size;
  };
  std::vector<piece> pieces;
  size_t at = 0; // relative to begin_, which stays put until the record is whole
  bool ended_as_told = true;
  auto until = [&](std::string_view end, bool last) -> result<std::optional<piece>> {
    size_t from = at;
    while (true) {
      auto* base = buffer_.get() + begin_;
      if (auto* found = first_match(base + from, base + (end_ - begin_), end)) {
        piece out{at, static_cast<size_t>(found - base) - at};
        at = out.begin + out.size + end.size();
        return std::optional{out};
      }
      from = std::max(at, end_ - begin_ < end.size() ? 0 : end_ - begin_ - end.size() + 1);
      PESSOA_TRY(bool more, refill());
      if (more) continue;
      if (!last) return std::optional<piece>{};
      piece out{at, end_ - begin_ - at};
      at = end_ - begin_;
      ended_as_told = false;
      return std::optional{out};
    }
  };
  if (begin_ == end_) {
    PESSOA_TRY(bool more, refill());
    if (!more) return std::optional<input_record>{};
  }
  if (!format_.lead_.empty()) {
    PESSOA_TRY(auto lead, until(format_.lead_, false));
    if (!lead || lead->size != 0)
      return refused("it does not begin with '" + show_literal(format_.lead_) + "'");
  }
  for (size_t i = 0; i < format_.fields_.size(); ++i) {
    auto& field = format_.fields_[i];
    PESSOA_TRY(auto found, until(field.end, i + 1 == format_.fields_.size()));
    if (!found) {
      auto instead = other_line_end({buffer_.get() + begin_ + at, end_ - begin_ - at}, field.end);
      return refused(std::string{"the input ends within %"} + field.verb
                     + (instead == line_end::as_told ? ""
                                                     : ": its lines end in " + std::string{show(instead)}
                                                           + ", not in " + show_literal(field.end)));
    }
    pieces.push_back(*found);
  }
  auto is_empty = [](const piece& each) { return each.size == 0; };
  if (!ended_as_told && std::all_of(pieces.begin(), pieces.end(), is_empty)) { // a blank line at the end
    begin_ = end_;
    return std::optional<input_record>{};
  }
  look_at_line_end({buffer_.get() + begin_ + pieces.back().begin, pieces.back().size}, ended_as_told);
  input_record out;
  for (size_t i = 0; i < pieces.size(); ++i)
    PESSOA_CHECK(
        assign(out, format_.fields_[i].verb, {buffer_.get() + begin_ + pieces[i].begin, pieces[i].size}));
  begin_ += at;
  return std::optional{std::move(out)};
}

result<json_record> record_input::parse_json(std::string_view text) const {
  return format_.is(syntax::json) ? parse_json_record(text, options_.wording)
                                  : parse_json_value(text, options_.key_field, options_.wording);
}

// Most inputs have one object on each line, whose end is found without a look at its bytes. None if the next line is
// incomplete or anything else.
std::optional<json_record> record_input::take_json_line() {
  auto text = unread_text();
  text.remove_prefix(std::min(text.find_first_not_of("\r\n"), text.size()));
  const auto line_bytes = text.find('\n');
  if (line_bytes == std::string_view::npos) {
    has_json_lines_ = text.size() < read_bytes / 16 || count_ == 0;
    return std::nullopt;
  }
  const auto line = text.substr(0, line_bytes);
  // A parser takes a NUL for the end of its text.
  if (line.starts_with('{') && line.find('\0') == std::string_view::npos)
    if (auto parsed = parse_json(line)) {
      begin_ = end_ - text.size() + line_bytes;
      return std::move(*parsed);
    }
  has_json_lines_ = false;
  return std::nullopt;
}

result<std::optional<json_record>> record_input::next_json() {
  if (has_json_lines_ && !frames_.is_in_array())
    if (auto record = take_json_line()) return record;
  PESSOA_TRY(auto text, next_json_text());
  if (!text) return std::optional<json_record>{};
  auto parsed = parse_json(*text);
  if (parsed) return std::optional{std::move(*parsed)};
  if (auto binary = describe_binary_file(*text, options_.wording); count_ == 0 && !binary.empty())
    return error{ec::invalid_argument, std::move(binary)};
  if (!is_utf8(*text) || (count_ == 0 && text->find('\0') < 2))
    return refused("it is not UTF-8; " + suggest_encoding(*text, options_.wording)
                   + (format_.is(syntax::json) ? R"(; binary data is written as {"base64":"..."})" : ""));
  if (count_ > 0 || text->starts_with('{')) return refused(parsed.error().message);
  bool like_table = text->find('{') == std::string_view::npos && find_usual_delimiter(*text);
  return refused(
      parsed.error().message
      + (like_table ? "; a table needs " + remedy_text(remedy_code::format_csv, options_.wording) : ""));
}

result<std::optional<input_record>> record_input::next_owned() {
  PESSOA_TRY(auto record, csv_ ? csv_->next() : next_json());
  if (!record) return std::optional<input_record>{};
  json_ = std::move(*record);
  return std::optional{view_of(json_)};
}

result<std::optional<input_record>> record_input::next() {
  auto found = [&]() -> result<std::optional<input_record>> {
    if (!format_.is(syntax::text)) return next_owned();
    if (format_.in_order_) return next_in_order();
    PESSOA_TRY(auto frame, next_frame());
    if (!frame) return std::optional<input_record>{};
    look_at_line_end(*frame, frame->data() + frame->size() != buffer_.get() + end_);
    PESSOA_TRY(auto record, split(*frame));
    return std::optional{std::move(record)};
  }();
  if (found && *found) ++count_;
  return found;
}

} // namespace pessoa::formats
