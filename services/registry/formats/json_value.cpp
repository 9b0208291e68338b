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

namespace pessoa::registry {

namespace {

class tree_builder : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, tree_builder> {
public:
  json_value root;
  std::string refusal;

  bool Null() { return add(json_kind::null, {}); }
  bool Bool(bool value) { return add(json_kind::boolean, value ? "true" : "false"); }
  bool RawNumber(const char* text, size_t size, bool /*copy*/) {
    return add(json_kind::number, {text, size});
  }
  bool String(const char* text, size_t size, bool /*copy*/) {
    return check({text, size}) && add(json_kind::string, {text, size});
  }
  bool Key(const char* text, size_t size, bool /*copy*/) { return check(name_.assign(text, size)); }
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
  json_value& next() { return open_.empty() ? root : open_.back()->children.emplace_back(); }
  bool add(json_kind is, std::string_view text) {
    next() = {is, std::exchange(name_, {}), std::string{text}, {}};
    return true;
  }
  bool open(json_kind is) {
    if (open_.size() == nesting_max) {
      refusal = joined("the JSON is nested more than ", nesting_max, " levels deep");
      return false;
    }
    open_.push_back(&(next() = {is, std::exchange(name_, {}), {}, {}}));
    return true;
  }
  bool close() {
    open_.pop_back();
    return true;
  }

  std::string name_;
  std::vector<json_value*> open_;
};

} // namespace

result<json_value> parse_json_value(std::string_view json) {
  rapidjson::MemoryStream in{json.data(), json.size()};
  tree_builder builder;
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
  return std::move(builder.root);
}

} // namespace pessoa::registry
