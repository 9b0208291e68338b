#include "services/sql/evaluator/json_paths.hpp"

#include "schema/base/json_string.hpp"
#include "services/sql/evaluator/quick_json.hpp"
#include "services/sql/evaluator/similar_names.hpp"

#include <rapidjson/error/en.h>
#include <rapidjson/reader.h>

#include <algorithm>

namespace pessoa::sql {

namespace {

// The reader recurses.
constexpr size_t json_depth_max = 200;

std::string without_white_space(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  bool in_string = false;
  for (size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (in_string || (c != ' ' && c != '\n' && c != '\r' && c != '\t')) out += c;
    if (in_string && c == '\\') out += json[++i];
    if (c == '"') in_string = !in_string;
  }
  return out;
}

// Turns the reader's events into values. A Visitor has a `place` for each value, which is false where none is wanted, and:
//   place member(place, name), place element(place, index), bool wants(place), void take(place, value).
template <class Visitor>
class json_walk : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, json_walk<Visitor>> {
public:
  using place = typename Visitor::place;

  // Strings are decoded inside `buffer`.
  json_walk(std::string_view text, std::string& buffer, Visitor& visitor, place root)
      : text_(text), stream_(buffer.assign(text).data()), visitor_(visitor), next_(root) {}

  void run(const char* subject) {
    rapidjson::Reader reader;
    const auto parsed =
        reader.Parse<rapidjson::kParseInsituFlag | rapidjson::kParseNumbersAsStringsFlag>(stream_, *this);
    if (parsed.Code() == rapidjson::kParseErrorTermination)
      throw data_error{std::string{subject} + " is nested more than " + std::to_string(json_depth_max)
                       + " deep"};
    if (parsed.IsError() || stream_.Tell() != text_.size())
      throw data_error{std::string{subject} + " is not JSON at byte "
                       + std::to_string(parsed.IsError() ? parsed.Offset() : stream_.Tell()) + ": "
                       + describe(std::string{text_})};
  }

  bool Null() {
    return scalar([] { return value{}; });
  }
  bool Bool(bool truth) {
    return scalar([truth] { return value{truth}; });
  }
  bool RawNumber(const char* text, rapidjson::SizeType size, bool) {
    return scalar([=] { return value{json_number{{text, size}}}; });
  }
  bool String(const char* text, rapidjson::SizeType size, bool) {
    return scalar([=] { return value{std::in_place_type<std::string>, text, size}; });
  }
  bool Key(const char* text, rapidjson::SizeType size, bool) {
    const auto& parent = open_[depth_ - 1];
    next_ = parent.at ? visitor_.member(parent.at, {text, size}) : place{};
    return true;
  }
  bool StartObject() { return open(-1); }
  bool StartArray() { return open(0); }
  bool EndObject(rapidjson::SizeType) { return close(); }
  bool EndArray(rapidjson::SizeType) { return close(); }

private:
  struct container {
    place at;
    size_t begin;
    int32_t next_index; // -1 in an object
  };

  place next_place() {
    if (depth_ == 0 || open_[depth_ - 1].next_index < 0) return next_;
    auto& array = open_[depth_ - 1];
    return array.at ? visitor_.element(array.at, array.next_index++) : place{};
  }

  template <class Make>
  bool scalar(Make make) {
    if (const auto at = next_place(); at && visitor_.wants(at)) visitor_.take(at, make());
    return true;
  }

  bool open(int32_t first_index) {
    if (depth_ == json_depth_max) return false;
    const auto at = next_place();
    open_[depth_++] = {at, stream_.Tell() - 1, first_index};
    return true;
  }

  bool close() {
    const auto& closed = open_[--depth_];
    if (!closed.at || !visitor_.wants(closed.at)) return true;
    visitor_.take(closed.at,
                  make_tree(text_.substr(closed.begin, stream_.Tell() - closed.begin), depth_ == 0));
    return true;
  }

  std::string_view text_;
  rapidjson::InsituStringStream stream_;
  Visitor& visitor_;
  place next_;
  size_t depth_ = 0;
  container open_[json_depth_max];
};

bool is_similar_to(json_paths::node& wanted, std::string_view name) {
  constexpr size_t verdicts_max = 200, cached_name_bytes_max = 100;
  if (const auto known = wanted.verdicts.find(name); known != wanted.verdicts.end()) return known->second;
  const bool verdict = !wanted.step.index && are_similar(wanted.step.name, name);
  if (wanted.verdicts.size() < verdicts_max && name.size() <= cached_name_bytes_max)
    wanted.verdicts.emplace(name, verdict);
  return verdict;
}

bool update_completeness(json_paths::node& of) {
  if (of.is_complete || !of.is_met) return of.is_complete;
  of.is_complete = std::ranges::count_if(of.children, update_completeness) == std::ssize(of.children);
  return of.is_complete;
}

struct slot_filler {
  using place = json_paths::node*;

  static place enter(place child) {
    if (child != nullptr) child->is_met = true;
    return child;
  }
  place member(place parent, std::string_view name) {
    if (!parent->is_complete)
      for (auto& each : parent->children)
        has_similar_name =
            has_similar_name || (!each.is_complete && each.step.name != name && is_similar_to(each, name));
    return enter(parent->find_member(name));
  }
  static place element(place parent, int32_t index) { return enter(parent->find_element(index)); }
  static bool wants(place at) { return at->slot.has_value(); }
  void take(place at, value&& member) const {
    out[*at->slot] = std::move(member);
    found[*at->slot] = true;
  }

  values& out;
  std::vector<bool>& found;
  bool has_similar_name = false;
};

struct similar_member_finder {
  using place = size_t; // the number of matched steps, plus 1

  place enter(place parent, const path_step& step) {
    if (found || parent > wanted.size()
        || (wanted[parent - 1].index != step.index
            && !(step.index && wanted[parent - 1].index == path_step::any_index))
        || (!step.index && !are_similar(wanted[parent - 1].name, step.name)))
      return 0;
    path.resize(parent - 1);
    path.push_back(step);
    if (parent == wanted.size()) found = path;
    return parent + 1;
  }
  place member(place parent, std::string_view name) { return enter(parent, {std::string{name}}); }
  place element(place parent, int32_t index) { return enter(parent, {{}, index}); }
  static bool wants(place) { return false; }
  static void take(place, value&&) {}

  const member_path& wanted;
  member_path path = {};
  std::optional<member_path> found = {};
};

struct member_lister {
  enum place { elsewhere, object, in_object };

  place member(place parent, std::string_view name) {
    if (parent != object) return elsewhere;
    out.emplace_back(name, value{});
    return in_object;
  }
  place element(place parent, int32_t) { return lists_elements ? member(parent, {}) : elsewhere; }
  static bool wants(place at) { return at == in_object; }
  void take(place, value&& member) { out.back().second = std::move(member); }

  bool lists_elements = false;
  named_values out = {};
};

struct part_finder {
  enum place { elsewhere, whole, part };

  [[nodiscard]] place member(place parent, std::string_view name) const {
    return parent == whole && !wanted.index && name == wanted.name ? part : elsewhere;
  }
  place element(place parent, int32_t index) {
    if (parent != whole) return elsewhere;
    elements = index + 1;
    return wanted.index == index ? part : elsewhere;
  }
  static bool wants(place at) { return at == part; }
  void take(place, value&& member) { found = std::move(member); }

  const path_step& wanted;
  value found = {};
  int32_t elements = 0;
};

} // namespace

json_tree make_tree(std::string_view json, bool is_whole) {
  const bool stays = is_whole && !json.contains('\n') && !json.contains('\r');
  return {stays ? std::string{json} : without_white_space(json)};
}

json_paths::json_paths() = default;
json_paths::json_paths(json_paths&&) noexcept = default;
json_paths::~json_paths() = default;

void json_paths::add(const member_path& path, std::optional<size_t> slot) {
  auto* at = &root_;
  for (const auto& step : path) {
    const auto known = std::ranges::find(at->children, step, &node::step);
    at = known != at->children.end() ? &*known : &at->children.emplace_back(node{step});
  }
  if (slot) at->slot = slot;
}

bool json_paths::has_met(const std::string& name) const {
  return std::ranges::find(root_.children, path_step{name}, &node::step)->is_met;
}

void json_paths::place(std::span<found_member> members, values& out, std::vector<bool>& found) {
  has_similar_name_ = false;
  for (auto& [slot, member] : members) {
    out[slot] = std::move(member);
    found[slot] = true;
  }
}

void json_paths::extract(std::string_view text, const char* subject, values& out, std::vector<bool>& found) {
  if (root_.is_complete) {
    if (!quick_) quick_ = std::make_unique<quick_json>();
    members_.clear();
    if (quick_->read(root_, text, members_)) return place(members_, out, found);
  }
  slot_filler filler{out, found};
  json_walk{text, buffer_, filler, slot_filler::enter(&root_)}.run(subject);
  update_completeness(root_);
  has_similar_name_ = filler.has_similar_name;
  const char first = text[text.find_first_not_of(" \t\r\n")];
  if (first == '{') return;
  if (first != '[' || root_.slot
      || !std::ranges::all_of(root_.children, [](auto& each) { return each.step.index.has_value(); }))
    throw data_error{std::string{subject} + " is not a JSON object: " + describe(std::string{text})};
}

named_values members_of(const std::string& object) {
  std::string buffer;
  member_lister lister;
  json_walk{object, buffer, lister, member_lister::object}.run("a value");
  return std::move(lister.out);
}

named_values in_jsonb_order(named_values members) {
  const auto place = [](const auto& each) {
    return std::pair{each.first.size(), std::string_view{each.first}};
  };
  std::ranges::reverse(members);
  std::ranges::stable_sort(members, {}, place);
  members.erase(std::ranges::unique(members, {}, place).begin(), members.end());
  return members;
}

values elements_of(const std::string& array) {
  std::string buffer;
  member_lister lister{.lists_elements = true};
  json_walk{array, buffer, lister, member_lister::object}.run("a value");
  values out;
  for (auto& [name, element] : lister.out)
    out.push_back(std::move(element));
  return out;
}

std::string array_of(const values& elements) {
  std::string out = "[";
  for (const auto& each : elements)
    append_json(out.size() > 1 ? out += ',' : out, each);
  return out += ']';
}

std::string object_of(const named_values& members) {
  std::string out = "{";
  for (const auto& [name, member] : members) {
    append_json_string(out.size() > 1 ? out += ',' : out, name);
    append_json(out += ':', member);
  }
  return out += '}';
}

bool begins_json_tree(std::string_view text) {
  const auto first = text.find_first_not_of(" \t\r\n");
  return first != text.npos && (text[first] == '{' || text[first] == '[');
}

value part_of(std::string_view text, const path_step& step, const char* subject) {
  std::string buffer;
  part_finder finder{step};
  json_walk{text, buffer, finder, part_finder::whole}.run(subject);
  if (step.index.value_or(0) < 0 && finder.elements + *step.index >= 0)
    return part_of(text, {{}, finder.elements + *step.index}, subject);
  return std::move(finder.found);
}

std::optional<member_path> find_similar_member(std::string_view text, const member_path& wanted) {
  std::string buffer;
  similar_member_finder finder{wanted};
  json_walk{text, buffer, finder, size_t{1}}.run("a value");
  return std::move(finder.found);
}

} // namespace pessoa::sql
