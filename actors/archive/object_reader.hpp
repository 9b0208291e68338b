// Reads the objects of one partition, verifies every byte, and keeps headers and blocks in the node's cache.
//
// A missing or damaged object is read once more. Errors, beside those of the store: corrupt_data; not_found, for an object
// that should be there; offset_out_of_range, for one that a leader has deleted by the rules. An answer comes in the actor, and
// one from the cache before the call returns.
#pragma once

#include "actors/archive/archive_context.hpp"
#include "protocol/archive/damage_note.hpp"

#include <map>

namespace pessoa::actors {

// The boundary that a search of a path has found.
struct path_boundary {
  header_ptr below,
      reached; // the last object below the bound, and the first that reaches it; each may be null
  std::optional<error> unreadable =
      {}; // objects between the two are missing or damaged, or the two do not meet
};

[[nodiscard]] inline bool is_damage(const error& why) {
  return why.code == ec::corrupt_data || why.code == ec::not_found;
}

class object_reader {
public:
  template <class T>
  using answer = std::function<void(result<T>)>;
  using bound = std::function<bool(const protocol::object_header&)>;

  explicit object_reader(const archive_context& context);
  ~object_reader();
  object_reader(const object_reader&) = delete;
  object_reader& operator=(const object_reader&) = delete;

  // By a new listing. Null: the partition has no object.
  void read_newest(answer<header_ptr> done);
  // Of the few newest. Null: none of them has a sound header.
  void read_newest_intact(answer<header_ptr> done);
  void read_header(protocol::object_number number, answer<header_ptr> done);
  // Whether the bucket has the object now, with this header and all the bytes that it implies. Blocks that are known as
  // damaged are read again. It never uses the cache.
  void check(const header_ptr& object, answer<void> done);
  // The object on the head's path that has this offset. `before`, which may be null, saves the search if it ends there.
  // Requires: at < head->end.
  void find(const header_ptr& head, offset at, const header_ptr& before, answer<header_ptr> done);
  // `reaches` is false for the first objects of the path, and true for the rest.
  void search(protocol::object_path path, bound reaches, answer<path_boundary> done);

  // Puts `count` blocks into the cache, with one request. Without a reservation it waits for memory.
  void download(const header_ptr& object, size_t first, size_t count, block_cache::reservation reserved,
                answer<void> done);
  // Waits for memory in the turn of that reader.
  block_cache::claim reserve(block_cache::reader who, uint64_t size,
                             std::function<void(block_cache::reservation)> granted);
  [[nodiscard]] std::shared_ptr<const cached_block> cached(offset at) const {
    return cache_.find(owner_, at);
  }
  [[nodiscard]] bool is_cached(offset at) const { return cache_.has(owner_, at); }
  void mark_read(const cached_block& block) const { cache_.mark_read(owner_, block.end); }
  // While a download waits for memory, or damage is reported, tick() has to run now and then.
  [[nodiscard]] std::optional<instant> next_deadline() const;
  void tick();

  // Of all listings so far; may be null.
  [[nodiscard]] const header_ptr& newest() const { return newest_; }
  // Of an object that is still wanted. It is read again at intervals, so the report ends when it has been put back.
  [[nodiscard]] std::optional<error> damage() const;
  [[nodiscard]] protocol::damage_note wanted_damage() const;
  // False: it is known already.
  bool remember(const protocol::damaged_part& damaged);
  // In this object or one of the next few.
  [[nodiscard]] bool damage_is_near(protocol::object_number number) const;

private:
  struct running_search;
  using attempt = std::function<void(answer<void>)>;
  using object_part = protocol::object_part;
  using damaged_part = protocol::damaged_part;

  void list_newest(bool again, answer<header_ptr> done);
  void list_candidates(std::vector<listed_object> found, answer<header_ptr> done);
  void first_intact(std::vector<listed_object> objects, answer<header_ptr> done);
  [[nodiscard]] result<header_ptr> take_header(protocol::object_number number, block_cache::owner owner,
                                               const result<bytes>& data);
  void get_header(protocol::object_number number, answer<header_ptr> done);
  void check_once(const header_ptr& object, answer<void> done);
  void check_damaged_blocks(protocol::object_number number, answer<void> done);
  // The cache may have a header that the bucket no longer has.
  void forget_replaced(protocol::object_number number);
  // Without a reservation, the blocks are verified and dropped.
  void read_blocks(const header_ptr& object, size_t first, size_t count, block_cache::reservation reserved,
                   answer<void> done);
  void get_blocks(const header_ptr& object, size_t first, size_t count,
                  const block_cache::reservation& reserved, answer<void> done);
  void try_twice(const object_part& part, const attempt& read, answer<void> done);
  void note_outcome(const object_part& part, const result<void>& outcome);
  [[nodiscard]] bool is_wanted(const object_part& part) const;
  // Null: none.
  [[nodiscard]] const damaged_part* first_wanted_damage() const;
  [[nodiscard]] bool is_break_wanted() const;
  [[nodiscard]] bool has_damage_to_recheck() const;
  void recheck_damage();
  void read_again(const object_part& part, answer<void> done);
  void name_gap(running_search& search);
  void go_on(const std::shared_ptr<running_search>& search);
  void confirm_break(const std::shared_ptr<running_search>& search);
  void name_break(running_search& search, offset from);
  [[nodiscard]] std::string key_of(protocol::object_number number) const;
  [[nodiscard]] error described(protocol::object_number number, offset begin, offset end,
                                const error& why) const;

  const archive_context& context_;
  block_cache& cache_;
  block_cache::owner owner_;
  header_ptr newest_; // of all listings so far
  std::map<protocol::object_number, std::vector<answer<header_ptr>>> reading_;
  std::map<std::pair<protocol::object_number, offset>, damaged_part> damaged_; // by number and end
  std::optional<std::pair<protocol::object_number, error>>
      gap_; // the last of them whose offsets a search has found
  // Sound objects that do not meet.
  struct chain_break {
    protocol::object_number before = -1, after = -1;
    offset end{0};
    error why;
  };
  std::optional<chain_break> break_;
  retry_pause recheck_pause_;
  bool is_rechecking_ = false;
  size_t awaiting_memory_ = 0;
  instant next_expiry_{};
};

} // namespace pessoa::actors
