// Lets a number or a time in text match its other spellings, as "5" does "5.00", before any expression reads the row.
//
// A continuous query cannot see all values of a member. Over a stream it compares numbers as text, and warns. One that
// revises its results takes numbers by value, as a query that ends does if the member has only numbers.
#pragma once

#include "services/sql/execution/empty_cells.hpp"

#include <atomic>
#include <map>

namespace pessoa::sql {

// Why a member's text may not compare as it is meant to.
struct form_doubt {
  // The later ones are surer.
  enum class kind : uint8_t {
    none,
    last_spaces,
    unlike_clock,     // a time of day or an interval meets another constant, with the right result so far
    short_clock,      // text such as 6:22, which need not be a time of day, is ordered
    unlike_time,      // a time meets a constant such as '5'
    ordered_interval, // as text
    unread_date,      // a time meets a constant such as '2026/01/05'
    miscompared       // an interval or a time of day and a constant compare otherwise than their texts
  };
  kind of = kind::none;
  const std::string* constant = nullptr;
};

class member_spellings {
public:
  // `of` outlives it. Without `find_content`, only the statement tells that a member has numbers.
  member_spellings(const plan& of, size_t source, content_finder find_content);

  void respell(values& columns);
  // A query that ends gets the doubts about forms only `at_end`, and without those for which it fails.
  std::vector<std::string> take_warnings(bool at_end);
  // Throws query_failure if a query that ends has compared a date, a time of day or an interval wrongly, as text.
  void check_forms() const;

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
    form_doubt doubt = {}; // the surest so far
    std::string doubted_text = {};
    bool has_other_text = false;              // which is not an interval
    bool has_unread_date = false;             // a constant such as '2026/01/05' is one of its values
    std::atomic<int>* linked_kinds = nullptr; // null unless its numbers match by value on trust
  };

  void watch_constants(watched_member& member, const std::string& text, std::string_view normal);
  void watch_form(watched_member& member, const std::string& text);
  [[nodiscard]] bool is_mistaken(const watched_member& member) const;
  [[nodiscard]] std::string describe_doubt(const watched_member& member) const;
  void watch_kinds(const watched_member& member, const std::string& text);
  bool matches_by_value(watched_member& member, const std::string& text, std::string_view normal);

  const plan& plan_;
  const source_plan& source_;
  content_finder find_content_;
  std::vector<watched_member> members_;
  std::vector<std::string> warnings_;
};

} // namespace pessoa::sql
