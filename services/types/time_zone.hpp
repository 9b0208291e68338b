// The zone of times that name none, and the reader of times in every form. The only user of cctz.
#pragma once

#include "schema/base/result.hpp"
#include "schema/remedy_wording.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::types {

// Copies share what they have noticed. Any thread may use them.
class time_zone {
public:
  // UTC, for lack of a choice.
  time_zone();
  // UTC, a name of the tz database such as Europe/Lisbon, or an offset such as +01:00. Error: invalid_argument.
  static result<time_zone> find(const std::string& name);

  // Empty for the default.
  [[nodiscard]] const std::string& name() const;
  // Local time minus UTC at that moment, in microseconds.
  [[nodiscard]] int64_t offset_at(int64_t utc_micros) const;
  // As in PostgreSQL, a time that occurs twice is the later one, and a skipped one has the offset from before the change.
  [[nodiscard]] int64_t to_utc(int64_t local_micros) const;

  // A calendar time, or a number since 1970 (time_text.hpp).
  [[nodiscard]] std::optional<int64_t> parse_time(std::string_view text) const;
  // A calendar time alone.
  [[nodiscard]] std::optional<int64_t> parse_calendar(std::string_view text) const;
  // Its largest offset minus its smallest: calendar days differ from as many times 24 hours by no more.
  [[nodiscard]] int64_t offset_range_micros() const;
  // The notice for the user, once, after the default has been applied to a time without a zone.
  [[nodiscard]] std::optional<std::string>
  take_notice(remedy_wording wording = remedy_wording::command) const;

private:
  struct rules;
  std::shared_ptr<rules> rules_;
};

} // namespace pessoa::types
