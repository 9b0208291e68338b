#include "services/registry/protobuf/file_reader.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/spelling.hpp"

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/text_format.h>

#include <set>

namespace pessoa::registry::protobuf {

namespace {

using field_type = pb::FieldDescriptor;
using strings = std::vector<std::string>;

std::string literal(const std::string& text) { return '"' + pb::CEscape(text) + '"'; }

std::string in_brackets(const strings& options) {
  return options.empty() ? "" : " [" + pb::Join(options, ", ") + "]";
}

std::string range_text(int first, int last, int max) {
  if (first == last) return std::to_string(first);
  return std::to_string(first) + " to " + (last == max ? "max" : std::to_string(last));
}

std::string type_text(const field_type& field) {
  if (field.message_type() != nullptr) return "." + field.message_type()->full_name();
  return field.enum_type() != nullptr ? "." + field.enum_type()->full_name() : field.type_name();
}

bool is_group(const field_type& field) { return field.type() == field_type::TYPE_GROUP; }

class text_writer {
public:
  explicit text_writer(const pb::FileDescriptor& file) : file_(file) {
    values_.SetSingleLineMode(true);
    values_.SetHideUnknownFields(true);
  }

  std::string write() && {
    line("syntax = " + literal(pb::FileDescriptor::SyntaxName(file_.syntax())) + ";");
    if (!file_.package().empty()) line("package " + file_.package() + ";");
    write_imports();
    write_options(file_.options());
    note_inline_types(file_);
    for (int i = 0; i < file_.message_type_count(); ++i)
      write_once(*file_.message_type(i));
    write_enums_and_extensions(file_);
    for (int i = 0; i < file_.service_count(); ++i)
      write(*file_.service(i));
    return std::move(text_);
  }

private:
  void line(const std::string& text) { text_.append(2 * depth_, ' ').append(text) += '\n'; }
  void open(const std::string& head) {
    if (depth_ == 0) text_ += '\n';
    line(head + " {");
    ++depth_;
  }
  void close() {
    --depth_;
    line("}");
  }

  void write_imports() {
    std::set<const pb::FileDescriptor*> passed_on, weak;
    for (int i = 0; i < file_.public_dependency_count(); ++i)
      passed_on.insert(file_.public_dependency(i));
    for (int i = 0; i < file_.weak_dependency_count(); ++i)
      weak.insert(file_.weak_dependency(i));
    for (int i = 0; i < file_.dependency_count(); ++i) {
      const auto* file = file_.dependency(i);
      const std::string kind = passed_on.contains(file) ? "public " : weak.contains(file) ? "weak " : "";
      line("import " + kind + literal(file->name()) + ";");
    }
  }

  // Only the schema's own pool knows its custom options.
  strings assignments(const pb::Message& built_in) {
    if (built_in.ByteSizeLong() == 0) return {};
    const auto* definitions = file_.pool()->FindFileByName("google/protobuf/descriptor.proto");
    const auto* type = definitions != nullptr
                           ? definitions->FindMessageTypeByName(built_in.GetDescriptor()->name())
                           : built_in.GetDescriptor();
    const std::unique_ptr<pb::Message> options{factory_.GetPrototype(type)->New()};
    if (!parse_bounded(built_in.SerializePartialAsString(), *options)) return {};
    std::vector<const field_type*> fields;
    options->GetReflection()->ListFields(*options, &fields);
    strings out;
    for (const auto* field : fields) {
      if (field->name() == "uninterpreted_option") continue;
      const int count = field->is_repeated() ? options->GetReflection()->FieldSize(*options, field) : 1;
      for (int i = 0; i < count; ++i) {
        std::string value;
        values_.PrintFieldValueToString(*options, field, field->is_repeated() ? i : -1, &value);
        out.push_back((field->is_extension() ? "(." + field->full_name() + ")" : field->name()) + " = "
                      + (field->message_type() != nullptr ? "{ " + value + "}" : value));
      }
    }
    return out;
  }

  void write_options(const pb::Message& options) {
    for (const auto& option : assignments(options))
      line("option " + option + ";");
  }

  std::string field_options(const field_type& field) {
    auto options = assignments(field.options());
    if (field.json_name() != default_json_name(field))
      options.insert(options.begin(), "json_name = " + literal(field.json_name()));
    if (field.has_default_value()) {
      pb::FieldDescriptorProto proto;
      field.CopyTo(&proto);
      const auto value = field.cpp_type() == field_type::CPPTYPE_STRING
                             ? literal(field.default_value_string())
                             : proto.default_value();
      options.insert(options.begin(), "default = " + value);
    }
    return in_brackets(options);
  }

  // The declaration of a map or a group also defines a message, at that place among the nested ones.
  static bool defines_type(const field_type& field) {
    const auto* scope = field.is_extension() ? field.extension_scope() : field.containing_type();
    return (field.is_map() || is_group(field)) && field.message_type()->file() == field.file()
           && field.message_type()->containing_type() == scope;
  }

  template <class Scope>
  void note_inline_types(const Scope& scope) {
    for (int i = 0; i < scope.extension_count(); ++i)
      if (defines_type(*scope.extension(i))) inline_.insert(scope.extension(i)->message_type());
  }

  void write_types_before(const field_type& field, int& next) {
    for (; defines_type(field) && next < field.message_type()->index(); ++next)
      write_once(*field.containing_type()->nested_type(next));
  }

  void write(const field_type& field) {
    const auto number = " = " + std::to_string(field.number()) + field_options(field);
    if (field.is_map()) {
      const auto& entry = *field.message_type();
      return line("map<" + type_text(*entry.field(0)) + ", " + type_text(*entry.field(1)) + "> "
                  + field.name() + number + ";");
    }
    const std::string label = field.is_repeated()            ? "repeated "
                              : field.is_required()          ? "required "
                              : field.has_optional_keyword() ? "optional "
                                                             : "";
    if (!is_group(field) || !defines_type(field) || !written_.insert(field.message_type()).second)
      return line(label + type_text(field) + " " + field.name() + number + ";");
    open(label + "group " + field.message_type()->name() + number);
    write_body(*field.message_type());
  }

  void write_fields(const pb::Descriptor& message) {
    int next_type = 0;
    for (int i = 0; i < message.field_count(); ++i) {
      const auto& field = *message.field(i);
      const auto* oneof = field.real_containing_oneof();
      if (oneof == nullptr) {
        write_types_before(field, next_type);
        write(field);
      } else if (oneof->field(0) == &field) {
        for (int j = 0; j < oneof->field_count(); ++j)
          write_types_before(*oneof->field(j), next_type);
        open("oneof " + oneof->name());
        write_options(oneof->options());
        for (int j = 0; j < oneof->field_count(); ++j)
          write(*oneof->field(j));
        close();
      }
    }
  }

  void write_once(const pb::Descriptor& message) {
    if (inline_.contains(&message) || !written_.insert(&message).second) return;
    open("message " + message.name());
    write_body(message);
  }

  void write_body(const pb::Descriptor& message) {
    write_options(message.options());
    note_inline_types(message);
    for (int i = 0; i < message.field_count(); ++i)
      if (defines_type(*message.field(i))) inline_.insert(message.field(i)->message_type());
    write_fields(message);
    for (int i = 0; i < message.nested_type_count(); ++i)
      write_once(*message.nested_type(i));
    write_enums_and_extensions(message);
    for (int i = 0; i < message.extension_range_count(); ++i) {
      const auto& range = *message.extension_range(i);
      line("extensions " + range_text(range.start, range.end - 1, field_type::kMaxNumber)
           + (range.options_ != nullptr ? in_brackets(assignments(*range.options_)) : "") + ";");
    }
    write_reserved(message, 1, field_type::kMaxNumber);
    close();
  }

  // A message's ranges end behind their last number, and an enum's with it.
  template <class Type>
  void write_reserved(const Type& type, int64_t behind, int max) {
    for (int i = 0; i < type.reserved_range_count(); ++i) {
      const auto& range = *type.reserved_range(i);
      line("reserved " + range_text(range.start, static_cast<int>(range.end - behind), max) + ";");
    }
    for (int i = 0; i < type.reserved_name_count(); ++i)
      line("reserved " + literal(type.reserved_name(i)) + ";");
  }

  template <class Scope>
  void write_enums_and_extensions(const Scope& scope) {
    for (int i = 0; i < scope.enum_type_count(); ++i)
      write(*scope.enum_type(i));
    for (int i = 0; i < scope.extension_count(); ++i) {
      open("extend ." + scope.extension(i)->containing_type()->full_name());
      write(*scope.extension(i));
      close();
    }
  }

  void write(const pb::EnumDescriptor& type) {
    open("enum " + type.name());
    write_options(type.options());
    for (int i = 0; i < type.value_count(); ++i) {
      const auto& value = *type.value(i);
      line(value.name() + " = " + std::to_string(value.number()) + in_brackets(assignments(value.options()))
           + ";");
    }
    write_reserved(type, 0, INT32_MAX);
    close();
  }

  void write(const pb::ServiceDescriptor& service) {
    const auto argument = [](bool streams, const pb::Descriptor* type) {
      return (streams ? "(stream ." : "(.") + type->full_name() + ")";
    };
    open("service " + service.name());
    write_options(service.options());
    for (int i = 0; i < service.method_count(); ++i) {
      const auto& method = *service.method(i);
      open("rpc " + method.name() + argument(method.client_streaming(), method.input_type()) + " returns "
           + argument(method.server_streaming(), method.output_type()));
      write_options(method.options());
      close();
    }
    close();
  }

  const pb::FileDescriptor& file_;
  pb::DynamicMessageFactory factory_;
  pb::TextFormat::Printer values_;
  std::set<const pb::Descriptor*> inline_, written_;
  std::string text_;
  size_t depth_ = 0;
};

} // namespace

std::string to_text(const pb::FileDescriptor& file) { return text_writer{file}.write(); }

} // namespace pessoa::registry::protobuf
