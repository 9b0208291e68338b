#include "protocol/archive/damage_note.hpp"

#include "protocol/archive/sealed_object.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::protocol {

namespace {

constexpr std::string_view damage_note_magic = "PDMG";

} // namespace

std::string damage_note_key(const archive_id& archive, const partition_key& partition) {
  return joined(topic_folder(archive, partition.topic), partition.index.value(), ".damage");
}

std::vector<uint8_t> encode_damage_note(const damage_note& note) {
  field_writer out{catalog_version};
  out.put(note.size());
  for (const auto& [part, why] : note)
    out.put_all(part.number, static_cast<uint8_t>(part.what), part.begin, part.end, why);
  return seal_catalog_object(damage_note_magic, out);
}

result<damage_note> decode_damage_note(byte_view data) {
  PESSOA_TRY(auto in, open_catalog_object(damage_note_magic, "damage note", data));
  const error malformed{ec::corrupt_data, "the damage note is malformed"};
  damage_note out;
  for (auto left = in.count(); in.good() && left > 0; --left) {
    auto& [part, why] = out.emplace_back();
    uint8_t kind = 0;
    in.get_all(part.number, kind, part.begin, part.end, why);
    part.what = static_cast<object_part::kind>(kind);
    if (part.what > object_part::kind::blocks || part.number < 0 || part.begin > part.end) return malformed;
  }
  if (!in.ended()) return malformed;
  return out;
}

} // namespace pessoa::protocol
