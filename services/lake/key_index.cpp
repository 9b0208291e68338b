#include "services/lake/key_index.hpp"

#include "schema/base/result.hpp"

#include <algorithm>
#include <functional>
#include <string>

namespace pessoa::lake {

namespace {

constexpr size_t block_entries = 256;

} // namespace

// The second hash sees the bytes at other places of its blocks.
key_hash key_hash::of(std::string_view key) {
  thread_local std::string shifted;
  shifted.assign("key").append(key);
  return {std::hash<std::string_view>{}(key), std::hash<std::string>{}(shifted)};
}

result<std::unique_ptr<key_run>> key_run::write(spill_file& in, std::vector<key_entry>& entries) {
  std::ranges::sort(entries, {}, &key_entry::key);
  std::unique_ptr<key_run> run{new key_run{in, entries.size()}};
  PESSOA_CHECK(
      in.append({reinterpret_cast<const char*>(entries.data()), entries.size() * sizeof(key_entry)}));
  for (size_t i = 0; i < entries.size(); i += block_entries)
    run->first_keys_.push_back(entries[i].key);
  return run;
}

result<const key_entry*> key_run::cursor::find(const key_hash& key) {
  const auto& firsts = run_.first_keys_;
  if (next_block_ < firsts.size() && firsts[next_block_] <= key) {
    next_block_ = static_cast<size_t>(
        std::upper_bound(firsts.begin() + static_cast<std::ptrdiff_t>(next_block_), firsts.end(), key)
        - firsts.begin());
    const auto begin = (next_block_ - 1) * block_entries;
    block_.resize(std::min(block_entries, run_.count_ - begin));
    PESSOA_CHECK(
        run_.file_.read(run_.position_ + begin * sizeof(key_entry),
                        {reinterpret_cast<char*>(block_.data()), block_.size() * sizeof(key_entry)}));
    next_entry_ = 0;
  }
  while (next_entry_ < block_.size() && block_[next_entry_].key < key)
    ++next_entry_;
  return next_entry_ < block_.size() && block_[next_entry_].key == key ? &block_[next_entry_] : nullptr;
}

} // namespace pessoa::lake
