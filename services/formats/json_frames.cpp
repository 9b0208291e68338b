#include "services/formats/json_frames.hpp"

#include <algorithm>

namespace pessoa::formats {

namespace {
constexpr std::string_view line_ends = "\r\n", spaces = " \t\r\n";
bool is_any_of(char c, std::string_view set) { return set.find(c) != std::string_view::npos; }
} // namespace

result<std::optional<json_frames::frame>> json_frames::next(std::string_view text, bool last) {
  for (; !from_ && at_ < text.size(); ++at_) {
    char c = text[at_];
    if (is_any_of(c, spaces)) continue;
    if (!in_array_ && c == '[') {
      in_array_ = true;
    } else if (in_array_ && c == ']') {
      in_array_ = after_value_ = false;
    } else if (after_value_ && c == ',') {
      after_value_ = false;
    } else if (after_value_) {
      return error{ec::invalid_argument, "there is no ',' between two objects of the array"};
    } else {
      from_ = at_;
      break;
    }
  }
  if (!from_) {
    if (last && in_array_)
      return error{ec::invalid_argument,
                   "the array has no end: the input was cut off behind the last record"};
    return std::optional<frame>{};
  }
  std::optional<size_t> end;
  if (text[*from_] == '{') {
    end = end_of_object(text);
  } else if (auto line_end = text.find_first_of(line_ends, at_); line_end != std::string_view::npos) {
    end = line_end;
  } else {
    at_ = text.size();
  }
  if (!end && last) end = text.size();
  if (!end) return std::optional<frame>{};
  return std::optional{take(text, *end)};
}

std::optional<size_t> json_frames::end_of_object(std::string_view text) {
  for (; at_ < text.size(); ++at_) {
    char c = text[at_];
    if (in_string_) {
      // No string goes over a line: this object is broken, and the next one need not be.
      if (!escaped_ && (c == '\r' || c == '\n')) return at_;
      scan_string(text);
      continue;
    }
    if (is_any_of(c, spaces)) continue;
    if (c == '"') {
      in_string_ = true;
      string_begin_ = at_ + 1;
    }
    if (c == '{') {
      if (depth_ > 0 && !is_any_of(before_, ":,[")) return at_; // likewise: no object begins there
      ++depth_;
    }
    if (c == '}' && --depth_ == 0) return ++at_;
    before_ = c;
  }
  return std::nullopt;
}

// Takes the character at at_, which lies in a string.
void json_frames::scan_string(std::string_view text) {
  char c = text[at_];
  if (escaped_) {
    escaped_ = false;
    // The strings inside a value that is an object keep their escapes.
    if (depth_ == 1 || in_headers_ || after_base64_name_) escape_overhead_ += c == 'u' ? 5 : 1;
    if (after_base64_name_) ++base64_bytes_;
  } else if (c == '\\') {
    escaped_ = true;
  } else if (c == '"') {
    in_string_ = false;
    auto content = text.substr(string_begin_, at_ - string_begin_);
    after_base64_name_ = content == "base64";
    if (depth_ == 1) in_headers_ = content == "headers";
  } else if (after_base64_name_) {
    ++base64_bytes_;
  }
}

size_t json_frames::pending_record_bytes() const {
  auto scanned = from_ ? at_ - *from_ : 0;
  return scanned - std::min(scanned, escape_overhead_ + base64_bytes_ / 4);
}

json_frames::frame json_frames::take(std::string_view text, size_t end) {
  frame out{text.substr(*from_, end - *from_), end};
  bool in_array = in_array_;
  *this = {};
  in_array_ = after_value_ = in_array;
  return out;
}

} // namespace pessoa::formats
