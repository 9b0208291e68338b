#include "persistence/vote_file.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"

#include <algorithm>
#include <array>

namespace pessoa::persistence {

namespace {

// Apart by more than any sector, so that no write touches both.
constexpr size_t slot_distance = 4096;
constexpr size_t file_size = 2 * slot_distance;

constexpr uint32_t slot_magic = 0x65746f76; // "vote"
constexpr uint32_t format_version = 1;

// magic u32 | version u32 | number u64 | term i32 | node i32, -1: no vote | directory 16 bytes | CRC-32C of all before
constexpr size_t number_at = 8, term_at = 16, node_at = 20, directory_at = 24, crc_at = 40;
// index i64 | nonce u64 | CRC-32C of all before. Earlier releases neither read nor write this part.
constexpr size_t index_at = 44, nonce_at = 52, second_crc_at = 60, slot_size = 64;

struct slot {
  uint64_t number = 0;
  cast_vote vote;
  applied_record applied;
};

std::array<uint8_t, slot_size> encode(const slot& what) {
  std::array<uint8_t, slot_size> out{};
  store_le(&out[0], slot_magic);
  store_le(&out[4], format_version);
  store_le(&out[number_at], what.number);
  store_le(&out[term_at], what.vote.term.value());
  store_le(&out[node_at], what.vote.given ? what.vote.given->node.value() : -1);
  if (what.vote.given) std::ranges::copy(what.vote.given->directory.raw(), &out[directory_at]);
  store_le(&out[crc_at], crc32c(byte_view{out}.first(crc_at)));
  store_le(&out[index_at], what.applied.index.value());
  store_le(&out[nonce_at], what.applied.nonce);
  store_le(&out[second_crc_at], crc32c(byte_view{out}.first(second_crc_at)));
  return out;
}

result<slot> decode(byte_view data) {
  if (load_le<uint32_t>(&data[0]) != slot_magic
      || load_le<uint32_t>(&data[crc_at]) != crc32c(data.first(crc_at)))
    return error{ec::corrupt_data, "its checksum does not match"};
  if (auto version = load_le<uint32_t>(&data[4]); version != format_version)
    return error{ec::unsupported_version, "it has format " + std::to_string(version)
                                              + ", this release supports " + std::to_string(format_version)};
  slot out{load_le<uint64_t>(&data[number_at]),
           {leader_epoch{load_le<int32_t>(&data[term_at])}, std::nullopt}};
  if (auto node = load_le<int32_t>(&data[node_at]); node != -1) {
    directory_id::bytes_type raw{};
    std::ranges::copy(data.subspan(directory_at, raw.size()), raw.begin());
    out.vote.given = voter{node_id{node}, directory_id{raw}};
  }
  if (load_le<uint32_t>(&data[second_crc_at]) == crc32c(data.first(second_crc_at)))
    out.applied = {metadata_index{load_le<int64_t>(&data[index_at])}, load_le<uint64_t>(&data[nonce_at])};
  return out;
}

} // namespace

result<std::unique_ptr<vote_file>> vote_file::open(storage_env& env, const std::string& path) {
  if (!env.exists(path)) {
    // Both slots are whole from the beginning, so two that are not have been damaged.
    std::vector<uint8_t> empty(file_size);
    std::ranges::copy(encode({}), empty.begin());
    std::ranges::copy(encode({}), empty.begin() + slot_distance);
    PESSOA_CHECK(replace_file(env, path, empty));
  }
  PESSOA_TRY(auto file, env.open_file(path, open_mode::read_write));
  PESSOA_CHECK(file->sync()); // what a killed process has written may lie in memory only
  std::unique_ptr<vote_file> out{new vote_file{std::move(file)}};
  std::optional<slot> newest;
  error damage;
  for (auto at : {size_t{0}, slot_distance}) {
    std::array<uint8_t, slot_size> data{};
    PESSOA_TRY(auto size, out->file_->read_at(at, data.data(), data.size()));
    auto read = size == data.size() ? decode(data) : result<slot>{ec::corrupt_data, "it is cut short"};
    if (!read) {
      if (read.error().code == ec::unsupported_version)
        return error{ec::unsupported_version, path + ": " + read.error().message};
      damage = read.error();
      continue;
    }
    if (!newest || read->number > newest->number) newest = *read;
    if (read->applied.index > out->applied_.index) out->applied_ = read->applied;
  }
  if (!newest)
    return error{ec::corrupt_data, path + ": neither of its two votes can be read: " + damage.message};
  out->last_ = newest->vote;
  out->number_ = newest->number;
  return out;
}

result<void> vote_file::write(const cast_vote& vote) {
  std::lock_guard lock{mutex_};
  return write_slot(vote, applied_);
}

result<void> vote_file::write_applied(const applied_record& applied) {
  std::lock_guard lock{mutex_};
  return write_slot(last_, applied);
}

result<void> vote_file::write_slot(const cast_vote& vote, const applied_record& applied) {
  auto data = encode({number_ + 1, vote, applied});
  PESSOA_CHECK(file_->write_at((number_ + 1) % 2 * slot_distance, byte_view{data}));
  PESSOA_CHECK(file_->sync());
  ++number_;
  last_ = vote;
  applied_ = applied;
  return {};
}

} // namespace pessoa::persistence
