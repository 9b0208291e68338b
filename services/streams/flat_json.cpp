#include "pessoa/streams/flat_json.hpp"
#include "schema/base/json_io.hpp"

// A namespace of its own, because an application may compile RapidJSON with other options.
#define RAPIDJSON_NAMESPACE pessoa_rapidjson
#ifdef __SSE2__
#  define RAPIDJSON_SSE2
#endif
#include <rapidjson/error/en.h>
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>

#include <algorithm>
#include <bitset>
#include <charconv>
#include <cmath>
#include <cstring>

namespace pessoa::streams::detail {

namespace {

namespace rapidjson = pessoa_rapidjson;

constexpr size_t flat_depth_max = 200;

template <class Number>
bool parse_whole(std::string_view text, Number& out) {
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), out);
  return failed == std::errc{} && end == text.data() + text.size();
}

// RapidJSON's handler: false ends the parse.
class field_reader : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, field_reader> {
public:
  explicit field_reader(std::span<const flat_field> fields) : fields_(fields) {}

  bool StartObject() { return (depth_ == 0 || skips()) && descend(); }
  bool StartArray() { return skips() && descend(); }
  bool EndObject(rapidjson::SizeType) { return depth_-- > 0; }
  bool EndArray(rapidjson::SizeType) { return depth_-- > 0; }
  bool Default() { return skips(); }

  bool Key(const char* text, rapidjson::SizeType size, bool) {
    if (depth_ > 1) return true;
    const auto found = std::ranges::find(fields_, std::string_view{text, size}, &flat_field::name);
    field_ = found == fields_.end() ? nullptr : &*found;
    if (field_ != nullptr) seen_.set(static_cast<size_t>(found - fields_.begin()));
    return true;
  }
  bool Bool(bool value) { return skips() || assign<bool>(value); }
  bool String(const char* text, rapidjson::SizeType size, bool) {
    return skips() || assign<std::string>(std::string_view{text, size});
  }
  bool RawNumber(const char* text, rapidjson::SizeType size, bool) {
    auto parse = [&]<class T>(T* target) {
      if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, bool>)
        return false;
      else
        return parse_whole({text, size}, *target);
    };
    return skips() || (field_ != nullptr && std::visit(parse, field_->target));
  }

  // After the handler has ended the parse.
  [[nodiscard]] std::string refusal() const {
    if (field_ != nullptr) return "the value of \"" + std::string{field_->name} + "\" does not fit its type";
    return depth_ == 0 ? "expected a JSON object" : "the JSON is nested too deeply";
  }
  [[nodiscard]] const flat_field* missing() const {
    for (size_t i = 0; i < fields_.size(); ++i)
      if (!seen_[i]) return &fields_[i];
    return nullptr;
  }

private:
  [[nodiscard]] bool skips() const { return depth_ > 0 && field_ == nullptr; }
  bool descend() { return ++depth_ <= flat_depth_max; }

  template <class T, class Value>
  bool assign(Value value) {
    auto* const* target = field_ == nullptr ? nullptr : std::get_if<T*>(&field_->target);
    if (target != nullptr) **target = value;
    return target != nullptr;
  }

  std::span<const flat_field> fields_;
  const flat_field* field_ = nullptr; // whose value comes next
  std::bitset<64> seen_;
  size_t depth_ = 0;
};

// Whether all bytes are from 0x20 to 0x7f.
bool is_plain_ascii(std::string_view text) {
  constexpr uint64_t each_byte = 0x0101010101010101;
  uint64_t word = 0, outside = 0;
  for (; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    outside |= word | (word - ' ' * each_byte);
  }
  return (outside & 0x80 * each_byte) == 0
         && std::ranges::all_of(text, [](unsigned char c) { return c >= ' ' && c < 0x80; });
}

// Plain ASCII needs no check of its encoding, and is parsed in place in a copy. False: the general parse must judge the record.
bool read_short_ascii(std::string_view bytes, std::span<const flat_field> fields) {
  constexpr size_t vector_bytes = 16; // RapidJSON reads whole aligned vectors
  alignas(vector_bytes) char copy[4096];
  if (bytes.size() > sizeof copy - vector_bytes || !is_plain_ascii(bytes)) return false;
  std::fill_n(copy + bytes.copy(copy, bytes.size()), vector_bytes, '\0');
  field_reader handler{fields};
  rapidjson::InsituStringStream in{copy};
  rapidjson::CrtAllocator allocator;
  rapidjson::Reader reader{&allocator};
  return !reader.Parse<rapidjson::kParseInsituFlag | rapidjson::kParseNumbersAsStringsFlag>(in, handler)
              .IsError()
         && handler.missing() == nullptr;
}

void append_json(std::string& out, const std::string& text) {
  if (is_plain_ascii(text) && text.find('"') == std::string::npos && text.find('\\') == std::string::npos)
    out.append(1, '"').append(text).append(1, '"');
  else
    out += json_io::print(nlohmann::json(text));
}

void append_json(std::string& out, bool value) { out += value ? "true" : "false"; }

template <class Number>
void append_json(std::string& out, Number value) {
  if constexpr (std::is_floating_point_v<Number>)
    if (!std::isfinite(value)) throw std::invalid_argument{"JSON has no infinite numbers and no NaN"};
  char text[32];
  out.append(text, std::to_chars(text, text + sizeof text, value).ptr);
}

} // namespace

void read_flat_json(std::string_view bytes, std::span<const flat_field> fields) {
  if (read_short_ascii(bytes, fields)) return;
  field_reader handler{fields};
  rapidjson::MemoryStream in{bytes.data(), bytes.size()};
  rapidjson::Reader reader;
  const auto parsed =
      reader.Parse<rapidjson::kParseValidateEncodingFlag | rapidjson::kParseNumbersAsStringsFlag>(in,
                                                                                                  handler);
  if (parsed.Code() == rapidjson::kParseErrorTermination) throw std::invalid_argument{handler.refusal()};
  if (parsed.IsError() || in.Tell() != bytes.size())
    throw std::invalid_argument{
        "bad JSON at byte " + std::to_string(parsed.IsError() ? parsed.Offset() : in.Tell())
        + (parsed.IsError() ? std::string{": "} + rapidjson::GetParseError_En(parsed.Code()) : "")};
  if (const auto* field = handler.missing())
    throw std::invalid_argument{"the member \"" + std::string{field->name} + "\" is missing"};
}

std::string write_flat_json(std::span<const flat_field> fields) {
  std::string out;
  out.reserve(32 * fields.size());
  for (const auto& field : fields) {
    out.append(out.empty() ? "{\"" : ",\"").append(field.name).append("\":");
    std::visit([&](const auto* value) { append_json(out, *value); }, field.target);
  }
  out += '}';
  return out;
}

} // namespace pessoa::streams::detail
