// Finds the members that a query needs in one pass over a JSON text. The only user of RapidJSON in this folder.
#pragma once

#include "services/sql/parser/syntax.hpp"
#include "services/sql/values/value.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <span>

namespace pessoa::sql {

using found_member = std::pair<size_t, value>; // by slot
using found_members = std::vector<found_member>;

class quick_json;

class json_paths {
public:
  json_paths();
  json_paths(json_paths&&) noexcept;
  ~json_paths();

  // An empty path is the whole text. Without a slot, the member is only watched.
  void add(const member_path& path, std::optional<size_t> slot);
  [[nodiscard]] bool empty() const { return root_.children.empty() && !root_.slot; }

  // Sets the slots of the members that the text has, and marks them in `found`. Of two members with one name the last
  // counts. Throws data_error, which calls the text `subject`, unless it is an object, or an array where only elements
  // are wanted.
  void extract(std::string_view text, const char* subject, values& out, std::vector<bool>& found);
  // The same for a text whose members a quick_json has found.
  void place(std::span<found_member> members, values& out, std::vector<bool>& found);

  // Whether any text has had this outermost member. Requires: it was added.
  [[nodiscard]] bool has_met(const std::string& name) const;
  // Whether the last text had a name similar to one on the way to a member that no text has had.
  [[nodiscard]] bool has_similar_name() const { return has_similar_name_; }

  struct node {
    path_step step;
    std::optional<size_t> slot = {};
    std::vector<node> children = {};
    bool is_met = false;
    bool is_complete = false; // it and all below it have been met
    std::map<std::string, bool, std::less<>> verdicts =
        {}; // a cache: whether another name is similar to its own

    // Null if it is not wanted.
    auto* find_member(this auto& self, std::string_view name) {
      const auto found = std::ranges::find_if(
          self.children, [name](const node& each) { return each.step.name == name && !each.step.index; });
      return found != self.children.end() ? &*found : nullptr;
    }
    auto* find_element(this auto& self, int32_t index) {
      const auto find = [&self](int32_t at) {
        return std::ranges::find_if(self.children, [at](const node& each) { return each.step.index == at; });
      };
      const auto found = find(index) != self.children.end() ? find(index) : find(path_step::any_index);
      return found != self.children.end() ? &*found : nullptr;
    }
  };
  // For a quick_json. Null until each member was met, because that looks for no similar names.
  [[nodiscard]] const node* settled() const { return root_.is_complete ? &root_ : nullptr; }

private:
  node root_;
  std::string buffer_;
  bool has_similar_name_ = false;
  std::unique_ptr<quick_json> quick_;
  found_members members_;
};

// A whole text keeps its spaces, if it has one line. Requires: it is JSON.
json_tree make_tree(std::string_view json, bool is_whole);

using named_values = std::vector<std::pair<std::string, value>>;

// In their order. Throws data_error.
named_values members_of(const std::string& object);
// The reverse, on one line.
std::string object_of(const named_values& members);
// Shorter names come first, and of two members with one name the last counts.
named_values in_jsonb_order(named_values members);
// The first two for an array.
values elements_of(const std::string& array);
std::string array_of(const values& elements);

// Whether the text begins as an object or an array does.
bool begins_json_tree(std::string_view text);
// One member or element, or else NULL. A negative index counts from the end. Throws data_error, which calls the text `subject`.
value part_of(std::string_view text, const path_step& step, const char* subject);

// The first member of the text whose path is similar to `wanted`. Throws data_error.
std::optional<member_path> find_similar_member(std::string_view text, const member_path& wanted);

} // namespace pessoa::sql
