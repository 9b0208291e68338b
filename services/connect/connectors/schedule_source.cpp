// Writes a record at each time of a line of cron.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/runtime/definition.hpp"
#include "services/connect/runtime/topic_naming.hpp"
#include "services/jobs/cron.hpp"
#include "services/types/time_text.hpp"

#include <deque>

namespace pessoa::connect {

namespace {

// All times up to the first are settled, under the line and the zone in the second.
constexpr const char *time_key = "time", *rule_key = "rule";
// Between the clocks of two workers.
constexpr int64_t clock_difference_max = types::micros_per_hour;

int64_t micros_now() {
  using namespace std::chrono;
  return duration_cast<microseconds>(system_clock::now().time_since_epoch()).count();
}

class schedule_source final : public source, public topic_naming {
public:
  explicit schedule_source(settings& given)
      : name_(given.name()), topic_(given.text("topic")),
        writes_all_(given.choice("missed", {"last", "all"}) == "all") {
    if (const auto valid = check_topic_name(topic_); !valid)
      given.refuse("topic", "is wrong: " + valid.error().message);
    if (given.has("payload")) payload_ = given.text("payload", "");
    if (const auto line = jobs::cron_line::parse(given.text("cron")))
      line_ = *line;
    else
      given.refuse("cron", "is wrong: " + line.error().message);
    if (const auto zone = types::time_zone::find(given.text("time_zone", "UTC")))
      zone_ = *zone;
    else
      given.refuse("time_zone", "is wrong: " + zone.error().message);
    rule_ = joined(line_.canonical_text(), ' ', zone_.name());
  }

  [[nodiscard]] std::string guarantee() const override {
    return writes_all_ ? "exactly once for each time"
                       : "exactly once for each time; of those in an outage, only the last";
  }
  [[nodiscard]] std::vector<std::string> named_topics() const override { return {topic_}; }

  check_report check_all(const check_context& /*context*/) override {
    settled_ = micros_now();
    return {.notes = {"its next time is " + types::format_rfc3339(next_time())}, .topics = {topic_}};
  }

  // A new schedule, or a changed one, has missed nothing.
  result<void> open(const source_task& /*task*/, const positions& committed) override {
    const auto now = settled_ = micros_now();
    if (!committed.contains(time_key)) return {};
    const int64_t stored = std::stoll(committed.at(time_key));
    if (stored > now + clock_difference_max)
      return blocked("the schedule is written up to " + types::format_rfc3339(stored)
                         + ", far ahead of this machine's clock",
                     "correct the clock; if it was wrong before, stop the workers and run: "
                         + reset_command(name_));
    is_stored_ = committed.at(rule_key) == rule_;
    settled_ = is_stored_ ? stored : std::max(stored, now);
    return {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    source_batch batch{.origin = "the time", .topics = {{topic_}}};
    const auto now = micros_now();
    // A failover takes seconds, and is no outage.
    const auto missed_before = now - types::micros_per_minute;
    while (batch.bytes < bytes && next_time() <= now) {
      settled_ = next_time();
      ahead_.pop_front();
      if (writes_all_ || settled_ >= missed_before || next_time() > now)
        batch.add({topic_, make_record(settled_)});
    }
    batch.caught_up = next_time() > now;
    if (!std::exchange(is_stored_, true) || !batch.records.empty())
      batch.positions = {{time_key, std::to_string(settled_)}, {rule_key, rule_}};
    return batch;
  }

private:
  int64_t next_time() {
    if (ahead_.empty()) ahead_.assign_range(line_.times_after(settled_, zone_));
    return ahead_.front();
  }

  [[nodiscard]] client::record make_record(int64_t time) const {
    const auto text = types::format_rfc3339(time);
    return {.key = name_,
            .value = payload_.value_or(joined(R"({"schedule":")", name_, R"(","time":")", text, R"("})")),
            .headers = {{"schedule-time", text}}};
  }

  std::string name_, topic_, rule_;
  bool writes_all_;
  std::optional<std::string> payload_;
  jobs::cron_line line_;
  types::time_zone zone_;
  int64_t settled_ = 0;
  bool is_stored_ = false;    // the rule is, or has been in a batch
  std::deque<int64_t> ahead_; // the next times
};

} // namespace

std::unique_ptr<source> make_schedule_source(settings& given) {
  return std::make_unique<schedule_source>(given);
}

} // namespace pessoa::connect
