// Conclusions from the reports of workers, also in orders of events that real processes seldom give.
#include "services/streams/status/count_series.hpp"
#include "services/streams/status/judgement.hpp"

#include <catch2/catch.hpp>

#include <cstdint>
#include <initializer_list>
#include <string>

namespace pessoa::streams::test {

namespace {

struct reports_fixture {
  application_reports reports{"id"};
  client::group_description group;
  int64_t next_offset = 0;

  void store(const client::record& record) {
    reports.apply({"app._reports.changelog", 0, next_offset++, 0, record.key, record.value, {}});
  }
  void report(const std::string& member, const worker_report& of) {
    store(reports.worker_record(member, of));
  }
  void set_members(std::initializer_list<const char*> ids) {
    group.members.clear();
    for (const char* id : ids)
      group.members.emplace_back().id = id;
  }
  void commit(const std::string& topic, const count_series& series) {
    auto& offset = group.offsets.emplace_back();
    offset.at = {topic, 0};
    series.append_to(offset.metadata);
  }
  [[nodiscard]] std::string found() const { return std::string{name_of(judge(reports, group).condition)}; }
  [[nodiscard]] uint64_t late() const {
    return judge(reports, group).counts.value_or(problem_counts{}).late_records;
  }
};

} // namespace

TEST_CASE_METHOD(reports_fixture, "reports: a stop counts only if the other members have stopped too") {
  CHECK(found() == "inactive");
  report("a", {});
  report("b", {});
  report("b", {.state = condition::stopped, .peers = {"a"}});
  set_members({"a", "b"});
  CHECK(found() == "running");
  set_members({});
  CHECK(found() == "lost");
  report("a", {.state = condition::stopped, .peers = {"b"}});
  set_members({"a"});
  CHECK(found() == "stopped");
  report("a", {.state = condition::stopped, .peers = {"b", "of an earlier release"}});
  CHECK(found() == "inactive");
}

TEST_CASE_METHOD(reports_fixture, "reports: an error is past only when a later worker works") {
  const auto failure = make_reported_error({ec::invalid_record, std::string(100'000, '\xff')}, 7);
  CHECK(failure.message.size() < 20'000);
  store(reports.error_record(failure));
  report("a", {condition::failed, 7, failure});
  const auto is_past = [this] { return judge(reports, group).last_error.value_or(reported_error{}).is_past; };
  CHECK((found() == "failed" && !is_past()));
  set_members({"b"});
  report("b", {condition::restarting});
  CHECK((found() == "restarting" && !is_past()));
  report("b", {condition::running});
  CHECK((found() == "running" && is_past()));
  set_members({});
  CHECK((found() == "lost" && is_past()));
}

TEST_CASE_METHOD(reports_fixture, "reports: counts stay the same after each record of their tidying") {
  commit("left", {"3.0.0", {.late_records = 100}});
  commit("right", {"3.0.0", {.late_records = 90}});
  store(application_reports::series_record("1.0.0", {.late_records = 1}));
  store(application_reports::series_record("2.0.0", {.late_records = 10}));
  store(application_reports::series_record("2.0.0", {.late_records = 9}));
  store(application_reports::series_record("3.0.0", {.late_records = 80}));
  CHECK(late() == 111);
  // The first worker dies after one record, and two more start together.
  store(tidy_reports(reports, group).at(0));
  const auto records = tidy_reports(reports, group);
  for (int worker = 0; worker < 2; ++worker)
    for (const auto& record : records) {
      CHECK(late() == 111);
      store(record);
    }
  CHECK(late() == 111);
  CHECK(reports.series.size() == 1);
}

TEST_CASE_METHOD(reports_fixture, "reports: foreign records and metadata are ignored") {
  for (const char* value : {"", "[", "7", "{}", R"({"version":2})", R"({"version":1,"state":3})"})
    for (const char* key : {"statement", "error", "counts", "counts/1", "worker/a", "other"})
      store({.key = key, .value = value});
  CHECK(reports.is_empty);
  store(application_reports{"of the mirror's source"}.worker_record("a", {}));
  CHECK(found() == "inactive");
  CHECK(tidy_reports(reports, group).size() == 1);
  for (const char* metadata :
       {"", "pessoa began=3", "pessoa counts=", "pessoa counts=1,2,3", "x counts=1,-1,0,0,0,0,0"})
    CHECK(!count_series::from_metadata(metadata));
}

TEST_CASE("reports: the counts of release 0.5 have no unmatched records") {
  const count_series earlier{"1.0.0", {1, 2, 3, 4, 5, 6}};
  CHECK(count_series::from_metadata("pessoa counts=1.0.0,1,2,3,4,5,6 backlog=7") == earlier);
  CHECK(!count_series::from_metadata("pessoa counts=1.0.0,1,2,3,4,5"));
  CHECK(count_series::from_metadata("pessoa counts=1.0.0,1,2,3,4,5,6,7").value().counts.unmatched_records
        == 7);
}

} // namespace pessoa::streams::test
