#include "services/registry/protobuf/file_reader.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <set>

namespace pessoa::registry::protobuf {

namespace {

// The library stores the full name of every field, and compares each range of numbers with all others and all fields.
constexpr size_t full_name_bytes_max = 1024;
constexpr size_t range_comparisons_max = 2'000'000;

error invalid(std::string message) { return {ec::invalid_argument, std::move(message)}; }

error too_deep() {
  return invalid(joined("the schema is nested more than ", nesting_max,
                        " levels deep: define inner types on their own"));
}

error no_editions() {
  return invalid(R"(Protobuf editions are not supported: use syntax = "proto3" or "proto2")");
}

struct syntax_error {
  int line, column; // from 0
  std::string message;
};

// Left to itself, the parser goes on after an error.
struct stop_at_error final : pb::io::ErrorCollector {
  void AddError(int line, pb::io::ColumnNumber column, const std::string& message) override {
    throw syntax_error{line, column, message};
  }
};

// The tokenizer does not recurse. Only a matching bracket closes a level, and none behind "=", where the parser takes
// any token for a default value. Each part of an option's name is a level too. Optional fields with one name would cost
// the parser cubic time.
result<void> check_tokens(pb::io::Tokenizer& tokens) {
  constexpr std::string_view opening = "{[<(", closing = "}]>)", ends_name = ";=,:{}[";
  struct level {
    char closed_by;
    std::set<std::string> optional_fields;
  };
  std::vector<level> levels(1);
  int dots = 0;
  bool is_optional = false;
  while (tokens.Next()) {
    const auto &token = tokens.current(), &previous = tokens.previous();
    if (token.text == "edition" && previous.type == pb::io::Tokenizer::TYPE_START) return no_editions();
    if (token.text == "optional" && previous.text.find_first_of(";{}") == 0) is_optional = true;
    if (token.type != pb::io::Tokenizer::TYPE_SYMBOL) continue;
    const char symbol = token.text.front();
    if (symbol == '=' && is_optional && !levels.back().optional_fields.insert(previous.text).second)
      throw syntax_error{previous.line, previous.column, '"' + previous.text + "\" is already defined."};
    if (const auto at = opening.find(symbol); at != std::string_view::npos)
      levels.push_back({closing[at], {}});
    else if (levels.size() > 1 && symbol == levels.back().closed_by && previous.text != "=")
      levels.pop_back();
    dots += symbol == '.' ? 1 : 0;
    if (std::ssize(levels) > nesting_max + 1 || dots > nesting_max + 8) return too_deep();
    if (ends_name.find(symbol) == std::string_view::npos) continue;
    dots = 0;
    is_optional = false;
  }
  return {};
}

result<void> read_text(std::string_view text, pb::FileDescriptorProto& file) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3); // a byte order mark
  stop_at_error errors;
  pb::io::ArrayInputStream first{text.data(), static_cast<int>(text.size())};
  pb::io::ArrayInputStream second{text.data(), static_cast<int>(text.size())};
  pb::io::Tokenizer checked{&first, &errors}, parsed{&second, &errors};
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&errors);
  try {
    PESSOA_CHECK(check_tokens(checked));
    if (!parser.Parse(&parsed, &file)) return invalid("the schema is not Protobuf text");
  } catch (const syntax_error& fault) {
    return invalid(joined("line ", fault.line + 1, ", column ", fault.column + 1, ": ", fault.message));
  }
  return {};
}

// Their values are text, which check_tokens() has not seen. No compiler leaves them in a descriptor.
bool has_uninterpreted_options(const pb::Message& message) {
  if (message.GetDescriptor() == pb::UninterpretedOption::descriptor()) return true;
  const auto& reflection = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const auto* field : fields) {
    if (field->message_type() == nullptr) continue;
    if (!field->is_repeated() && has_uninterpreted_options(reflection.GetMessage(message, field)))
      return true;
    for (int i = 0; field->is_repeated() && i < reflection.FieldSize(message, field); ++i)
      if (has_uninterpreted_options(reflection.GetRepeatedMessage(message, field, i))) return true;
  }
  return false;
}

result<void> read_descriptor(const std::string& bytes, pb::FileDescriptorProto& file) {
  if (!parse_bounded(bytes, file))
    return invalid(
        joined("the schema is neither Protobuf text nor a FileDescriptorProto in base64 with at most ",
               nesting_max, " levels"));
  if (file.syntax() == "editions") return no_editions();
  if (has_uninterpreted_options(file))
    return invalid("the descriptor has uninterpreted options: register the schema as text");
  return {};
}

class size_check {
public:
  result<void> check(const pb::FileDescriptorProto& file) {
    const auto& package = file.package();
    if (std::count(package.begin(), package.end(), '.') >= nesting_max) return too_deep();
    PESSOA_CHECK(add(package.size(), 0, 0));
    for (const auto& service : file.service())
      PESSOA_CHECK(add(package.size() + service.name().size(), 0, 0));
    PESSOA_CHECK(add_enums(file.enum_type(), package.size()));
    return add_messages(file.message_type(), package.size(), 1);
  }

private:
  result<void> add(size_t name_bytes, int ranges, int members) {
    if (name_bytes > full_name_bytes_max)
      return invalid(joined("a full name has more than ", full_name_bytes_max, " bytes: shorten it"));
    comparisons_ += static_cast<size_t>(ranges) * static_cast<size_t>(ranges + members);
    if (comparisons_ > range_comparisons_max)
      return invalid(
          "the schema has too many reserved numbers or extension ranges: join them, as in 10 to 99");
    return {};
  }

  result<void> add_enums(const pb::RepeatedPtrField<pb::EnumDescriptorProto>& enums, size_t scope_bytes) {
    for (const auto& type : enums)
      PESSOA_CHECK(add(scope_bytes + 1 + type.name().size(), type.reserved_range_size(), type.value_size()));
    return {};
  }

  result<void> add_messages(const pb::RepeatedPtrField<pb::DescriptorProto>& messages, size_t scope_bytes,
                            int depth) {
    for (const auto& message : messages) {
      if (depth > nesting_max) return too_deep();
      const auto name_bytes = scope_bytes + 1 + message.name().size();
      PESSOA_CHECK(add(name_bytes, message.reserved_range_size() + message.extension_range_size(),
                       message.field_size()));
      PESSOA_CHECK(add_enums(message.enum_type(), name_bytes));
      PESSOA_CHECK(add_messages(message.nested_type(), name_bytes, depth + 1));
    }
    return {};
  }

  size_t comparisons_ = 0;
};

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view space = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(space)));
  return text.substr(0, text.find_last_not_of(space) + 1);
}

} // namespace

bool is_serialized(std::string_view text) { return parse_base64(trimmed(text)).has_value(); }

bool parse_bounded(const std::string& bytes, pb::Message& into) {
  pb::io::ArrayInputStream input{bytes.data(), static_cast<int>(bytes.size())};
  pb::io::CodedInputStream coded{&input};
  coded.SetRecursionLimit(nesting_max
                          + 4); // an enum, its value and the options lie below the innermost message
  return into.ParsePartialFromCodedStream(&coded) && coded.ConsumedEntireMessage();
}

result<void> read_file(std::string_view text, pb::FileDescriptorProto& file) {
  if (trimmed(text).empty()) return invalid("the schema is empty");
  const auto bytes = parse_base64(trimmed(text));
  PESSOA_CHECK(bytes ? read_descriptor(*bytes, file) : read_text(text, file));
  file.clear_source_code_info();
  return size_check{}.check(file);
}

} // namespace pessoa::registry::protobuf
