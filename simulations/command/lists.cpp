#include "simulations/command/lists.hpp"

#include "simulations/check/backup_check.hpp"
#include "simulations/check/bucket_checks.hpp"
#include "simulations/check/cut_check.hpp"
#include "simulations/check/durability.hpp"
#include "simulations/check/expectations.hpp"
#include "simulations/check/full_disk_check.hpp"
#include "simulations/check/leader_return_check.hpp"
#include "simulations/check/load_check.hpp"
#include "simulations/check/loss_check.hpp"
#include "simulations/check/progress.hpp"
#include "simulations/check/recreation_check.hpp"
#include "simulations/check/replica_damage.hpp"
#include "simulations/check/reserve_check.hpp"
#include "simulations/check/resources.hpp"
#include "simulations/check/restore_checks.hpp"
#include "simulations/check/site_checks.hpp"
#include "simulations/check/snapshot_check.hpp"
#include "simulations/check/survival.hpp"
#include "simulations/check/table_checks.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/run/faults.hpp"
#include "simulations/run/restore_run.hpp"
#include "simulations/run/scenario.hpp"
#include "simulations/run/worker_loss_run.hpp"
#include "simulations/storage/storage_run.hpp"
#include "simulations/workload/administrator.hpp"
#include "simulations/workload/column_publishers.hpp"
#include "simulations/workload/compacted_topic.hpp"
#include "simulations/workload/connect_application.hpp"
#include "simulations/workload/erasure_client.hpp"
#include "simulations/workload/group_churn.hpp"
#include "simulations/workload/kafka_cluster.hpp"
#include "simulations/workload/key_operations.hpp"
#include "simulations/workload/lease_operations.hpp"
#include "simulations/workload/mirror_client.hpp"
#include "simulations/workload/queue_history.hpp"
#include "simulations/workload/stream_application.hpp"
#include "simulations/workload/table_application.hpp"
#include "simulations/workload/time_searcher.hpp"
#include "simulations/workload/timed_jobs.hpp"
#include "simulations/workload/topic_rivals.hpp"
#include "simulations/workload/transaction_history.hpp"
#include "simulations/workload/view_application.hpp"

namespace pessoa::sim {

const named_list& checkers() {
  static const named_list all = [] {
    named_list out = {
        {durability_check::name, durability_check::about},
        {"acknowledged_is_there", "what was acknowledged or read is there at the end, at its offset"},
        {"committed_is_on_each_disk",
         "what is committed survives a power cut on every replica that an election could choose"},
        {"no_work_is_overlooked", "the controller has nothing to decide about partitions that are not due"},
        {load_check::name, load_check::about},
        {"a_move_begins_an_epoch", "a partition with other replicas has a new epoch"},
        {"a_removal_leaves_enough", "a step that removes a replica leaves min.insync.replicas in sync"},
        {"the_removed_have_no_vote", "a node is removed only when it is no voter"},
        {"moves_end", "after the faults stop, all moves and removals end, and no replica is left behind"},
        {"balancing_ends",
         "then replicas and leaders differ by at most one, as far as racks allow, and no record is written"},
        {"one_cluster", "once a cluster has served, no node founds or serves another"},
        {"formed_before_serving",
         "no node serves before all founders have registered and the voters are complete"},
        {"forming_ends", "after the faults stop, all nodes serve one cluster, also at new addresses"},
        {"compaction_stays_below", "compaction removes nothing because of an uncommitted record"},
        {"copies_are_equal",
         "at the end all replicas hold the same records, and of a compacted topic the same newest values"},
        {"one_controller_a_term", "a term of the metadata log has one leader"},
        {"the_cluster_heals",
         "after the faults stop, every partition has a leader, and all its replicas are in sync"},
        {"calm_ends_all", "after the faults stop, everything that waits is answered in bounded time"},
        {"calm_is_served",
         "after the faults stop, what is sent is stored, and everything can be read to its end"},
        {"clean_means_closed", "a stop is called clean only when every log was closed cleanly"},
        {"clients_recover",
         "after the faults stop, every writer stores records again, and every reader reads them"},
        {full_disk_check::name, full_disk_check::about},
        {reserve_check::name, reserve_check::about},
        {recreation_check::name, recreation_check::about},
        {replica_damage::name, replica_damage::about},
        {compacted_topic::check, compacted_topic::about},
        {table_reader::check, table_reader::about},
        {group_history::one_reader, group_history::one_reader_about},
        {group_history::offsets_stay, group_history::offsets_stay_about},
        {group_history::nothing_skipped, group_history::nothing_skipped_about},
        {transaction_history::atomicity, transaction_history::atomicity_about},
        {transaction_history::isolation, transaction_history::isolation_about},
        {transaction_history::progress, transaction_history::progress_about},
        {queue_history::final_acceptance, queue_history::final_acceptance_about},
        {queue_history::complete, queue_history::complete_about},
        {queue_history::answers, queue_history::answers_about},
        {queue_history::order, queue_history::order_about},
        {queue_history::letters, queue_history::letters_about},
        {queue_history::retries, queue_history::retries_about},
        {queue_history::drains, queue_history::drains_about},
        {backup_check::one_cut, backup_check::one_cut_about},
        {backup_check::readable, backup_check::readable_about},
        {backup_check::exclusive, backup_check::exclusive_about},
        {mirror_client::check, mirror_client::about},
        {kafka_cluster::positions, kafka_cluster::positions_about},
        {site_checks::leaders, site_checks::leaders_about},
        {site_checks::quiet, site_checks::quiet_about},
        {site_checks::pipelines, site_checks::pipelines_about},
        {stream_application::exact, stream_application::exact_about},
        {stream_application::complete, stream_application::complete_about},
        {stream_application::keep_running, stream_application::keep_running_about},
        {table_application::exact, table_application::exact_about},
        {table_application::paired, table_application::paired_about},
        {table_application::steady, table_application::steady_about},
        {table_application::keep_running, table_application::keep_running_about},
        {state_check, state_check_about},
        {output_check, output_check_about},
        {proof_check, proof_check_about},
        {memory_systems::exact, memory_systems::exact_about},
        {connect_application::complete, connect_application::complete_about},
        {view_application::exact, view_application::exact_about},
        {view_application::complete, view_application::complete_about},
        {table_checks::committed, table_checks::committed_about},
        {table_checks::match, table_checks::match_about},
        {group_churn::settles, group_churn::settles_about},
        {"correct_clients_go_on", "no client gets an error that blames its request"},
        {"deleted_is_gone", "nothing is left on the disk of topics that were deleted"},
        {"deletions_have_their_turn",
         "a removal of records waits for the commits in flight, and for no other"},
        {"epoch_is_served_once",
         "an epoch of a partition has one leader, and later leaders have higher ones"},
        {expectations_check, "the run meets the 'expect' table of its scenario"},
        {"high_watermark_stays",
         "a partition's high watermark never goes back: each epoch begins with all that was committed"},
        {"invariants", "the invariants of nodes and clients hold after every step"},
        {"kafka_is_spoken_right",
         "a correct Kafka client gets no unexpected error and no unreadable response"},
        {leader_return_check::name, leader_return_check::about},
        {loss_check::name, loss_check::about},
        {restore_checks::last_disk, restore_checks::last_disk_about},
        {restore_checks::own_history, restore_checks::own_history_about},
        {restore_checks::best_log, restore_checks::best_log_about},
        {restore_checks::loss_named, restore_checks::loss_named_about},
        {restore_checks::new_ids, restore_checks::new_ids_about},
        {survival::memory, "a node's memory stays within its budget plus the allowance for new connections"},
        {"metadata_is_one", "all nodes have the same metadata at the same log index, also after restarts"},
        {"metadata_stay_new", "a client never goes back to older metadata, whichever node it asks"},
        {"no_exception_in_a_client", "no exception escapes in a client"},
        {"readers_notice_truncation", "a reader gets the records that take the offsets of lost ones"},
        {"no_gap", "offsets follow each other without a gap, except where records were removed"},
        {"no_internal_error", "no partition goes offline because of an internal error"},
        {"no_io_after_death", "no code of a dead process reaches the disk"},
        {survival::unexpected_end, "a node's process ends by itself only when its disk gave it a reason"},
        {cut_check::name, cut_check::about},
        {"no_wrong_bytes", "no client is given bytes that fail their checksum"},
        {"nothing_overdue", "a request is answered at its deadline at the latest"},
        {"nothing_invented", "every record that is read was sent, to that topic and partition"},
        {administrator::check, administrator::about},
        {column_publishers::check, column_publishers::about},
        {topic_rivals::check, topic_rivals::about},
        {key_operations::linearizable, key_operations::about_linearizable},
        {key_operations::one_winner, key_operations::about_one_winner},
        {lease_operations::linearizable, lease_operations::about_linearizable},
        {lease_operations::punctual, lease_operations::about_punctual},
        {timed_jobs::check, timed_jobs::about},
        {table_reader::group_check, table_reader::group_about},
        {slow_worker::check, slow_worker::about},
        {erasure_client::bound_check, erasure_client::bound_about},
        {erasure_client::request_check, erasure_client::request_about},
        {"one_owner", "a second process on a data directory is refused, and changes nothing"},
        {"starts_stay", "a log's start offset never falls below one that was reported"},
        {"offsets_hold", "an offset holds one record for ever"},
        {"one_answer", "every record is answered once"},
        {"order_is_kept", "an idempotent producer's acknowledged records are stored in the order sent"},
        {"peace_is_served", "before the faults begin, topics can be created"},
        {"sessions_tell_news", "without faults, a fetch session omits no partition that has new records"},
        {"readers_find_the_start", "a partition can be read from its reported start offset"},
        {"reads_are_committed", "no reader is given a record at or above the high watermark"},
        {"process_lives",
         "no assertion is broken, and every step ends (--find-plants; a batch ends with it)"},
        {"producer_ids_are_new", "a producer id is given once"},
        {"reads_are_durable", "a reader is given only what lies below a high watermark"},
        {"reads_in_order", "a reader is given records in the order of their offsets"},
        {"reserve_is_kept", "no record is taken while less than the reserve is free"},
        {"refusals_make_no_gap",
         "a batch is not told that it is out of order while an earlier one is to be resent"},
        {"refused_is_absent", "a record that was definitely refused is not there"},
        {resources::bounded, resources::bounded_about},
        {resources::rest, resources::rest_about},
        {"same_seed_same_trace", "a second run of a seed is identical"},
        {"sequences_hold",
         "an idempotent producer is told that a batch is missing only when one is, or by a former leader"},
        {"slow_leaders_hand_over",
         "a leader whose disk is stalled asks for a successor, if enough replicas are in sync"},
        {faults::target_check, "every step of a timeline finds the node that it is aimed at"},
        {"stored_once", "a record of an idempotent producer is stored once"},
        {time_searcher::check, time_searcher::about},
        {progress_check::name, progress_check::about},
        {"the_deposed_step_down", "a leader of the metadata log steps down when it cannot reach a majority"},
        {"the_oldest_sets_the_level", "a cluster has no higher feature level than each of its nodes"},
        {snapshot_check::name, snapshot_check::about},
        {"the_silent_are_replaced", "the controller knows within seconds that a node is down"},
        {"votes_are_written",
         "a node leads the metadata log only in a term that a majority has written to disk"},
        {"committed_metadata_is_synced",
         "a metadata record is committed only when most voters have synced it"},
        {"unknown_is_untouched", "a start leaves a partition's directory alone that no record explains"},
        {"terms_are_won", "a node that could not win an election of the metadata log begins no term"},
        {"what_stands_is_found", "no producer is told that there is no topic that was there before it asked"},
    };
    out.insert(out.end(), bucket_checks::all.begin(), bucket_checks::all.end());
    out.insert(out.end(), restore_promises::all.begin(), restore_promises::all.end());
    out.insert(out.end(), storage_checkers().begin(), storage_checkers().end());
    return out;
  }();
  return all;
}

std::optional<named_list> list_of(const std::string& what) {
  if (what == "bugs") return planted_bugs();
  if (what == "probes") return probes();
  if (what == "checkers") return checkers();
  named_list out;
  if (what == "scenarios") {
    for (auto& known : known_scenarios())
      out.emplace_back(known.name, known.title);
    return out;
  }
  if (what == "faults") {
    for (auto& kind : fault_kinds())
      out.emplace_back(kind.name, kind.about);
    return out;
  }
  return std::nullopt;
}

} // namespace pessoa::sim
