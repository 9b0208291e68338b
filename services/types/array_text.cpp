#include "services/types/array_text.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::types {

namespace {

constexpr int array_dimensions_max = 6; // PostgreSQL's limit
constexpr std::string_view array_spaces = " \t\n\r\v\f";

class array_reader {
public:
  array_reader(std::string_view text, const element_writer& write) : rest_(text), write_(write) {}

  std::optional<std::string> read() {
    if (!take('{') || !read_items(1) || rest_.find_first_not_of(array_spaces) != rest_.npos)
      return std::nullopt;
    return std::move(out_);
  }

private:
  // Skips the spaces before it, also if it is not there.
  bool take(char wanted) {
    rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(array_spaces)));
    if (!rest_.starts_with(wanted)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // Behind the opening brace.
  bool read_items(int dimension) {
    if (dimension > array_dimensions_max) return false;
    out_ += '[';
    for (bool is_first = true; !take('}'); is_first = false) {
      if (!is_first && !take(',')) return false;
      if (!is_first) out_ += ',';
      if (!(take('{') ? read_items(dimension + 1) : read_element())) return false;
    }
    out_ += ']';
    return true;
  }

  bool read_element() {
    const bool is_quoted = take('"');
    const std::string_view ends = is_quoted ? "\"" : ",{}\"";
    bool has_escape = false;
    size_t size = 0; // without the spaces at its end
    element_.clear();
    for (; !rest_.empty() && !ends.contains(rest_.front()); rest_.remove_prefix(1)) {
      const bool is_escape = rest_.front() == '\\' && rest_.size() > 1;
      if (is_escape) rest_.remove_prefix(1);
      has_escape = has_escape || is_escape;
      element_ += rest_.front();
      if (is_quoted || is_escape || !array_spaces.contains(rest_.front())) size = element_.size();
    }
    element_.resize(size);
    if (is_quoted ? !take('"') : size == 0) return false;
    if (!is_quoted && !has_escape && size == 4 && lower_case(element_) == "null")
      out_ += "null";
    else if (write_)
      write_(out_, element_);
    else
      append_json_string(out_, element_);
    return true;
  }

  std::string_view rest_;
  const element_writer& write_;
  std::string out_, element_;
};

} // namespace

std::optional<std::string> array_as_json(std::string_view text, const element_writer& write) {
  return array_reader{text, write}.read();
}

} // namespace pessoa::types
