// Lets a number or a time in text match its other spellings, as "5" does "5.00", before any expression reads the row.
//
// A continuous query cannot see all values of a member. Over a stream it compares numbers as text, and warns. One that
// revises its results takes numbers by value, as a query that ends does if the member has only numbers.
#pragma once

#include "services/sql/execution/empty_cells.hpp"

#include <atomic>
#include <map>

namespace pessoa::sql {

class member_spellings {
public:
  // `of` outlives it. Without `find_content`, only the statement tells that a member has numbers.
  member_spellings(const plan& of, size_t source, content_finder find_content);

  void respell(values& columns);
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
  struct watched_member {
    size_t slot = 0;
    std::map<std::string, std::string, std::less<>> constants = {}; // numbers, by their normal spelling
    std::optional<bool> has_numbers = {};
    std::optional<size_t> scale = {}; // of its last number
    bool has_other_scale = false;
    std::string padded = {}; // its first number that ends in needless zeros, for a message
    bool has_warned = false;
    bool watches_form = false;
    std::atomic<int>* linked_kinds = nullptr; // null unless its numbers match by value on trust
  };

  void watch_constants(watched_member& member, const std::string& text, std::string_view normal);
  void watch_form(watched_member& member, const std::string& text);
  void watch_kinds(const watched_member& member, const std::string& text);
  bool matches_by_value(watched_member& member, const std::string& text, std::string_view normal);

  const plan& plan_;
  const source_plan& source_;
  content_finder find_content_;
  std::vector<watched_member> members_;
  std::vector<std::string> warnings_;
};

} // namespace pessoa::sql
