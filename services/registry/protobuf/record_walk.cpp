#include "services/registry/protobuf/record_walk.hpp"

#include "services/registry/formats/value_fault.hpp"
#include "services/registry/protobuf/linker.hpp"

namespace pessoa::registry::protobuf {

wire_type wire_type_of(const pb::FieldDescriptor& field) {
  using type = pb::FieldDescriptor;
  switch (field.type()) {
  case type::TYPE_DOUBLE:
  case type::TYPE_FIXED64:
  case type::TYPE_SFIXED64:
    return wire_type::fixed64;
  case type::TYPE_FLOAT:
  case type::TYPE_FIXED32:
  case type::TYPE_SFIXED32:
    return wire_type::fixed32;
  case type::TYPE_STRING:
  case type::TYPE_BYTES:
  case type::TYPE_MESSAGE:
    return wire_type::sized;
  case type::TYPE_GROUP:
    return wire_type::group;
  default:
    return wire_type::varint;
  }
}

bool is_nullable(const pb::FieldDescriptor& field) {
  return field.has_presence() || (!field.is_repeated() && placeholder_name(field) != nullptr);
}

const pb::Descriptor* declared_message(const pb::Descriptor& parent, int64_t index) {
  for (int i = 0; i < parent.nested_type_count(); ++i)
    if (parent.nested_type(i)->map_key() == nullptr && index-- == 0) return parent.nested_type(i);
  return nullptr;
}

error value_path::to_error(const bad_record& fault, located_faults* faults) const {
  value_fault located;
  located.set(fault.reason);
  for (auto at = steps_.rbegin(); at != steps_.rend(); ++at)
    at->index == no_index ? located.in_member(at->name) : located.in_item(at->index);
  return located.to_error(faults);
}

} // namespace pessoa::registry::protobuf
