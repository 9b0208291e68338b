// A queue's worker with partition 0 at node 1 and partition 1 at node 2, and scripted answers.
#include "client/core/work_plan.hpp"

#include <catch2/catch.hpp>

namespace pessoa::client::work_plan_test {

using namespace std::chrono_literals;
using lane = work_plan::request::lane;

partition_key key_of(int32_t index) { return {topic_id{{1}}, partition_id{index}}; }

struct worker {
  worker() {
    plan.set_leaders({{key_of(0), 1}, {key_of(1), 2}});
    step();
    answer(1, lane::renew);
    answer(2, lane::renew);
  }

  void step(duration span = {}) {
    now += span;
    for (auto& request :
         plan.take_requests(now, [](int32_t /*node*/, const partition_key& /*led*/) { return true; }))
      REQUIRE(in_flight.emplace(std::pair{request.node, request.in}, request).second);
    REQUIRE_FALSE(plan.check_invariants());
  }
  std::vector<job_ptr> collect(size_t count) {
    auto out = plan.collect(count, now, now + 1s);
    step();
    return out;
  }
  void finish_request(int32_t node, lane in, result<work_plan::answer> outcome) {
    REQUIRE(in_flight.contains({node, in}));
    plan.on_outcome(in_flight.extract({node, in}).mapped(), std::move(outcome), now);
    step();
  }
  void answer(int32_t node, lane in, work_plan::partition_answer part = {}) {
    finish_request(node, in, work_plan::answer{{key_of(node - 1), std::move(part)}});
  }
  void deliver(int32_t node, std::initializer_list<int64_t> offsets) {
    work_plan::partition_answer part;
    for (const auto at : offsets) {
      auto& job = *part.jobs.emplace_back(std::make_shared<delivered_job>());
      job.partition = key_of(node - 1);
      job.deliveries = 1;
      job.record.offset = at;
    }
    answer(node, lane::fetch, std::move(part));
  }
  job_ptr take_one() {
    collect(1);
    deliver(1, {0});
    return collect(1).at(0);
  }
  // The acknowledgements and renewals of a request in flight.
  std::vector<job_end> told(int32_t node, lane in) {
    std::vector<job_end> out;
    if (in_flight.contains({node, in}))
      for (const auto& [key, acknowledgements] : in_flight.at({node, in}).partitions)
        for (const auto& each : acknowledgements)
          out.push_back(each.says);
    return out;
  }

  instant now{1h};
  work_plan plan{3s, 500ms};
  std::map<std::pair<int32_t, lane>, work_plan::request> in_flight;
};

TEST_CASE_METHOD(worker, "work plan: it waits at all nodes, and gives a surplus back") {
  CHECK(collect(2).empty());
  deliver(1, {0, 1});
  deliver(2, {5});
  CHECK(told(2, lane::acknowledge) == std::vector{job_end::give_back});
  CHECK(collect(2).size() == 2);
}

TEST_CASE_METHOD(worker,
                 "work plan: nodes that have records take turns, and a turn carries the acknowledgements") {
  auto job = take_one();
  deliver(2, {0});
  answer(2, lane::acknowledge);
  for (const int32_t node : {1, 2, 1, 2}) {
    plan.finish(job, job_end::accept, {}, now);
    collect(1);
    REQUIRE(in_flight.size() == 1);
    deliver(node, {job->record.offset + 1});
    job = collect(1).at(0);
  }
  CHECK(plan.counts().accepted == 3);
}

TEST_CASE_METHOD(worker, "work plan: jobs that the program does not collect go back") {
  collect(1);
  deliver(1, {0});
  step(1900ms);
  CHECK(told(1, lane::acknowledge).empty());
  step(100ms);
  CHECK(told(1, lane::acknowledge) == std::vector{job_end::give_back});
}

TEST_CASE_METHOD(worker, "work plan: an acceptance counts once a leader has confirmed it") {
  plan.finish(take_one(), job_end::accept, {}, now);
  step(1ms);
  SECTION("the connection ends") { finish_request(1, lane::acknowledge, error{ec::disconnected, ""}); }
  SECTION("the store is not confirmed") {
    answer(1, lane::acknowledge, {.acknowledge_error = error{ec::unknown_result, ""}});
  }
  CHECK(plan.unconfirmed() == 1);
  step(plan.next_deadline(now) - now);
  CHECK(told(1, lane::acknowledge) == std::vector{job_end::accept});
  answer(1, lane::acknowledge);
  CHECK(plan.unconfirmed() == 0);
  CHECK(plan.counts().accepted == 1);
}

TEST_CASE_METHOD(worker,
                 "work plan: a new leader gets the holds at once, and the old one's refusal does not count") {
  const auto job = take_one();
  step(1s);
  REQUIRE(told(1, lane::renew) == std::vector{job_end::renew});
  plan.set_leaders({{key_of(0), 2}, {key_of(1), 2}});
  answer(1, lane::renew, {.refused = {0}});
  CHECK_FALSE(job->is_lost);
  CHECK(told(2, lane::renew) == std::vector{job_end::renew});
  finish_request(2, lane::renew, work_plan::answer{{key_of(0), {.refused = {0}}}});
  CHECK(job->is_lost);
  CHECK(plan.counts().lost == 1);
  CHECK(plan.unfinished() == 1); // it takes its credit until the program has stopped
}

TEST_CASE_METHOD(worker, "work plan: a delivery that a repeated return may have ended is not run") {
  collect(1);
  deliver(1, {0});
  step(2s);
  finish_request(1, lane::acknowledge, error{ec::disconnected, ""});
  step(10ms);
  REQUIRE(told(1, lane::acknowledge) == std::vector{job_end::give_back});
  collect(1);
  deliver(1, {0});
  CHECK(collect(1).empty());
}

TEST_CASE_METHOD(worker, "work plan: a slow acknowledgement delays no renewal") {
  collect(2);
  deliver(1, {0, 1});
  plan.finish(collect(2).at(0), job_end::accept, {}, now);
  for (int second = 0; second < 4; ++second) {
    step(1s);
    CHECK(told(1, lane::renew) == std::vector{job_end::renew});
    answer(1, lane::renew);
  }
}

TEST_CASE_METHOD(worker, "work plan: the jobs of a deleted topic are lost") {
  const auto job = take_one();
  plan.set_leaders({});
  CHECK(job->is_lost);
  plan.finish(job, job_end::accept, {}, now);
  CHECK(plan.unconfirmed() + plan.unfinished() + plan.counts().accepted == 0);
}

} // namespace pessoa::client::work_plan_test
