#include "services/query/view_follower.hpp"

#include "schema/base/joined.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"
#include "services/query/topic_reader.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::query {

namespace {

constexpr uint64_t work_per_check = 256;

class view_follower {
public:
  view_follower(const planned_query& query, sql::memory_budget& memory, bool skips_bad_records,
                const view_hooks& hooks)
      : query_(query), plan_(*query.plan), hooks_(hooks), skips_bad_records_(skips_bad_records),
        decoding_(query.decoding, hooks.warn),
        view_(plan_, memory, {{}, [this] { count_work(); }, hooks.warn, make_part_decoder(decoding_)},
              skips_bad_records) {}

  client::result<void> run(const client::cluster& cluster, size_t fetch_bytes) {
    std::ranges::for_each(plan_.warnings, hooks_.warn);
    for (size_t source = 0; source < plan_.sources.size(); ++source) {
      const auto& topic = query_.topics[source];
      auto known = std::ranges::find(inputs_, topic.name, &input::topic);
      if (known == inputs_.end()) {
        PESSOA_TRY(auto reader, topic_reader::open(cluster, topic, fetch_bytes, hooks_.say));
        known = inputs_.insert(known, {topic.name, std::move(reader)});
      }
      known->sources.push_back(source);
    }
    for (bool is_waiting = false;;) {
      const auto stepped = step();
      if (!stepped && !is_temporary(stepped.error())) return stepped;
      if (!std::exchange(is_waiting, !stepped) && !stepped)
        hooks_.warn("waiting: " + client::to_string(stepped.error()));
      PESSOA_CHECK(hooks_.end_step());
    }
  }

private:
  struct input {
    std::string topic;
    topic_reader reader;
    std::vector<size_t> sources = {};
  };

  // The later topics come first, so that fewer rows of outer joins are without a match for a while.
  client::result<void> step() {
    for (auto& each : inputs_)
      PESSOA_CHECK(each.reader.note_ends());
    for (auto& each : inputs_ | std::views::reverse)
      while (!each.reader.is_done()) {
        PESSOA_CHECK(each.reader.read([&](const client::received& record) { add(each, record); }));
        PESSOA_CHECK(hooks_.check());
      }
    PESSOA_CHECK(check_names());
    view_.step(std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1},
               hooks_.publish);
    for (size_t source = 0; source < plan_.sources.size(); ++source)
      std::ranges::for_each(view_.scan(source).reader().take_warnings(true), hooks_.warn);
    if (const auto notice = plan_.zone.take_notice(plan_.wording)) hooks_.say(*notice);
    report_failures();
    return {};
  }

  client::result<void> check_names() {
    const auto has_member = [this](size_t source, size_t slot) {
      return view_.scan(source).reader().has_found(slot);
    };
    for (size_t source = 0; source < plan_.sources.size(); ++source)
      for (const auto& each : view_.scan(source).reader().misspellings())
        if (!is_in_other_branch(plan_, source, each.slot, has_member))
          return fail_misspelling(plan_.sources[source].topic, each).why;
    return {};
  }

  void add(const input& to, const client::received& record) {
    decoding_.await(record, [this] {
      check();
      return true;
    });
    for (const auto source : to.sources)
      view_.scan(source).add(record);
    count_work();
  }

  void report_failures() {
    const auto& failures = view_.failures();
    const auto first = failures.empty() ? std::nullopt : std::optional{failures.begin()->first};
    const auto count = std::exchange(failure_count_, failures.size());
    if (std::exchange(first_failure_, first) == first && (!skips_bad_records_ || failures.size() <= count))
      return;
    if (!first) return hooks_.say("no row is bad any more");
    const auto cause = joined(first->subject, ": ", first->reason);
    hooks_.warn(skips_bad_records_
                    ? joined("bad rows left out: ", failures.size(), ", among them ", cause)
                    : joined("the results wait until this row is corrected or deleted: ", cause,
                             "; or change the statement, or leave such rows out with --on-bad-record skip"));
  }

  void count_work() {
    if (++work_ % work_per_check == 0) check();
  }

  void check() const {
    if (const auto checked = hooks_.check(); !checked) throw sql::query_failure{checked.error()};
  }

  const planned_query& query_;
  const sql::plan& plan_;
  const view_hooks& hooks_;
  bool skips_bad_records_;
  uint64_t work_ = 0;
  std::vector<input> inputs_;
  std::optional<sql::row_failure> first_failure_; // as it was last reported
  size_t failure_count_ = 0;
  schemas::record_decoding decoding_;
  sql::view view_;
};

} // namespace

client::error follow_view(const client::cluster& cluster, const planned_query& query,
                          sql::memory_budget& memory, bool skips_bad_records, const view_hooks& hooks) {
  try {
    return view_follower{query, memory, skips_bad_records, hooks}
        .run(cluster, fetch_bytes_beside(memory))
        .error();
  } catch (const sql::query_failure& failure) {
    return failure.why;
  }
}

} // namespace pessoa::query
