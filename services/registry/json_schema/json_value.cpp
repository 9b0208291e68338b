#include "services/registry/json_schema/json_value.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/json_schema/exact_number.hpp"

#include <algorithm>

namespace pessoa::registry::json_schema {

namespace {

using kind = json_value::kind;

// Checks the text. It copies the tokens to `compact`, and fills a value, where these are not null.
class json_reader {
public:
  json_reader(std::string_view text, std::string* compact) : text_(text), compact_(compact) {}

  bool read_all(json_value* value) {
    if (!is_utf8(text_)) {
      fault_ = "it is not UTF-8";
      return false;
    }
    if (!read_value(value, 0)) return false;
    skip_space();
    if (at_ < text_.size()) return fail("more follows the value");
    copy_tokens();
    return true;
  }
  [[nodiscard]] const std::string& fault() const { return fault_; }

private:
  bool fail(const std::string& why) {
    fault_ = compact_ ? why + " at byte " + std::to_string(at_) : explain_json_fault(text_, at_, why);
    return false;
  }
  [[nodiscard]] char next() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  bool take(char wanted) {
    if (next() != wanted) return false;
    ++at_;
    return true;
  }
  bool take_digits() {
    const auto start = at_;
    while (next() >= '0' && next() <= '9')
      ++at_;
    return at_ > start;
  }
  void copy_tokens() {
    if (compact_) compact_->append(text_, copied_, at_ - copied_);
    copied_ = at_;
  }
  void skip_space() {
    if (next() > ' ') return;
    copy_tokens();
    while (next() == ' ' || next() == '\n' || next() == '\r' || next() == '\t')
      copied_ = ++at_;
  }
  bool take_token(char wanted) {
    skip_space();
    return take(wanted);
  }

  bool read_value(json_value* value, int depth) {
    skip_space();
    const char first = next();
    if (first == '{' || first == '[') return read_parts(value, first == '{', depth + 1);
    if (first == '-' || (first >= '0' && first <= '9')) return read_number(value);
    if (take('"')) {
      if (value) value->is = kind::string;
      return read_string(value ? &value->text : nullptr);
    }
    const std::string_view literal = first == 'n' ? "null" : first == 't' ? "true" : "false";
    if (!text_.substr(at_).starts_with(literal)) return fail("a value is missing");
    at_ += literal.size();
    if (value) {
      value->is = first == 'n' ? kind::null : kind::boolean;
      value->text = literal;
    }
    return true;
  }

  bool read_parts(json_value* value, bool is_object, int depth) {
    if (depth > nesting_max)
      return fail("it is nested more than " + std::to_string(nesting_max) + " levels deep");
    ++at_;
    if (value) value->is = is_object ? kind::object : kind::array;
    const char end = is_object ? '}' : ']';
    if (take_token(end)) return true;
    do {
      auto* part = value ? &value->parts.emplace_back() : nullptr;
      if (is_object && !read_name(part)) return false;
      if (!read_value(part, depth)) return false;
    } while (take_token(','));
    if (!take(end)) return fail(std::string{"',' or '"} + end + "' is missing");
    return !value || !is_object || sort_members(value->parts);
  }

  bool read_name(json_value* member) {
    if (!take_token('"')) return fail("a member's name in double quotes is missing");
    if (!read_string(member ? &member->name : nullptr)) return false;
    return take_token(':') || fail("':' is missing");
  }

  bool sort_members(std::vector<json_value>& members) {
    std::ranges::sort(members, {}, &json_value::name);
    const auto twice = std::ranges::adjacent_find(members, {}, &json_value::name);
    return twice == members.end()
           || fail("the member " + quoted_excerpt(twice->name) + " is repeated in the object that ends here");
  }

  bool read_number(json_value* value) {
    const auto start = at_;
    take('-');
    bool complete = (take('0') || take_digits()) && (!take('.') || take_digits());
    if (complete && (take('e') || take('E'))) {
      if (!take('+')) take('-');
      complete = take_digits();
    }
    if (!complete) return fail("a digit is missing");
    if (!value) return true;
    const auto number = exact_number::parse(text_.substr(start, at_ - start));
    if (!number) return fail("an exponent is too large");
    value->is = kind::number;
    value->text = number->text();
    return true;
  }

  // Starts behind the opening quote.
  bool read_string(std::string* text) {
    while (!take('"')) {
      if (at_ == text_.size()) return fail("a string does not end");
      const char c = text_[at_];
      if (static_cast<unsigned char>(c) < ' ') return fail("a control character is not escaped");
      ++at_;
      if (c != '\\') {
        if (text) *text += c;
      } else if (const auto code = read_escape()) {
        if (text) append_utf8(*text, *code);
      } else {
        return fail("an escape is invalid, or half of a surrogate pair");
      }
    }
    return true;
  }

  // Starts behind the backslash.
  std::optional<uint32_t> read_escape() {
    constexpr std::string_view letters = "\"\\/bfnrt", meanings = "\"\\/\b\f\n\r\t";
    if (const auto index = letters.find(next()); index != std::string_view::npos) {
      ++at_;
      return static_cast<uint32_t>(meanings[index]);
    }
    auto rest = text_.substr(at_ - 1);
    const auto code = take_unicode_escape(rest);
    if (code) at_ = text_.size() - rest.size();
    return code;
  }

  std::string_view text_;
  std::string* compact_;
  size_t at_ = 0, copied_ = 0;
  std::string fault_;
};

void append_normal_form(const json_value& value, std::string& json) {
  if (value.is == kind::string) return append_json_string(json, value.text);
  if (value.is != kind::array && value.is != kind::object) {
    json += value.text;
    return;
  }
  json += value.is == kind::array ? '[' : '{';
  for (const auto& part : value.parts) {
    if (&part != value.parts.data()) json += ',';
    if (value.is == kind::object) {
      append_json_string(json, part.name);
      json += ':';
    }
    append_normal_form(part, json);
  }
  json += value.is == kind::array ? ']' : '}';
}

} // namespace

result<void> append_compact(std::string_view text, std::string& json) {
  json_reader reader{text, &json};
  if (!reader.read_all(nullptr)) return error{ec::invalid_record, "the data is not JSON: " + reader.fault()};
  return {};
}

const json_value* json_value::find(std::string_view member) const {
  if (is != kind::object) return nullptr;
  const auto found = std::ranges::lower_bound(parts, member, std::less<>{}, &json_value::name);
  return found != parts.end() && found->name == member ? &*found : nullptr;
}

std::string json_value::normal_form() const {
  std::string json;
  append_normal_form(*this, json);
  return json;
}

result<json_value> parse_json(std::string_view text) {
  json_reader reader{text, nullptr};
  json_value value;
  if (!reader.read_all(&value))
    return error{ec::invalid_argument, "the schema is not JSON: " + reader.fault()};
  return value;
}

std::string excerpt(std::string_view text) { return abbreviated(text, 200); }

std::string quoted_excerpt(std::string_view text) {
  std::string json;
  append_json_string(json, excerpt(text));
  return json;
}

} // namespace pessoa::registry::json_schema
