#include "services/registry/protobuf/decoder.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/base/varint.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/record_walk.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <tuple>
#include <utility>

namespace pessoa::registry::protobuf {

namespace {

using field_type = pb::FieldDescriptor;

constexpr size_t pieces_max = size_t{4} << 20U;

class wire_reader {
public:
  explicit wire_reader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  [[nodiscard]] std::string_view rest() const { return rest_; }

  uint64_t varint() {
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const auto byte = static_cast<uint8_t>(take(1).front());
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    throw bad_record{"a number has more than 10 bytes"};
  }

  uint64_t number(wire_type wire) {
    if (wire == wire_type::varint) return varint();
    uint64_t value = 0;
    unsigned shift = 0;
    for (const char byte : take(wire == wire_type::fixed32 ? 4 : 8))
      value |= uint64_t{static_cast<uint8_t>(byte)} << std::exchange(shift, shift + 8);
    return value;
  }

  std::pair<int, wire_type> tag() {
    const auto value = varint();
    if (value < 8 || value > UINT32_MAX || (value & 7U) > 5) throw bad_record{"a field's tag is invalid"};
    return {static_cast<int>(value >> 3U), static_cast<wire_type>(value & 7U)};
  }

  // The value behind a tag, without its length or the end of its group.
  std::string_view content(int field_number, wire_type wire, int depth) {
    if (wire == wire_type::sized) return take(varint());
    if (wire == wire_type::group_end) throw bad_record{"a group ends that has not begun"};
    const auto start = rest_;
    const auto taken = [&] { return start.substr(0, start.size() - rest_.size()); };
    if (wire != wire_type::group) {
      number(wire);
      return taken();
    }
    if (depth >= nesting_max)
      throw bad_record{joined("the data is nested more than ", nesting_max, " levels deep")};
    for (;;) {
      const auto inside = taken();
      const auto [inner_number, inner_wire] = tag();
      if (inner_wire == wire_type::group_end && inner_number == field_number) return inside;
      content(inner_number, inner_wire, depth + 1);
    }
  }

private:
  std::string_view take(uint64_t size) {
    if (size > rest_.size()) throw bad_record{"the data ends within a value"};
    const auto taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::string_view rest_;
};

const pb::Descriptor* nested_message(const pb::Descriptor& parent, int index) {
  const auto *counted = parent.nested_type(index), *declared = declared_message(parent, index);
  if (declared == nullptr || declared == counted) return counted;
  if (counted->map_key() != nullptr) return declared;
  throw bad_record{joined("the message indexes name ", counted->full_name(), " or ", declared->full_name(),
                          ", depending on the serializer: declare both at the top level")};
}

const pb::Descriptor& read_message_indexes(const pb::FileDescriptor& file, wire_reader& in) {
  const auto count = unzigzag(in.varint());
  if (count < 0 || count > nesting_max) throw bad_record{"the message indexes are malformed"};
  const pb::Descriptor* message = nullptr;
  int level = 0;
  do {
    const auto index = count == 0 ? 0 : unzigzag(in.varint());
    if (index < 0 || index >= (message != nullptr ? message->nested_type_count() : file.message_type_count()))
      throw bad_record{joined(message != nullptr ? message->full_name() : "the schema",
                              " has no message with the index ", index)};
    const auto at = static_cast<int>(index);
    message = message != nullptr ? nested_message(*message, at) : file.message_type(at);
  } while (++level < count);
  if (message->map_key() != nullptr)
    throw bad_record{"the message indexes name the map entry " + message->full_name()
                     + ": declare the message at the top level"};
  return *message;
}

// A value of an integer, enum or bool field.
__int128_t to_integer(const field_type& field, uint64_t raw) {
  if (field.type() == field_type::TYPE_SINT32) return unzigzag(static_cast<uint32_t>(raw));
  if (field.type() == field_type::TYPE_SINT64) return unzigzag(raw);
  switch (field.cpp_type()) {
  case field_type::CPPTYPE_BOOL:
    return raw != 0 ? 1 : 0;
  case field_type::CPPTYPE_UINT32:
    return static_cast<uint32_t>(raw);
  case field_type::CPPTYPE_UINT64:
    return raw;
  case field_type::CPPTYPE_INT64:
    return static_cast<int64_t>(raw);
  default:
    return static_cast<int32_t>(raw);
  }
}

// Fields come in any order and any number of times. So each message is first split into pieces, which are then sorted
// by field. The pieces of all open messages form one stack.
class decoder {
public:
  decoder(const plain_types& plain, std::string& json)
      : plain_(plain), json_(json), size_max_(json.size() + output_bytes_max) {}

  result<void> run(const pb::FileDescriptor& file, std::string_view data) {
    try {
      wire_reader in{data};
      const auto& type = read_message_indexes(file, in);
      pieces_.reserve(32);
      pieces_.push_back({in.rest(), 0, wire_type::sized});
      message(type, {0, 1});
      check_size();
      return {};
    } catch (const bad_record& fault) {
      return path_.to_error(fault);
    }
  }

private:
  struct piece {
    std::string_view bytes;
    int field; // its index
    wire_type wire;
  };
  struct run_of_pieces {
    size_t begin, end;
    [[nodiscard]] bool empty() const { return begin == end; }
  };

  static bool accepts(const field_type& field, wire_type wire) {
    if (wire == wire_type_of(field)) return true;
    if (wire == wire_type::sized) return field.is_packable();
    return wire == wire_type::varint && placeholder_name(field) != nullptr;
  }

  // Several occurrences of a message are merged. The caller drops the new pieces.
  run_of_pieces split(const pb::Descriptor& type, run_of_pieces occurrences) {
    const auto begin = pieces_.size();
    for (auto i = occurrences.begin; i < occurrences.end; ++i)
      for (wire_reader in{pieces_[i].bytes}; !in.at_end();) {
        const auto [number, wire] = in.tag();
        const auto bytes = in.content(number, wire, depth_);
        const auto* field = type.FindFieldByNumber(number);
        if (field == nullptr) continue;
        if (!accepts(*field, wire)) {
          path_.enter(field->name());
          throw bad_record{joined("the data has wire type ", static_cast<int>(wire), ", which is no ",
                                  field->type_name())};
        }
        if (pieces_.size() >= pieces_max)
          throw bad_record{joined("the data has more than ", pieces_max, " values")};
        pieces_.push_back({bytes, field->index(), wire});
      }
    if (type.real_oneof_decl_count() > 0) drop_replaced_members(type, begin);
    const auto by_field = [](const piece& a, const piece& b) { return a.field < b.field; };
    const auto first = pieces_.begin() + static_cast<ptrdiff_t>(begin);
    if (!std::is_sorted(first, pieces_.end(), by_field)) std::stable_sort(first, pieces_.end(), by_field);
    return {begin, pieces_.size()};
  }

  // Each member of a oneof clears the others.
  void drop_replaced_members(const pb::Descriptor& type, size_t begin) {
    constexpr int unseen = -1, replaced = -2;
    last_members_.assign(static_cast<size_t>(type.real_oneof_decl_count()), unseen);
    auto kept = pieces_.size();
    for (auto i = pieces_.size(); i-- > begin;) {
      if (const auto* oneof = type.field(pieces_[i].field)->real_containing_oneof()) {
        auto& last = last_members_[static_cast<size_t>(oneof->index())];
        last = last == unseen || last == pieces_[i].field ? pieces_[i].field : replaced;
        if (last == replaced) continue;
      }
      pieces_[--kept] = pieces_[i];
    }
    pieces_.erase(pieces_.begin() + static_cast<ptrdiff_t>(begin),
                  pieces_.begin() + static_cast<ptrdiff_t>(kept));
  }

  // Requires: fields are taken in their order.
  run_of_pieces take(run_of_pieces& rest, int field) const {
    const auto begin = rest.begin;
    while (!rest.empty() && pieces_[rest.begin].field == field)
      ++rest.begin;
    return {begin, rest.begin};
  }

  [[nodiscard]] std::string_view last_bytes(run_of_pieces run) const {
    return run.empty() ? std::string_view{} : pieces_[run.end - 1].bytes;
  }
  [[nodiscard]] uint64_t last_number(run_of_pieces run) const {
    return run.empty() ? 0 : wire_reader{last_bytes(run)}.number(pieces_[run.end - 1].wire);
  }

  void check_size() const {
    if (json_.size() > size_max_)
      throw bad_record{joined("the JSON has more than ", output_bytes_max, " bytes")};
  }
  void open(char bracket) {
    if (++depth_ > nesting_max)
      throw bad_record{joined("the data is nested more than ", nesting_max, " levels deep")};
    json_ += bracket;
  }
  void end_item() {
    check_size();
    json_ += ',';
  }
  void close(char bracket) {
    --depth_;
    if (json_.back() == ',') json_.pop_back();
    json_ += bracket;
  }

  void message(const pb::Descriptor& type, run_of_pieces occurrences) {
    const auto fields = split(type, occurrences);
    const auto kind = plain_.of(type);
    if (kind == plain_type::wrapper || kind == plain_type::collection)
      value(*type.field(0), fields);
    else if (kind == plain_type::any_value)
      any_value(type, fields);
    else if (kind == plain_type::none || !append_plain(kind, read_plain(type, fields), json_))
      object(type, fields);
    pieces_.resize(fields.begin);
  }

  void any_value(const pb::Descriptor& type, run_of_pieces fields) {
    if (fields.empty() || pieces_[fields.begin].field == 0)
      json_ += "null";
    else
      single(*type.field(pieces_[fields.begin].field), fields);
  }

  [[nodiscard]] plain_fields read_plain(const pb::Descriptor& type, run_of_pieces fields) const {
    plain_fields out;
    for (int i = 0; i < type.field_count(); ++i) {
      const auto run = take(fields, i);
      if (type.field(i)->type() == field_type::TYPE_BYTES)
        out.bytes = last_bytes(run);
      else
        out.numbers.at(static_cast<size_t>(i)) =
            static_cast<int64_t>(to_integer(*type.field(i), last_number(run)));
    }
    return out;
  }

  void object(const pb::Descriptor& type, run_of_pieces fields) {
    open('{');
    for (int i = 0; i < type.field_count(); ++i) {
      const auto& field = *type.field(i);
      const auto run = take(fields, i);
      path_.enter(field.name());
      json_.append("\"").append(field.name()).append("\":");
      if (run.empty() && field.is_required()) throw bad_record{"this required field is missing"};
      if (run.empty() && is_nullable(field))
        json_ += "null";
      else
        value(field, run);
      end_item();
      path_.leave();
    }
    close('}');
  }

  void value(const field_type& field, run_of_pieces run) {
    if (!field.is_repeated())
      single(field, run);
    else if (field.is_map())
      map(*field.message_type(), run);
    else
      array(field, run);
  }

  void array(const field_type& field, run_of_pieces run) {
    open('[');
    size_t index = 0;
    for (auto i = run.begin; i < run.end; ++i) {
      const bool is_packed = field.is_packable() && pieces_[i].wire == wire_type::sized;
      for (wire_reader in{pieces_[i].bytes}; is_packed && !in.at_end(); ++index) {
        number(field, in.number(wire_type_of(field)));
        end_item();
      }
      if (is_packed) continue;
      path_.enter(index++);
      single(field, {i, i + 1});
      end_item();
      path_.leave();
    }
    close(']');
  }

  // In the order of the keys. The last entry of a key counts.
  void map(const pb::Descriptor& entry_type, run_of_pieces run) {
    const auto& key_field = *entry_type.field(0);
    const bool has_text_keys = key_field.type() == field_type::TYPE_STRING;
    std::vector<std::tuple<std::string_view, __int128_t, size_t>> entries;
    entries.reserve(run.end - run.begin);
    for (auto i = run.begin; i < run.end; ++i) {
      auto fields = split(entry_type, {i, i + 1});
      const auto key = take(fields, 0);
      entries.emplace_back(has_text_keys ? last_bytes(key) : std::string_view{},
                           has_text_keys ? 0 : to_integer(key_field, last_number(key)), i);
      pieces_.resize(key.begin);
    }
    std::sort(entries.begin(), entries.end());
    open('{');
    for (size_t i = 0; i < entries.size(); ++i) {
      const auto [text, integer, at] = entries[i];
      if (i + 1 < entries.size() && get<0>(entries[i + 1]) == text && get<1>(entries[i + 1]) == integer)
        continue;
      auto fields = split(entry_type, {at, at + 1});
      const auto key = take(fields, 0);
      if (!has_text_keys) json_ += '"';
      single(key_field, key);
      json_ += has_text_keys ? ":" : "\":";
      has_text_keys ? path_.enter(text) : path_.enter(at - run.begin);
      single(*entry_type.field(1), fields);
      end_item();
      path_.leave();
      pieces_.resize(key.begin);
    }
    close('}');
  }

  void single(const field_type& field, run_of_pieces run) {
    if (placeholder_name(field) != nullptr) return placeholder(field, run);
    if (field.message_type() != nullptr) return message(*field.message_type(), run);
    if (field.cpp_type() != field_type::CPPTYPE_STRING) return number(field, last_number(run));
    const auto bytes = last_bytes(run);
    if (field.type() == field_type::TYPE_BYTES) return append_json_string(json_, to_base64(bytes));
    if (!is_utf8(bytes)) throw bad_record{"the string is not UTF-8"};
    append_json_string(json_, bytes);
  }

  // An enum as its number, and a message as its bytes.
  void placeholder(const field_type& field, run_of_pieces run) {
    if (run.empty() ? field.enum_type() != nullptr : pieces_[run.end - 1].wire == wire_type::varint)
      return integer(static_cast<int32_t>(last_number(run)));
    std::string bytes;
    for (auto i = run.begin; i < run.end; ++i)
      bytes += pieces_[i].bytes;
    append_json_string(json_, to_base64(bytes));
  }

  void number(const field_type& field, uint64_t raw) {
    switch (field.cpp_type()) {
    case field_type::CPPTYPE_DOUBLE:
      return append_json_number(json_, std::bit_cast<double>(raw));
    case field_type::CPPTYPE_FLOAT:
      return append_json_number(json_, std::bit_cast<float>(static_cast<uint32_t>(raw)));
    case field_type::CPPTYPE_BOOL:
      json_ += raw != 0 ? "true" : "false";
      return;
    case field_type::CPPTYPE_ENUM:
      if (const auto* named = field.enum_type()->FindValueByNumber(static_cast<int32_t>(raw));
          named != nullptr && placeholder_name(field) == nullptr)
        return append_json_string(json_, named->name());
      [[fallthrough]];
    default:
      return integer(to_integer(field, raw));
    }
  }

  void integer(__int128_t value) {
    std::array<char, 20> digits{};
    if (value < 0) json_ += '-';
    const auto size = static_cast<uint64_t>(value < 0 ? -value : value);
    json_.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), size).ptr);
  }

  const plain_types& plain_;
  std::string& json_;
  size_t size_max_;
  std::vector<piece> pieces_;
  std::vector<int> last_members_;
  value_path path_;
  int depth_ = 0; // of the JSON
};

} // namespace

result<void> decode_record(const pb::FileDescriptor& file, const plain_types& plain, std::string_view data,
                           std::string& json) {
  return decoder{plain, json}.run(file, data);
}

} // namespace pessoa::registry::protobuf
