// An operator's state: decoded entries in memory, in front of the committed ones. docs/internals/formats/streams.md has the bytes.
//
// The first byte of a key is its key space, which decides the type of its value. Errors are thrown as task_failure.
#pragma once

#include "pessoa/streams/graph.hpp"
#include "schema/base/bytes.hpp"
#include "schema/base/endian.hpp"
#include "services/streams/core/outbox.hpp"

#include <unordered_map>

namespace pessoa::streams {

inline constexpr size_t key_bytes_max = 4 << 10;
inline constexpr size_t state_bytes_max = 1 << 20;

// The state as of the last commit.
class committed_state {
public:
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;
  virtual ~committed_state() = default;
  [[nodiscard]] virtual bool empty() const = 0;
  virtual std::optional<std::string> get(std::string_view key) = 0;
  // In order from `from` on, until `visit` returns false.
  virtual void scan(std::string_view from, const visitor& visit) = 0;
  // A change names the entry that it replaces by this, which saves the state a second read.
  [[nodiscard]] virtual uint64_t digest(std::string_view key, std::string_view value) const = 0;
};

// The order of bytes. Keys are short, so a call of memcmp would cost more than the comparison.
struct key_order {
  using is_transparent = void;
  bool operator()(std::string_view a, std::string_view b) const {
    constexpr size_t word = sizeof(uint64_t);
    for (; a.size() >= word && b.size() >= word; a.remove_prefix(word), b.remove_prefix(word)) {
      const auto of_a = load_be<uint64_t>(as_bytes(a).data()), of_b = load_be<uint64_t>(as_bytes(b).data());
      if (of_a != of_b) return of_a < of_b;
    }
    return a < b;
  }
};

class store {
public:
  struct entry {
    int64_t time = 0;
    int64_t extra = 0;
    detail::box value; // may be null

  private:
    friend class store;
    static constexpr uint32_t clean = UINT32_MAX;
    origin changed_by;
    uint64_t digest = 0; // of the committed entry
    int64_t used_at = 0; // see uses_
    uint32_t memory = 0;
    uint32_t dirty_index = clean;
    bool live = true;       // false: a deletion that is not committed yet
    bool committed = false; // the committed state has the key
    bool indexed = false;
  };

private:
  using entries = std::map<std::string, entry, key_order>;

public:
  // Valid until the entry is erased, or flush() or trim() is called.
  class slot {
  public:
    slot() = default;
    explicit operator bool() const { return found_; }
    entry* operator->() const { return &at_->second; }
    [[nodiscard]] const std::string& key() const { return at_->first; }

  private:
    friend class store;
    explicit slot(entries::iterator at) : at_(at), found_(true) {}
    entries::iterator at_;
    bool found_ = false;
  };

  // `present`: the record in hand; `uncommitted_bytes` grows with each changed key. Both outlive the store.
  store(std::string name, committed_state& committed, const origin& present, size_t& uncommitted_bytes);
  void set_type(char space, const detail::state_type& type) { types_[space] = type; }
  // From now on trim() keeps the entries with the latest times, and first_in() finds those without the committed state.
  // Reads the committed state once.
  void cache_latest();

  slot find(std::string_view key);
  // The first entry in [from, until). Requires: `until` is in the key space of `from`, or is its end; no entry of the
  // range has a time below `time_min`.
  slot first_in(std::string_view from, std::string_view until, int64_t time_min = INT64_MIN);

  // Finds or creates an entry, and counts it as changed.
  slot put(std::string_view key);
  // Creates one without a look at the committed state. Requires: the store lacks the key.
  slot insert(std::string_view key);
  void changed(slot at);
  void erase(slot at);
  // Erases the first entries of [from, until) without decoding them: at most `count` committed ones, and as many of those in memory.
  // Moves `from` behind them, and returns their number.
  size_t erase_range(std::string& from, std::string_view until, size_t count);

  [[nodiscard]] bool has_changes() const { return !dirty_.empty(); }
  // Adds the last value of each changed key. They count as committed from now on: if the commit fails, drop the store.
  // `describe` names an input record.
  void flush(outbox& out, outbox::address changelog, const std::function<std::string(origin)>& describe);
  // If the unchanged entries take more than this, it keeps the half of that which was used last.
  void trim(size_t cache_bytes);

private:
  struct key_range {
    std::string from, until;
  };

  entries::iterator locate(std::string_view key);
  entries::iterator load(std::string_view key, std::string_view bytes);
  void load_range(std::string_view from, std::string_view until, key_range& loaded);
  void encode(const entries::value_type& item, std::string& out) const;
  void drop(entries::iterator at);
  [[nodiscard]] int64_t rank_of(const entry& of) const { return caches_latest_ ? of.time : of.used_at; }
  [[nodiscard]] int64_t highest_rank_beyond(size_t cache_bytes) const;

  std::string name_;
  committed_state& committed_;
  const origin& present_;
  size_t& uncommitted_bytes_;
  std::map<char, detail::state_type> types_;
  entries entries_;
  std::unordered_map<std::string_view, entries::iterator> index_; // of the entries that find() was asked for
  std::vector<entries::iterator> dirty_;
  size_t clean_bytes_ = 0;
  int64_t uses_ = 0;                   // counts the lookups and changes
  bool complete_;                      // memory has every committed entry
  std::map<char, key_range> loaded_;   // likewise, for one range of each key space
  int64_t complete_after_ = INT64_MAX; // likewise, for the entries with a later time
  bool caches_latest_ = false;
};

// Appends a number that is not negative, so that the bytes sort as the numbers do.
inline void append_sortable(std::string& key, int64_t number) {
  char bytes[8];
  for (int i = 0; i < 8; ++i)
    bytes[i] = static_cast<char>(static_cast<uint64_t>(number) >> (56 - 8 * i));
  key.append(bytes, sizeof bytes);
}

inline int64_t read_sortable(std::string_view key, size_t at) {
  uint64_t number = 0;
  for (size_t i = 0; i < 8; ++i)
    number = number << 8 | static_cast<uint8_t>(key.at(at + i));
  return static_cast<int64_t>(number);
}

// A record's key goes behind its length: no record key is then a prefix of another.
inline void append_record_key(std::string& key, std::string_view record_key) {
  key.append({static_cast<char>(record_key.size() >> 8), static_cast<char>(record_key.size())});
  key += record_key;
}
inline void begin_key(std::string& key, char space, std::string_view record_key) {
  append_record_key(key.assign(1, space), record_key);
}
inline constexpr size_t key_prefix_bytes = 3;

// The least key above all that begin with the prefix. Requires: the prefix begins with a key space.
inline std::string end_of_prefix(std::string prefix) {
  while (prefix.back() == '\xff')
    prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

} // namespace pessoa::streams
