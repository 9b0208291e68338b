#include "services/sql/evaluator/quick_json.hpp"

#include <simdjson.h>

#include <cstring>

namespace pessoa::sql {

namespace json = simdjson::ondemand;

// It visits every value, because simdjson checks none that it skips. A null node: nothing is wanted there.
// The functions that take a json::value are inlined, so that it stays in registers.
struct quick_json::walk {
  using node = json_paths::node;
  // The parser keeps seven times the longest text.
  static constexpr size_t text_bytes_max = 256 << 10, depth_max = 100, number_bytes_max = 100;

  bool run(const node& root, std::string_view text) {
    if (text.size() > text_bytes_max || !text.starts_with('{') || !text.ends_with('}')) return false;
    padded.resize(std::max(padded.size(), text.size() + simdjson::SIMDJSON_PADDING));
    padded[text.copy(padded.data(), text.size())] = '\0';
    has_escapes = text.contains('\\');
    json::object object;
    if (parser.iterate(padded.data(), text.size(), padded.size()).get(document) != simdjson::SUCCESS
        || document.get_object().get(object) != simdjson::SUCCESS || !visit_members(object, &root, 0)
        || document.current_location().error() != simdjson::OUT_OF_BOUNDS)
      return false;
    if (root.slot) out->emplace_back(*root.slot, make_tree(text, true));
    return true;
  }

  [[gnu::noinline]] bool visit_members(json::object object, const node* at, size_t depth) {
    for (auto each : object) {
      if (each.error() != simdjson::SUCCESS) return false;
      auto& member = each.value_unsafe();
      std::string_view name;
      if (has_escapes && member.unescaped_key().get(name) != simdjson::SUCCESS) return false;
      if (!has_escapes && at != nullptr) name = up_to_quote(member.key().raw());
      if (!visit(member.value(), at != nullptr ? at->find_member(name) : nullptr, depth + 1)) return false;
    }
    return true;
  }

  [[gnu::noinline]] bool visit_elements(json::array array, const node* at, size_t depth) {
    int32_t index = 0;
    for (auto each : array)
      if (each.error() != simdjson::SUCCESS
          || !visit(each.value_unsafe(), at != nullptr ? at->find_element(index++) : nullptr, depth + 1))
        return false;
    return true;
  }

  [[gnu::always_inline]] bool visit(json::value& part, const node* at, size_t depth) {
    const auto token = part.raw_json_token();
    const bool is_wanted = at != nullptr && at->slot;
    const auto take = [&]<class Type>(std::in_place_type_t<Type> type, auto... content) {
      if (is_wanted)
        out->emplace_back(std::piecewise_construct, std::tuple{*at->slot}, std::tuple{type, content...});
      return true;
    };
    std::string_view text;
    switch (*token.data()) {
    case '{':
    case '[':
      return visit_tree(part, token.data(), at, depth);
    case '"':
      if (has_escapes)
        return part.get_string().get(text) == simdjson::SUCCESS
               && take(std::in_place_type<std::string>, text);
      return part.get_raw_json_string().error() == simdjson::SUCCESS
             && (!is_wanted || take(std::in_place_type<std::string>, up_to_quote(token.data() + 1)));
    case 't':
    case 'f':
      return part.get_bool().error() == simdjson::SUCCESS
             && take(std::in_place_type<bool>, token.starts_with('t'));
    case 'n': {
      bool is_null = false;
      return part.is_null().get(is_null) == simdjson::SUCCESS && is_null
             && take(std::in_place_type<std::monostate>);
    }
    default:
      // RapidJSON refuses long numbers, and 0e400.
      if (double number = 0; part.get_double().get(number) != simdjson::SUCCESS
                             || token.size() > number_bytes_max
                             || (number == 0 && token.find_first_of("eE") != token.npos))
        return false;
      if (is_wanted) out->emplace_back(*at->slot, json_number{std::string{without_last_spaces(token)}});
      return true;
    }
  }

  [[gnu::always_inline]] bool visit_tree(json::value& part, const char* begin, const node* at, size_t depth) {
    json::object object;
    json::array array;
    const char* next = nullptr;
    const bool is_valid =
        depth < depth_max
        && (*begin == '{'
                ? part.get_object().get(object) == simdjson::SUCCESS && visit_members(object, at, depth)
                : part.get_array().get(array) == simdjson::SUCCESS && visit_elements(array, at, depth))
        && document.current_location().get(next) == simdjson::SUCCESS;
    if (is_valid && at != nullptr && at->slot) out->emplace_back(*at->slot, make_tree({begin, next}, false));
    return is_valid;
  }

  // The parser has found every string closed.
  static std::string_view up_to_quote(const char* begin) { return {begin, std::strchr(begin, '"')}; }
  static std::string_view without_last_spaces(std::string_view token) {
    while (token.back() <= ' ')
      token.remove_suffix(1);
    return token;
  }

  json::parser parser;
  json::document document;
  std::string padded;
  bool has_escapes = false;
  found_members* out = nullptr;
};

quick_json::quick_json() : walk_(std::make_unique<walk>()) {}
quick_json::~quick_json() = default;

bool quick_json::read(const json_paths::node& root, std::string_view text, found_members& out) {
  const auto count = out.size();
  walk_->out = &out;
  if (walk_->run(root, text)) return true;
  out.resize(count);
  return false;
}

} // namespace pessoa::sql
