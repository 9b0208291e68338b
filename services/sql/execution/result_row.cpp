#include "services/sql/execution/result_row.hpp"

#include "schema/base/text.hpp"
#include "services/sql/evaluator/text_functions.hpp"

namespace pessoa::sql {

void check_utf8(const value& of, const std::string& name) {
  if (const auto* text = text_in(of); text != nullptr && !is_utf8(*text))
    throw data_error{name + ": " + describe(of) + " is not UTF-8"};
}

values make_result(const plan& of, const row& in) {
  values out;
  out.reserve(of.columns.size());
  size_t bytes = 0;
  for (const auto& each : of.columns) {
    check_utf8(out.emplace_back(each.value.evaluate(in)), each.is_star ? each.value.label : each.name);
    check_text_size(bytes += heap_bytes(out.back()));
  }
  return out;
}

named_values name_columns(const plan& of, values result) {
  named_values out;
  for (size_t i = 0; i < of.columns.size(); ++i) {
    if (!of.columns[i].is_star) {
      out.emplace_back(of.columns[i].name, std::move(result[i]));
    } else if (!is_null(result[i])) {
      for (auto& [name, member] : members_of(*text_in(result[i])))
        out.emplace_back(of.name_in_star(of.columns[i], std::move(name)), std::move(member));
    }
  }
  return out;
}

std::string to_json_object(const plan& of, values result) {
  if (auto* whole = std::get_if<json_tree>(result.data());
      whole != nullptr && of.columns.size() == 1 && of.columns[0].is_star)
    return std::move(whole->text);
  return object_of(name_columns(of, std::move(result)));
}

std::string to_record_value(const plan& of, values result) {
  if (!of.sets_value) return to_json_object(of, std::move(result));
  if (is_null(result.front())) throw data_error{"its new _value is NULL; WHERE can leave such records out"};
  return to_text(as_spelt(std::move(result.front())));
}

} // namespace pessoa::sql
