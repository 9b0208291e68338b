#include "services/registry/formats/json_value.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

// rapidjson 1.1 adds to the null pointer of its empty stack, to see whether that must grow.
#ifdef __clang__
#  pragma clang attribute push(__attribute__((no_sanitize("pointer-overflow"))), apply_to = function)
#endif
#include <rapidjson/error/en.h>
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>
#ifdef __clang__
#  pragma clang attribute pop
#endif

#include <array>
#include <utility>

namespace pessoa::registry {

namespace {

class tree_builder : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, tree_builder> {
public:
  std::string refusal;

  explicit tree_builder(json_value& root) : root_(root) {}

  bool Null() { return add(json_kind::null, {}); }
  bool Bool(bool value) { return add(json_kind::boolean, value ? "true" : "false"); }
  bool RawNumber(const char* text, size_t size, bool /*copy*/) {
    return add(json_kind::number, {text, size});
  }
  bool String(const char* text, size_t size, bool /*copy*/) {
    return check({text, size}) && add(json_kind::string, {text, size});
  }
  bool Key(const char* text, size_t size, bool /*copy*/) {
    member_ = &next_child();
    return check(member_->name.assign(text, size));
  }
  bool StartObject() { return open(json_kind::object); }
  bool StartArray() { return open(json_kind::array); }
  bool EndObject(size_t /*count*/) { return close(); }
  bool EndArray(size_t /*count*/) { return close(); }

private:
  // After unescaping, since an escape can name half of a surrogate pair.
  bool check(std::string_view text) {
    if (!is_utf8(text)) refusal = "a string is not UTF-8";
    return refusal.empty();
  }
  json_value& next_child() {
    auto& [parent, count] = open_.at(depth_ - 1);
    return count++ < parent->children.size() ? parent->children[count - 1] : parent->children.emplace_back();
  }
  json_value& next(json_kind is) {
    auto* value = std::exchange(member_, nullptr);
    if (value == nullptr) {
      value = depth_ == 0 ? &root_ : &next_child();
      value->name.clear();
    }
    value->is = is;
    return *value;
  }
  bool add(json_kind is, std::string_view text) {
    auto& value = next(is);
    value.text.assign(text);
    value.children.clear();
    return true;
  }
  bool open(json_kind is) {
    if (depth_ == nesting_max) {
      refusal = joined("the JSON is nested more than ", nesting_max, " levels deep");
      return false;
    }
    auto& value = next(is);
    value.text.clear();
    open_.at(depth_++) = {&value, 0};
    return true;
  }
  bool close() {
    const auto [parent, count] = open_.at(--depth_);
    parent->children.resize(count);
    return true;
  }

  struct open_value {
    json_value* value;
    size_t children_read;
  };

  json_value& root_;
  json_value* member_ = nullptr; // whose name was read, and whose value comes next
  std::array<open_value, nesting_max> open_{};
  size_t depth_ = 0;
};

} // namespace

result<json_value> parse_json_value(std::string_view json) {
  json_value root;
  PESSOA_CHECK(parse_json_value_into(json, root));
  return root;
}

result<void> parse_json_value_into(std::string_view json, json_value& root) {
  rapidjson::MemoryStream in{json.data(), json.size()};
  tree_builder builder{root};
  const auto parsed = rapidjson::Reader{}.Parse<rapidjson::kParseNumbersAsStringsFlag>(in, builder);
  if (!builder.refusal.empty()) return error{ec::invalid_record, builder.refusal};
  if (parsed.Code() == rapidjson::kParseErrorNumberTooBig)
    return error{ec::invalid_record, joined("the number at byte ", parsed.Offset() + 1,
                                            " is too large: write a decimal as a string")};
  if (parsed.IsError())
    return error{ec::invalid_record, joined("not JSON at byte ", parsed.Offset() + 1, ": ",
                                            rapidjson::GetParseError_En(parsed.Code()))};
  if (in.Tell() != json.size())
    return error{ec::invalid_record, joined("not JSON: byte ", in.Tell() + 1, " is zero")};
  return {};
}

} // namespace pessoa::registry
