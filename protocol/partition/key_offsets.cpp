#include "protocol/partition/key_offsets.hpp"

#include "schema/base/endian.hpp"

#include <algorithm>
#include <bit>

namespace pessoa::protocol {

namespace {

struct sip_state {
  uint64_t a, b, c, d;

  void round() {
    a += b;
    b = std::rotl(b, 13) ^ a;
    a = std::rotl(a, 32);
    c += d;
    d = std::rotl(d, 16) ^ c;
    a += d;
    d = std::rotl(d, 21) ^ a;
    c += b;
    b = std::rotl(b, 17) ^ c;
    c = std::rotl(c, 32);
  }
  void take(uint64_t word) {
    d ^= word;
    round();
    round();
    a ^= word;
  }
  uint64_t finish() {
    for (int i = 0; i < 4; ++i)
      round();
    return a ^ b ^ c ^ d;
  }
};

constexpr size_t first_slots = 1024;

} // namespace

std::array<uint64_t, 2> siphash128(byte_view data, const std::array<uint64_t, 2>& secret) {
  sip_state s{0x736f6d6570736575ull ^ secret[0], 0x646f72616e646f6dull ^ secret[1] ^ 0xee,
              0x6c7967656e657261ull ^ secret[0], 0x7465646279746573ull ^ secret[1]};
  const auto size = data.size();
  for (; data.size() >= 8; data = data.subspan(8))
    s.take(load_le<uint64_t>(data.data()));
  uint64_t last = static_cast<uint64_t>(size) << 56;
  for (size_t i = 0; i < data.size(); ++i)
    last |= static_cast<uint64_t>(data[i]) << (8 * i);
  s.take(last);
  s.c ^= 0xee;
  auto low = s.finish();
  s.b ^= 0xdd;
  return {low, s.finish()};
}

size_t key_offsets::find(uint64_t high, uint64_t low) const {
  const auto mask = slots_.size() - 1;
  auto at = static_cast<size_t>(low) & mask;
  while (slots_[at].newest >= offset{0} && (slots_[at].high != high || slots_[at].low != low))
    at = (at + 1) & mask;
  return at;
}

void key_offsets::grow() {
  std::vector<slot> old(std::max(first_slots, slots_.size() * 2));
  old.swap(slots_);
  for (auto& taken : old)
    if (taken.newest >= offset{0}) slots_[find(taken.high, taken.low)] = taken;
}

void key_offsets::note(byte_view key, offset at) {
  if ((count_ + 1) * 4 > slots_.size() * 3) grow();
  auto [low, high] = siphash128(key, secret_);
  auto& found = slots_[find(high, low)];
  if (found.newest < offset{0}) ++count_;
  found = {high, low, std::max(found.newest, at)};
}

bool key_offsets::superseded(byte_view key, offset at) const {
  if (slots_.empty()) return false;
  auto [low, high] = siphash128(key, secret_);
  return slots_[find(high, low)].newest > at;
}

} // namespace pessoa::protocol
