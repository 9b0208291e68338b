// Batches from a backup, on their way to a partition.
#include "api/front.hpp"

#include "api/bridge.hpp"
#include "api/rights.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

namespace {

using restore_commands = std::vector<std::shared_ptr<actors::produce_command>>;

result<restore_commands> make_restore_commands(byte_view batches) {
  if (batches.empty()) return error{ec::invalid_record, "there is no record batch"};
  restore_commands out;
  while (!batches.empty()) {
    PESSOA_TRY(const auto header, parse_batch_header(batches));
    PESSOA_ASSERT(header.size() <= batches.size(), header.size(), batches.size());
    auto command = std::make_shared<actors::produce_command>();
    command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[header.size()]);
    std::ranges::copy(batches.first(header.size()), command->batch.get());
    batches = batches.subspan(header.size());
    command->facts.header = header;
    command->facts.max_timestamp = header.max_timestamp;
    command->restored = true;
    out.push_back(std::move(command));
  }
  return out;
}

} // namespace

kj::Promise<result<offset>> front::restore_batches(const partition_key& to, byte_view batches,
                                                   std::shared_ptr<void> charge, instant deadline) {
  using outcome = result<offset>;
  using appended = result<protocol::produced>;
  const auto snapshot = routes();
  const auto* topic = snapshot->find(to.topic);
  if (topic == nullptr) return outcome{no_topic_with_id(to.topic)};
  if (!topic->restore.running || topic->restore.awaits_archive())
    return outcome{ec::denied, "topic " + pessoa::quoted(topic->name) + " is not being restored"};
  auto commands = make_restore_commands(batches);
  if (!commands) return outcome{commands.error()};
  const auto end = commands->back()->facts.header.next_offset();
  auto answers = kj::heapArrayBuilder<kj::Promise<appended>>(commands->size());
  for (auto& command : *commands) {
    auto made = bridge<protocol::produced>(loop(), {ec::not_leader, "the partition's leader has ended"});
    command->reply = std::move(made.reply);
    command->charge = charge;
    command->deadline = deadline;
    answers.add(kj::mv(made.promise));
    send_batch(*snapshot, *topic, to.index, std::move(command));
  }
  // The first error is the cause: the batches behind a refused one find a hole.
  return kj::joinPromises(answers.finish()).then([end](kj::Array<appended> all) -> outcome {
    for (const auto& one : all)
      if (!one) return one.error();
    return end;
  });
}

kj::Promise<result<controller_outcome>> front::adopt_archive(const adopt_archive_request& request) {
  if (auto allowed = api::permit(*this, rights::operate_cluster, resource_kind::cluster); !allowed)
    return result<controller_outcome>{allowed.error()};
  return logged(
      joined(request.rehearsal ? "rehearsed a restore of archive " : "restored archive ", request.archive),
      send_to_controller(request));
}

} // namespace pessoa::api
