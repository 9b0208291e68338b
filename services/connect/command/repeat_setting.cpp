#include "services/connect/command/repeat_setting.hpp"

#include "services/program/repeated_rows.hpp"
#include "services/reports/earlier_rows.hpp"

namespace pessoa::connect {

repeat_filter_maker read_repeat_setting(settings& given) {
  static constexpr const char* name = "repeated_rows";
  const auto policy = program::parse_repeat_policy(given.choice(name, {"keep", "skip", "stop"}));
  if (policy && given.has(name))
    return [policy = *policy](const client::cluster&) -> repeat_filter {
      return [policy](const client::received& record, const record_predicate&) {
        return program::passes_repeat_policy(record, policy, name);
      };
    };
  return [](const client::cluster& cluster) -> repeat_filter {
    return [earlier = std::make_shared<reports::earlier_rows>(cluster)](
               const client::received& record, const record_predicate& is_appended) -> result<bool> {
      if (!is_appended) return true;
      return earlier->passes(record, name,
                             [&](const client::received& each) -> result<reports::earlier_rows::use> {
                               PESSOA_TRY(const bool is_used, is_appended(each));
                               return reports::earlier_rows::use{is_used};
                             });
    };
  };
}

} // namespace pessoa::connect
