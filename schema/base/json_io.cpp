#include "schema/base/json_io.hpp"

namespace pessoa::json_io {

template <class Json>
Json parse(std::string_view text, const typename Json::parser_callback_t& filter) {
  return Json::parse(text, filter);
}

template <class Json>
Json try_parse(std::string_view text, const typename Json::parser_callback_t& filter) {
  return Json::parse(text, filter, /*allow_exceptions=*/false);
}

bool is_valid(std::string_view text) { return nlohmann::json::accept(text); }

template <class Json>
std::string print(const Json& value, print_options options) {
  using handler = typename Json::error_handler_t;
  return value.dump(options.indent, ' ', options.ascii_only,
                    options.replaces_invalid_utf8 ? handler::replace : handler::strict);
}

using nlohmann::json;
using nlohmann::ordered_json;
template json parse<json>(std::string_view, const json::parser_callback_t&);
template json try_parse<json>(std::string_view, const json::parser_callback_t&);
template std::string print(const json&, print_options);
template ordered_json parse<ordered_json>(std::string_view, const ordered_json::parser_callback_t&);
template ordered_json try_parse<ordered_json>(std::string_view, const ordered_json::parser_callback_t&);
template std::string print(const ordered_json&, print_options);

} // namespace pessoa::json_io
