// The path of an object: the numbers from its `first` up to itself, without the abandoned ones. Offsets, bytes and largest
// times never fall along it, so one binary search finds any of them.
#pragma once

#include "protocol/archive/object_format.hpp"

#include <set>

namespace pessoa::protocol {

[[nodiscard]] bool is_abandoned(const std::vector<abandoned_range>& ranges, object_number number);

class object_path {
public:
  object_path(object_number first, object_number last, const std::vector<abandoned_range>& abandoned);
  explicit object_path(const object_header& head) : object_path(head.first, head.number, head.abandoned) {}

  [[nodiscard]] int64_t size() const { return size_; }
  // Requires: index < size().
  [[nodiscard]] object_number at(int64_t index) const;
  // The lowest number on the path above this one.
  [[nodiscard]] std::optional<object_number> after(object_number number) const;
  [[nodiscard]] bool contains(object_number number) const { return after(number - 1) == number; }

private:
  std::vector<std::pair<object_number, object_number>> runs_; // first and last
  int64_t size_ = 0;
};

// Finds the first object of a path that has reached some bound. It goes around objects that cannot be read.
class path_search {
public:
  static constexpr size_t unreadable_max = 64;

  explicit path_search(object_path path) : path_(std::move(path)), high_(path_.size()) {}

  // The object to look at; nullopt when the search is over.
  [[nodiscard]] std::optional<object_number> next() const;
  // Each is about the object that next() has named.
  void saw(bool reached);
  void could_not_read();
  // Of a search that is over: no unreadable object lies between the last one below the bound and the first that reaches it.
  [[nodiscard]] bool is_exact() const { return low_ == high_; }

private:
  [[nodiscard]] std::optional<int64_t> next_index() const;

  object_path path_;
  int64_t low_ = 0, high_;
  std::set<int64_t> unreadable_;
};

} // namespace pessoa::protocol
