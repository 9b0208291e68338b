#include "services/registry/avro/decoder.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/base/varint.hpp"
#include "services/registry/avro/logical_values.hpp"
#include "services/registry/avro/wording.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <charconv>

namespace pessoa::registry::avro {

namespace {

// Functions that return false have set the fault.
class decoder {
public:
  decoder(std::string_view data, std::string& json)
      : rest_(data), json_(json), json_end_(json.size() + output_bytes_max) {}

  result<void> run(const type& root) {
    // Confluent's serializers write no length if the whole schema is "bytes".
    const bool is_read = root.is == kind::bytes ? binary(root, std::exchange(rest_, {})) : value(root, 0);
    if (!is_read || !has_room(0)) return fault_.to_error();
    if (rest_.empty()) return {};
    return error{ec::invalid_record, joined(rest_.size(), rest_.size() == 1 ? " byte is" : " bytes are",
                                            " left behind the value: another schema may have written it")};
  }

private:
  bool has_room(uint64_t bytes) {
    return (json_.size() <= json_end_ && bytes <= json_end_ - json_.size())
           || fault_.set(joined("the JSON would have more than ", output_bytes_max >> 20U, " MiB"));
  }

  bool read_long(int64_t& number) {
    const auto bytes = as_bytes(rest_);
    const auto* end = read_varlong(bytes.data(), bytes.data() + bytes.size(), number);
    if (end == nullptr)
      return fault_.set(rest_.size() < varlong_bytes_max ? "the data ends too early"
                                                         : "a number has more than 64 bits");
    rest_.remove_prefix(static_cast<size_t>(end - bytes.data()));
    return true;
  }

  bool read_int(int64_t& number) {
    return read_long(number)
           && (number == static_cast<int32_t>(number)
               || fault_.set(joined(number, " is out of range for an int")));
  }

  bool read_index(const type& of, size_t count, size_t& index) {
    int64_t number = 0;
    if (!read_long(number)) return false;
    index = static_cast<size_t>(number);
    return index < count || fault_.set(joined("the ", describe(of), " has no index ", number));
  }

  bool read_fixed(size_t size, std::string_view& bytes) {
    if (size > rest_.size())
      return fault_.set(
          joined("the data ends too early: it needs ", size, " bytes here, and has ", rest_.size()));
    bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

  bool read_sized(std::string_view& bytes) {
    int64_t size = 0;
    if (!read_long(size)) return false;
    return size < 0 ? fault_.set(joined("a length is ", size)) : read_fixed(static_cast<size_t>(size), bytes);
  }

  void append_integer(int64_t number) {
    std::array<char, 20> digits{};
    json_.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr);
  }

  // For text that needs no escapes.
  bool append_plain(std::string_view text) {
    json_ += '"';
    json_ += text;
    json_ += '"';
    return true;
  }

  bool integer(const type& of) {
    int64_t number = 0;
    if (!(of.is == kind::int32 ? read_int(number) : read_long(number))) return false;
    if (of.logical != logical_kind::none)
      if (const auto time = format_time(number, of)) return append_plain(*time);
    append_integer(number);
    return true;
  }

  template <class Real>
  bool real() {
    std::string_view bytes;
    if (!read_fixed(sizeof(Real), bytes)) return false;
    append_json_number(json_, load_le<Real>(as_bytes(bytes).data()));
    return true;
  }

  bool boolean() {
    std::string_view byte;
    if (!read_fixed(1, byte)) return false;
    if (byte[0] != 0 && byte[0] != 1) return fault_.set("a boolean is neither 0 nor 1");
    json_ += byte[0] == 1 ? "true" : "false";
    return true;
  }

  bool string(std::string_view& text) {
    if (!read_sized(text) || !has_room(text.size())) return false;
    if (!is_utf8(text)) return fault_.set("a string is not UTF-8");
    append_json_string(json_, text);
    return true;
  }

  bool decimal(std::string_view unscaled, int64_t scale) {
    const auto text = format_decimal(unscaled, static_cast<int32_t>(scale));
    return text ? append_plain(*text) : fault_.set(text.error().message);
  }

  bool big_decimal(std::string_view bytes) {
    const auto behind = std::exchange(rest_, bytes);
    std::string_view unscaled;
    int64_t scale = 0;
    if (!read_sized(unscaled) || !read_int(scale)) return false;
    return std::exchange(rest_, behind).empty() ? decimal(unscaled, scale)
                                                : fault_.set("bytes are left behind the decimal's scale");
  }

  bool duration(std::string_view bytes) {
    for (size_t i = 0; i < duration_members.size(); ++i) {
      json_ += i == 0 ? '{' : ',';
      append_plain(duration_members.at(i));
      json_ += ':';
      append_integer(load_le<uint32_t>(as_bytes(bytes).data() + i * sizeof(uint32_t)));
    }
    json_ += '}';
    return true;
  }

  bool binary(const type& of, std::string_view bytes) {
    switch (of.logical) {
    case logical_kind::decimal:
      return decimal(bytes, of.scale);
    case logical_kind::big_decimal:
      return big_decimal(bytes);
    case logical_kind::uuid:
      return append_plain(format_uuid(bytes));
    case logical_kind::duration:
      return duration(bytes);
    default:
      return has_room(bytes.size()) && append_plain(to_base64(bytes));
    }
  }

  bool record(const type& of, int depth) {
    json_ += '{';
    for (const auto& member : of.fields) {
      if (&member != of.fields.data()) json_ += ',';
      append_plain(member.name);
      json_ += ':';
      if (!value(*member.of, depth)) return fault_.in_member(member.name);
    }
    json_ += '}';
    return true;
  }

  bool item(const type& of, size_t index, int depth) {
    if (index != 0) json_ += ',';
    if (of.is == kind::array) return value(*of.items, depth) || fault_.in_item(index);
    std::string_view key;
    if (!string(key)) return false;
    json_ += ':';
    return value(*of.items, depth) || fault_.in_member(key);
  }

  // Appends the JSON from `begin` on `count` more times.
  bool repeat(size_t begin, size_t count) {
    const auto bytes = (json_.size() - begin) * count, end = json_.size() + bytes;
    if (!has_room(bytes)) return false;
    while (json_.size() < end)
      json_.append(json_, begin, end - json_.size());
    return true;
  }

  bool blocks(const type& of, int depth) {
    json_ += of.is == kind::array ? '[' : '{';
    for (size_t index = 0;;) {
      int64_t header = 0, size = 0;
      // A negative count is followed by the block's size.
      if (!read_long(header) || (header < 0 && !read_long(size))) return false;
      if (header == 0) break;
      const auto count = header < 0 ? 0 - static_cast<uint64_t>(header) : static_cast<uint64_t>(header);
      if (count > output_bytes_max / 2)
        return fault_.set(joined("the ", of.name, " claims ", count, " items, which is too many"));
      const auto left = std::ssize(rest_);
      for (const auto end = index + count; index < end; ++index) {
        const auto begin = json_.size();
        if (!item(of, index, depth)) return false;
        // Items such as null take no bytes, so all are the same, and only the output bounds their number.
        if (index > 0 && std::ssize(rest_) == left && !repeat(begin, end - 1 - std::exchange(index, end - 1)))
          return false;
      }
      if (header < 0 && size != left - std::ssize(rest_))
        return fault_.set(joined("a block claims ", size, " bytes, and has ", left - std::ssize(rest_)));
    }
    json_ += of.is == kind::array ? ']' : '}';
    return true;
  }

  bool can_nest(int depth) {
    return depth < nesting_max
           || fault_.set(joined("the data is nested more than ", nesting_max, " levels deep"));
  }

  bool value(const type& of, int depth) {
    if (!has_room(0)) return false;
    std::string_view bytes;
    size_t index = 0;
    switch (of.is) {
    case kind::null:
      json_ += "null";
      return true;
    case kind::boolean:
      return boolean();
    case kind::int32:
    case kind::int64:
      return integer(of);
    case kind::float32:
      return real<float>();
    case kind::float64:
      return real<double>();
    case kind::bytes:
      return read_sized(bytes) && binary(of, bytes);
    case kind::string:
      return string(bytes);
    case kind::record:
      return can_nest(depth) && record(of, depth + 1);
    case kind::enumeration:
      return read_index(of, of.symbols.size(), index) && append_plain(of.symbols[index]);
    case kind::fixed:
      return (of.logical != logical_kind::duration || can_nest(depth)) && read_fixed(of.size, bytes)
             && binary(of, bytes);
    case kind::array:
    case kind::map:
      return can_nest(depth) && blocks(of, depth + 1);
    case kind::choice:
      break;
    }
    return read_index(of, of.branches.size(), index) && value(*of.branches[index], depth);
  }

  std::string_view rest_;
  std::string& json_;
  size_t json_end_;
  value_fault fault_;
};

} // namespace

result<void> decode(const type& root, std::string_view data, std::string& json) {
  return decoder{data, json}.run(root);
}

} // namespace pessoa::registry::avro
