// Shared by the decoder and the encoder: wire types, and the path to the value at hand.
#pragma once

#include "schema/error.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

enum class wire_type : uint8_t { varint, fixed64, sized, group, group_end, fixed32 };

// Of one value that is not packed.
wire_type wire_type_of(const pb::FieldDescriptor& field);

// Whether JSON has null for the field when it is unset.
bool is_nullable(const pb::FieldDescriptor& field);

// A descriptor counts each map as a nested message, and Confluent's Java library does not if it works from a text. This is the
// message at an index by the second count, or null.
const pb::Descriptor* declared_message(const pb::Descriptor& parent, int64_t index);

// Thrown within the decoder and the encoder, and caught where they begin.
struct bad_record {
  std::string reason;
};

// Steps are not left when bad_record is thrown, so they lead to the fault.
class value_path {
public:
  // The name must outlive the path.
  void enter(std::string_view name) { steps_.push_back({name, no_index}); }
  void enter(size_t index) { steps_.push_back({{}, index}); }
  void leave() { steps_.pop_back(); }

  // invalid_record: "items[2].price: REASON"
  [[nodiscard]] error to_error(const bad_record& fault, located_faults* faults = nullptr) const;

private:
  static constexpr size_t no_index = SIZE_MAX;
  struct step {
    std::string_view name;
    size_t index;
  };
  std::vector<step> steps_;
};

} // namespace pessoa::registry::protobuf
