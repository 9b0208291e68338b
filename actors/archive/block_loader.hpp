// Brings the blocks of evicted records into the cache: the one that a consumer waits for, and those ahead of a consumer that
// reads on. A download outlives the fetch that has begun it.
#pragma once

#include "actors/archive/object_chain.hpp"

#include <map>
#include <set>

namespace pessoa::actors {

class block_loader {
public:
  static constexpr size_t blocks_per_request = 4;
  static constexpr size_t blocks_ahead_max = 3 * blocks_per_request - 1; // so that two full requests run

  block_loader(const archive_context& context, object_reader& objects, object_chain& chain);

  // Unless it is on its way, or the bucket has just failed.
  void load(offset at, block_cache::reader who);
  // A consumer has reached the end of the block.
  void read_on(const cached_block& block, block_cache::reader who);
  // Why this offset cannot be read, if that was found a short while ago.
  [[nodiscard]] std::optional<error> damage_at(offset at) const;
  // When load() is worth repeating after a failure.
  [[nodiscard]] std::optional<instant> retry_time() const { return pause_.end(context_.now()); }

private:
  struct reader_position {
    protocol::object_number object = 0; // of the block before
    size_t blocks_read = 0;             // in a row
  };
  struct open_download {
    offset begin;
    block_cache::claim claim = 0; // while it waits for memory
  };
  struct known_damage {
    offset begin;
    error why;
    instant until;
  };
  using located = std::function<void(result<header_ptr>)>;

  // The object that has the offset. `near`: it is this one, or one of the next.
  void locate(offset at, std::optional<protocol::object_number> near, located done, int steps_left = 4);
  void load_ahead(offset from, protocol::object_number near, size_t blocks, bool full_requests,
                  block_cache::reader who);
  void download_in_turn(const header_ptr& object, size_t index, block_cache::reader who);
  void download(const header_ptr& object, size_t first, size_t count, block_cache::reservation reserved);
  // Null: none has that offset.
  [[nodiscard]] const open_download* download_of(offset at) const;
  void failed(offset begin, offset end, const error& why);

  const archive_context& context_;
  object_reader& objects_;
  object_chain& chain_;
  std::set<offset> locating_;
  std::map<offset, open_download> downloading_; // by end
  std::map<offset, reader_position> positions_; // by the offset that is read next
  std::map<offset, known_damage> damaged_;      // by end
  retry_pause pause_{std::chrono::seconds{2}};
};

} // namespace pessoa::actors
