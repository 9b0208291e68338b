#include "services/sql/execution/key_watch.hpp"

#include "services/sql/values/comparison.hpp"

namespace pessoa::sql {

std::optional<std::string> key_watch::check(const value& key) {
  has_number_ = has_number_ || std::holds_alternative<json_number>(key)
                || (std::holds_alternative<respelt_text>(key) && normal_number(*text_in(key)));
  if (const auto* text = std::get_if<std::string>(&key); text != nullptr && padded_text_.empty()
                                                         && text->ends_with('0') && text->contains('.')
                                                         && types::split_number(*text))
    padded_text_ = describe(key);
  if (!has_number_ || padded_text_.empty()) return std::nullopt;
  return "a column has both numbers and text such as " + padded_text_
         + ", which GROUP BY and DISTINCT count apart from the equal number; cast it with ::numeric to count "
           "them together";
}

} // namespace pessoa::sql
