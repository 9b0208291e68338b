#include "services/registry/protobuf/comparison.hpp"

#include "schema/base/joined.hpp"
#include "services/registry/protobuf/linker.hpp"

#include <deque>
#include <set>

namespace pessoa::registry::protobuf {

namespace {

using field_type = pb::FieldDescriptor;

constexpr size_t reasons_max = 100;

// Scalars of one group share their encoding.
field_type::Type group_of(const field_type& field) {
  switch (field.type()) {
  case field_type::TYPE_INT32:
  case field_type::TYPE_UINT32:
  case field_type::TYPE_UINT64:
  case field_type::TYPE_BOOL:
  case field_type::TYPE_ENUM:
    return field_type::TYPE_INT64;
  case field_type::TYPE_SINT32:
    return field_type::TYPE_SINT64;
  case field_type::TYPE_SFIXED32:
    return field_type::TYPE_FIXED32;
  case field_type::TYPE_SFIXED64:
    return field_type::TYPE_FIXED64;
  case field_type::TYPE_STRING:
    return field_type::TYPE_BYTES;
  default:
    return field.type();
  }
}

std::string type_text(const field_type& field) {
  const auto* message = field.message_type();
  if (field.is_map())
    return "map<" + type_text(*message->field(0)) + ", " + type_text(*message->field(1)) + ">";
  if (message != nullptr)
    return (field.type() == field_type::TYPE_GROUP ? "group " : "") + message->full_name();
  return field.enum_type() != nullptr ? field.enum_type()->full_name() : field.type_name();
}

std::string_view name_in_package(const pb::Descriptor& message) {
  const auto& package = message.file()->package();
  return std::string_view{message.full_name()}.substr(package.empty() ? 0 : package.size() + 1);
}

std::string contrast(std::string_view in_reader, std::string_view in_writer) {
  return joined(in_reader, " in the reader's schema and ", in_writer, " in the writer's");
}

class comparison {
public:
  std::vector<std::string> run(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) && {
    if (reader.package() != writer.package())
      add("package", "it is " + contrast('"' + reader.package() + '"', '"' + writer.package() + '"'));
    for (int i = 0; i < writer.message_type_count(); ++i)
      expect(reader.FindMessageTypeByName(writer.message_type(i)->name()), *writer.message_type(i));
    for (; !waiting_.empty() && reasons_.size() < reasons_max; waiting_.pop_front()) {
      const auto [read, written] = waiting_.front();
      steps_ += static_cast<size_t>(1 + read->field_count() + written->field_count());
      if (steps_ > comparison_steps_max) {
        add(written->full_name(), joined("the comparison needs more than ", comparison_steps_max, " steps"));
        break;
      }
      compare_messages(*read, *written);
    }
    return std::move(reasons_);
  }

private:
  using message_pair = std::pair<const pb::Descriptor*, const pb::Descriptor*>;

  void add(const std::string& path, const std::string& reason) {
    if (reasons_.size() < reasons_max) reasons_.push_back(path + ": " + reason);
  }
  void add(const field_type& field, const std::string& reason) {
    add(field.full_name(), joined("field ", field.number(), " ", reason));
  }

  void expect(const pb::Descriptor* read, const pb::Descriptor& written) {
    if (read == nullptr)
      add(written.full_name(), "the reader's schema lacks this message");
    else if (seen_.emplace(read, &written).second)
      waiting_.emplace_back(read, &written);
  }

  void compare_messages(const pb::Descriptor& read, const pb::Descriptor& written) {
    for (int i = 0; i < read.field_count(); ++i) {
      const auto& field = *read.field(i);
      if (const auto* old = written.FindFieldByNumber(field.number()))
        compare_fields(field, *old);
      else if (field.is_required())
        add(field, "is required, and the writer's schema lacks it");
    }
    for (int i = 0; i < written.field_count(); ++i)
      if (const auto& field = *written.field(i);
          field.is_required() && read.FindFieldByNumber(field.number()) == nullptr)
        add(field, "is required, and the reader's schema lacks it");
    for (int i = 0; i < written.real_oneof_decl_count(); ++i)
      check_removals(read, *written.oneof_decl(i));
    for (int i = 0; i < read.real_oneof_decl_count(); ++i)
      check_moves(*read.oneof_decl(i), written);
    for (int i = 0; i < written.nested_type_count(); ++i)
      if (const auto& nested = *written.nested_type(i); nested.map_key() == nullptr)
        expect(read.FindNestedTypeByName(nested.name()), nested);
  }

  void compare_fields(const field_type& read, const field_type& written) {
    if (!match_types(read, written))
      add(read, "is " + contrast(type_text(read), type_text(written)));
    else if (read.is_repeated() != written.is_repeated() && (read.is_packable() || written.is_packable()))
      add(read,
          "is " + (read.is_repeated() ? contrast("repeated", "single") : contrast("single", "repeated")));
    else if (read.is_required() != written.is_required())
      add(read,
          "is " + (read.is_required() ? contrast("required", "not") : contrast("not required", "required")));
  }

  bool match_types(const field_type& read, const field_type& written) {
    if (read.is_map() != written.is_map()) return false;
    if (placeholder_name(read) != nullptr || placeholder_name(written) != nullptr)
      return type_text(read) == type_text(written);
    if (group_of(read) != group_of(written)) return false;
    if (read.message_type() == nullptr) return true;
    const auto &ours = *read.message_type(), &theirs = *written.message_type();
    if (read.is_map())
      return match_types(*ours.field(0), *theirs.field(0)) && match_types(*ours.field(1), *theirs.field(1));
    if (name_in_package(ours) != name_in_package(theirs)) return false;
    expect(&ours, theirs);
    return true;
  }

  // A oneof may go as a whole.
  void check_removals(const pb::Descriptor& read, const pb::OneofDescriptor& written) {
    std::vector<const field_type*> removed;
    for (int i = 0; i < written.field_count(); ++i)
      if (read.FindFieldByNumber(written.field(i)->number()) == nullptr) removed.push_back(written.field(i));
    if (std::ssize(removed) == written.field_count() && read.FindOneofByName(written.name()) == nullptr)
      return;
    for (const auto* field : removed)
      add(*field, "belongs to the oneof " + written.name() + ", and the reader's schema lacks it");
  }

  void check_moves(const pb::OneofDescriptor& read, const pb::Descriptor& written) {
    const field_type* first = nullptr;
    for (int i = 0; i < read.field_count(); ++i) {
      const auto* field = written.FindFieldByNumber(read.field(i)->number());
      if (field == nullptr) continue;
      if (first == nullptr)
        first = field;
      else if (field->containing_oneof() == nullptr || field->containing_oneof() != first->containing_oneof())
        return add(read.full_name(), "the writer can set both " + first->name() + " and " + field->name()
                                         + ", and the reader's oneof keeps only one");
    }
  }

  std::deque<message_pair> waiting_;
  std::set<message_pair> seen_;
  std::vector<std::string> reasons_;
  size_t steps_ = 0;
};

} // namespace

std::vector<std::string> compare(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
  return comparison{}.run(reader, writer);
}

} // namespace pessoa::registry::protobuf
