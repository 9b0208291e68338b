#include "connect/command/repeat_setting.hpp"

#include "tools/common/program/repeated_rows.hpp"

namespace pessoa::connect {

namespace {

constexpr const char* repeat_setting = "repeated_rows";

} // namespace

record_transform with_repeat_setting(settings& given, record_transform next) {
  const auto policy = cli::parse_repeat_policy(given.choice(repeat_setting, {"keep", "skip", "stop"}));
  if (!policy || *policy == cli::repeat_policy::keep) return next;
  return [policy = *policy,
          next = std::move(next)](const client::received& record) -> result<std::optional<key_and_value>> {
    PESSOA_TRY(const bool passes, cli::passes_repeat_policy(record, policy, repeat_setting));
    if (!passes) return std::optional<key_and_value>{};
    if (next) return next(record);
    return std::optional{
        key_and_value{std::optional<std::string>{record.key}, std::optional<std::string>{record.value}}};
  };
}

repeat_guard::repeat_guard(settings& given) : stops_(!given.has(repeat_setting)) {}

result<void> repeat_guard::check(const sink_batch& batch) const {
  if (!stops_) return {};
  for (const auto& record : batch.records)
    PESSOA_CHECK(cli::passes_repeat_policy(record, cli::repeat_policy::stop, repeat_setting));
  return {};
}

} // namespace pessoa::connect
