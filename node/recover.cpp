#include "node/recover.hpp"

#include "actors/controller/metadata_log.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/lost_journal.hpp"
#include "protocol/metadata/node_names.hpp"
#include "schema/limits.hpp"
#include "schema/seams/seams_posix.hpp"

namespace pessoa::node {

namespace {

result<std::set<node_id>> find_lost_nodes(const recover_options& options,
                                          const protocol::metadata_image& image) {
  std::vector<protocol::node_addresses> known;
  for (const auto& [id, node] : image.nodes())
    known.push_back({id, node.registration.peer, node.registration.rpc});
  auto lost = options.lost;
  for (const auto& name : options.lost_names) {
    const auto id = protocol::find_node_by_name(name, known);
    if (!id) return error{ec::invalid_argument, "--lost: " + id.error().message};
    lost.insert(*id);
  }
  return lost;
}

result<recover_report> recover_log(actors::metadata_log& opened, node_id self, const recover_options& options,
                                   timestamp now) {
  PESSOA_TRY(auto image, actors::image_at_end(opened));
  auto& log = *opened.log;
  recover_report out{self, std::max(log.last_epoch(), opened.state.snapshot.last_term), image.last(), {}};
  PESSOA_TRY(const auto lost, find_lost_nodes(options, image));
  PESSOA_TRY(out.plan, protocol::plan_recovery(image, actors::voters_of(image), self, lost));
  // A record that the image rejects would stop the node at every start.
  for (const auto& record : out.plan.records)
    PESSOA_CHECK(image.apply(record, image.last() + 1));
  if (!options.apply) return out;
  leader_epoch term{std::max(out.term, opened.votes->last().term).value() + protocol::recovery_epoch_gap};
  PESSOA_CHECK(opened.votes->write({term, std::nullopt}));
  const auto entry = actors::encode_proposal(out.plan.records, log.log_end(), term, now);
  // Such an entry could not be sent to other nodes. A snapshot is as atomic, and is sent in parts.
  if (entry.size() > proposal_bytes_max) {
    PESSOA_TRY(const auto state, actors::decode_state(actors::encode_state(image, term)));
    PESSOA_CHECK(actors::install(state.snapshot, *opened.snapshots, log));
    return out;
  }
  PESSOA_CHECK(log.write({actors::frame_of(entry)}));
  PESSOA_TRY([[maybe_unused]] auto durable_end, log.sync());
  return out;
}

} // namespace

result<recover_report> recover(const recover_options& options) {
  using namespace persistence;
  auto disk = make_posix_storage_env();
  PESSOA_TRY(auto kind, data_directory::inspect(*disk, options.data));
  if (kind != directory_kind::known)
    return error{ec::invalid_argument,
                 options.data + " holds no node: give --data the directory of a surviving node"};
  PESSOA_TRY(auto directory, data_directory::open(*disk, options.data));
  const bool clean = directory->was_clean_stop();
  PESSOA_CHECK(directory->begin_writing());
  auto time = make_system_clock();
  auto pool = make_thread_pool(1, "pessoa-commit");
  // The journal is only read: the partitions need it at the next start.
  PESSOA_TRY(auto commits, commit_service::open(*disk, directory->journal_path(), *pool, *time, {}));
  const auto journal_loss = commits->unattributed_loss();
  const bool has_lost_journal = journal_loss.has_value();
  recovery_report ignored;
  PESSOA_TRY(auto opened, actors::open_metadata_log(*disk, directory->metadata_path(), *commits, clean,
                                                    ignored, {.accepts_lost_journal = has_lost_journal}));
  auto report = recover_log(opened, directory->identity().node, options, time->wall());
  if (report) report->journal_loss = journal_loss;
  // It is the only voter now, so nobody else could end its recovery.
  if (report && options.apply && has_lost_journal) {
    commits->accept_loss();
    PESSOA_CHECK(accept_lost_journal(*disk, *directory));
    for (const auto flag : {directory_flag::other_voters, directory_flag::recovering})
      PESSOA_CHECK(directory->set(flag, false));
  }
  // Without the mark, a start after a reboot would suspect a power loss.
  if (clean && !opened.log->failed()) {
    PESSOA_CHECK(opened.log->checkpoint());
    PESSOA_CHECK(directory->mark_clean_stop());
  }
  return report;
}

} // namespace pessoa::node
