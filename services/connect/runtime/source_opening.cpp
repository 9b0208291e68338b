// Takes a source's task over, and proves that its positions fit its topics.
#include "client/worker/state_proof.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/doubts.hpp"
#include "services/connect/runtime/measuring_source.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/source_session.hpp"

namespace pessoa::connect {

routine<void> source_runner::open(session& at) {
  const auto& name = context_.state_topic.info.name;
  PESSOA_AWAIT_TRY(const auto state_topic, find_topic(context_.cluster, name));
  if (state_topic.id != context_.state_topic.id)
    co_return blocked("topic " + name + " was deleted, with the connector's positions",
                      "restart the worker to begin anew");
  PESSOA_AWAIT_CHECK(at.writer.fence());
  PESSOA_AWAIT_TRY(const auto end, check_state(at));
  PESSOA_AWAIT_TRY(const auto committed, read_positions(at, end));
  const auto which = own_task();
  const std::function<result<bool>()> open_source = [from = at.from, of = context_.options.of, which,
                                                     committed]() -> result<bool> {
    *from = of->make_source();
    PESSOA_CHECK((*from)->open(which, committed));
    return (*from)->takes_snapshots();
  };
  PESSOA_AWAIT_TRY(const bool takes_requests, context_.call<bool>(open_source));
  if (takes_requests) at.tables.emplace(committed);
  if (takes_requests && number_ == 0) follow_own_positions(at, at.end->load());
  if (!at.doubts.empty()) follow_own_positions(at, end);
  co_return result<void>{};
}

void source_runner::follow_own_positions(session& at, int64_t from) {
  const auto& topic = context_.state_topic;
  if (!at.own_positions)
    at.own_positions.emplace(context_.cluster, client::topic_partition{topic.info.name, number_}, topic.id,
                             client::reader_position{.offset = from});
}

// Returns the end of the positions. A view mends its topic at each opening, and needs no proof.
routine<int64_t> source_runner::check_state(session& at) {
  const auto& topic = context_.state_topic.info;
  const client::topic_partition own{topic.name, number_};
  if (!context_.of().is_view()) {
    auto asking = context_.cluster.call<std::vector<client::group_position>>(
        [group = context_.of().group(), own](client::engine& core) {
          return stable_offsets(core, group, {own});
        });
    PESSOA_AWAIT_TRY(const auto offsets, std::move(asking));
    if (!offsets.empty()) at.state_proof = offsets.front().metadata;
  }
  PESSOA_AWAIT_TRY(const auto end, find_end(at));
  PESSOA_AWAIT_TRY(const bool is_behind,
                   client::lacks_noted_write(context_.cluster, own, topic.id, at.state_proof));
  at.renews_proof = !context_.of().is_view();
  at.proven_write = *at.state_write;
  if (!is_behind) co_return end;
  const auto why = blocked(joined("topic ", topic.name, ", partition ", number_,
                                  " has lost the newest positions, so the source would send records again"),
                           "");
  at.positions[doubt_key(why.message, true)] = encode_doubt(why);
  PESSOA_AWAIT(auto later_end, find_end(at));
  co_return later_end;
}

// The id comes second, because the doubt is raised only while another one is stored. Requires: no open transaction.
routine<void> source_runner::stop_in_doubt(session& at, error why) {
  PESSOA_ASSERT(!at.commit_due, name());
  const auto stored = encode_doubt(why);
  std::vector<client::record> records;
  records.push_back(position_record(number_, doubt_key(why.message, true), stored));
  records.push_back(written_record(number_, context_.of(), at.written_ids));
  PESSOA_AWAIT_CHECK(context_.writer.write(context_.state_topic.info.name, std::move(records)));
  co_return decode_doubt(context_.of().name, stored);
}

// A deposed leader could tell an old high watermark. The offset of a write cannot be old.
routine<int64_t> source_runner::find_end(session& at) {
  PESSOA_AWAIT_CHECK(begin(at));
  PESSOA_AWAIT_CHECK(commit(at));
  co_return at.end->load();
}

routine<positions> source_runner::read_positions(session& at, int64_t end) {
  stored_state stored;
  const client::record_visitor apply = [&stored](const auto& record) { return stored.apply(record); };
  PESSOA_AWAIT_CHECK(read_up_to(context_.cluster, context_.state_topic, number_, end, apply));
  at.doubts = take_doubts(stored.positions);
  if (const auto doubt = first_doubt(context_.of().name, at.doubts, stopping_doubt_prefix)) co_return *doubt;
  *at.checked_topics = stored.checked_topics(context_.of());
  at.had_positions = !stored.positions.empty();
  at.had_no_ids = at.had_positions && stored.written_ids.empty();
  stored.positions.insert(at.doubts.begin(), at.doubts.end());
  at.written_ids = stored.written_ids;
  if (!context_.of().is_view() && has_restored_ids(stored, context_.state_topic.info))
    for (const auto& written : stored.written_ids)
      PESSOA_AWAIT_CHECK(check_unchanged_topic(at, written.first, written.second));
  PESSOA_AWAIT_CHECK(handle_losses(at, stored));
  co_return std::move(stored.positions);
}

// One with another id is checked before it is written.
routine<void> source_runner::check_unchanged_topic(session& at, std::string name, std::string written_id) {
  PESSOA_AWAIT(const auto found, find_topic(context_.cluster, name));
  if (!found && found.error().code != ec::unknown_topic) co_return found.error();
  if (!found || found->info.id != written_id) co_return result<void>{};
  const source_history history{context_.state_topic.info, written_id, at.had_positions};
  PESSOA_CO_TRY(const auto doubt, check_written_topic(context_.of().name, history, found->info));
  if (doubt) PESSOA_AWAIT_CHECK(stop_in_doubt(at, *doubt));
  at.has_new_ids = true;
  co_return result<void>{};
}

// The positions are behind the lost records. A snapshot sends what the topic lacks; other sources cannot tell that.
routine<void> source_runner::handle_losses(session& at, stored_state& stored) {
  PESSOA_AWAIT_CHECK(at.output.load(stored));
  PESSOA_AWAIT_TRY(const auto losses, at.output.find_losses());
  if (losses.empty()) co_return result<void>{};
  for (const auto& each : losses) {
    PESSOA_AWAIT_TRY(const auto topic, find_topic(context_.cluster, each.at.topic));
    if (topic.info.owner == context_.of().as_owner())
      PESSOA_AWAIT_CHECK(add_to_cuts(at, each.at.topic, true));
    if (context_.of().is_view()) at.output.forget(each.at.topic);
  }
  if (context_.of().is_view()) {
    PESSOA_AWAIT_CHECK(find_end(at));
    co_return result<void>{};
  }
  using request = std::optional<std::string>;
  const std::function<result<request>()> make_request = [of = context_.options.of]() -> result<request> {
    const auto unopened = of->make_source();
    if (!unopened->takes_snapshots()) return request{};
    PESSOA_TRY(auto made, unopened->snapshot_request({}));
    return request{std::move(made)};
  };
  PESSOA_AWAIT_TRY(const auto snapshot, context_.call<request>(make_request));
  const auto& name = context_.of().name;
  if (!snapshot)
    co_return blocked(
        losses.front().describe(),
        joined("to go on without them: ", command_for("connect acknowledge FILE", name),
               "; or, to send all records again, stop the workers and run: ", reset_command(name)));
  for (const auto& each : losses) {
    context_.options.log("warning: " + each.describe() + "; a snapshot sends what it lacks");
    const auto key = joined(loss_prefix, each.at.topic);
    at.positions[key] = stored.positions[key] = *snapshot;
    at.output.forget(each.at.topic);
  }
  PESSOA_AWAIT_CHECK(find_end(at));
  co_return result<void>{};
}

// A failure leaves the gauges as they are.
routine<void> source_runner::measure() {
  if (context_.of().is_view()) co_return result<void>{};
  const std::function<result<bool>()> ask = [of = context_.options.of] {
    return result<bool>{dynamic_cast<measuring_source*>(of->make_source().get()) != nullptr};
  };
  PESSOA_AWAIT(const auto can_measure, context_.call<bool>(ask));
  if (!can_measure || !*can_measure) co_return result<void>{};
  stored_state stored;
  const client::record_visitor apply = [&stored](const auto& record) { return stored.apply(record); };
  PESSOA_AWAIT(const auto read,
               read_up_to(context_.cluster, context_.state_topic, number_, std::nullopt, apply));
  if (!read) co_return result<void>{};
  const std::function<result<source_gauges>()> look = [of = context_.options.of, which = own_task(),
                                                       committed = std::move(stored.positions)] {
    return dynamic_cast<measuring_source&>(*of->make_source()).measure(which, committed);
  };
  PESSOA_AWAIT(const auto gauges, context_.call<source_gauges>(look));
  if (gauges)
    for (const auto& [name, value] : *gauges)
      attempts_.status.gauges[name] = value;
  co_return result<void>{};
}

} // namespace pessoa::connect
