#include "services/view/cache_file.hpp"

#include "schema/base/crc32c.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/sql/values/value_codec.hpp"

#include <array>
#include <bit>

namespace pessoa::view {

namespace {

constexpr size_t block_bytes = 1 << 20;
constexpr const char* draft_suffix = ".new";

// The file never leaves its machine.
struct block_header {
  uint32_t size, checksum;
};
using header_bytes = std::array<uint8_t, sizeof(block_header)>;

pessoa::result<void> append_block(persistence::random_file& to, uint64_t& end, std::string_view block) {
  const auto header =
      std::bit_cast<header_bytes>(block_header{static_cast<uint32_t>(block.size()), crc32c(as_bytes(block))});
  const std::array parts{byte_view{header.data(), header.size()}, as_bytes(block)};
  return to.write_at(std::exchange(end, end + header.size() + block.size()), parts);
}

void read_exactly(const persistence::random_file& from, uint64_t& position, uint8_t* into, size_t size) {
  if (const auto count = from.read_at(std::exchange(position, position + size), into, size);
      !count || *count != size)
    throw sql::data_error{count ? "it is cut off" : count.error().message};
}

} // namespace

// It is not synced, so after a crash of the machine a checksum may fail.
pessoa::result<void> cache_file::write(const std::function<void(const sql::state_writer&)>& fill) const {
  remove();
  const auto draft = path + draft_suffix;
  PESSOA_TRY(const auto file, env->open_file(draft, persistence::open_mode::create));
  uint64_t end = 0;
  std::string block;
  pessoa::result<void> outcome;
  const auto flush = [&] {
    if (outcome) outcome = append_block(*file, end, block);
    block.clear();
  };
  fill([&](std::string_view bytes) {
    sql::append_bytes(block, bytes);
    if (block.size() >= block_bytes) flush();
  });
  flush();
  if (outcome) outcome = env->rename(draft, path);
  if (!outcome) remove();
  return outcome;
}

bool cache_file::read(const std::function<void(const sql::state_reader&)>& take) const {
  const auto file = env->open_file(path, persistence::open_mode::read);
  if (!file) return false;
  const auto size = (*file)->size();
  uint64_t position = 0;
  std::vector<uint8_t> block;
  std::string_view rest;
  take([&] {
    if (rest.empty()) {
      header_bytes bytes{};
      read_exactly(**file, position, bytes.data(), bytes.size());
      const auto header = std::bit_cast<block_header>(bytes);
      if (!size || header.size > *size) throw sql::data_error{"it is cut off"};
      block.resize(header.size);
      read_exactly(**file, position, block.data(), block.size());
      const byte_view content{block.data(), block.size()};
      if (crc32c(content) != header.checksum) throw sql::data_error{"a checksum is wrong"};
      rest = as_text(content);
    }
    return sql::take_view(rest);
  });
  return true;
}

void cache_file::remove() const {
  for (const auto& each : {path, path + draft_suffix})
    if (env != nullptr && env->exists(each))
      std::ignore = env->remove_file(each); // the next call tries again
}

} // namespace pessoa::view
