"""The simulator as a command: fresh seeds, planted bugs, the same trace in every process."""
import concurrent.futures
import json
import os
import re
import signal
import subprocess
import sys
import time
import unittest

from tier import is_short_tier, long_test

SIM = os.environ["PESSOA_SIM"]
PRODUCT = os.environ["PESSOA_BIN"]
FRESH = int(os.environ.get("PESSOA_FRESH_SEEDS", "100"))
PATIENCE = int(os.environ.get("PESSOA_PATIENCE", "280"))  # seconds for a few seeds
BATCH_PATIENCE = 3 * PATIENCE  # for a hundred, of which each may take three CPU seconds
GROUP, GROUPS = map(int, os.environ.get("PESSOA_PLANT_GROUP", "1/1").split("/"))  # "2/6": the second sixth of CLUSTER_PLANTS
searches_plants = unittest.skipIf(os.environ.get("PESSOA_SANITIZE"), "it tests the checkers, which needs no sanitizer")

# Planted bugs that one of the first seeds finds, some in a scenario of theirs; --find-plants tells what finds the others.
PLANTS = {"answer_before_sync": None, "skip_directory_sync": None, "no_epoch_bump": "default", "no_dedup": None,
          "retry_as_new": None, "tick_still_awaited": None, "wall_clock_for_timeout": None,
          "batch_from_its_start": "restarts", "clean_though_failed": "failing_disk", "failure_means_no": "failing_disk",
          "open_while_stopping": "stop_during_create"}
# Likewise of a cluster, in seconds; their texts name the scenario.
CLUSTER_PLANTS = ["commits_during_cut", "pause_before_markers", "open_transactions_saved", "compaction_during_hold", "deletion_during_hold",
                  "hold_never_expires", "marker_during_restore", "restored_batch_not_compared",
                  "admit_who_lags", "fenced_stays_in_sync", "move_before_it_has_caught_up", "remember_the_eligible", "trust_a_start",
                  "fence_in_part", "changed_partition_not_due", "replace_another_publisher", "snapshot_without_descriptions",
                  "owned_topic_takes_plain_batches", "any_transaction_is_the_owners", "claim_checks_once",
                  "unread_tombstones_go", "compaction_passes_jobs", "open_jobs_hold_nothing",
                  "purge_spares_the_newest_file", "journal_outlasts_the_bound", "idle_table_sleeps_on", "round_waits_the_whole_bound",
                  "deleted_records_stay", "request_ignores_the_journal", "request_ignores_the_open_segment",
                  "committed_only_serves_aborted", "committed_only_serves_open",
                  "ignore_the_start_count", "elect_the_first_witness", "truncate_without_setting_aside", "first_election_by_majority",
                  "follow_any_history", "late_down_hits_next_process", "store_a_moved_commit", "found_by_majority",
                  "found_without_listening", "serve_before_formed", "trust_stored_addresses", "end_answered_early",
                  "stale_marker_written", "unstable_offsets", "aborted_keys_replace", "transactions_not_synced",
                  "second_commit_not_synced", "idle_partition_stays_idle", "state_before_commit", "offsets_before_fencing",
                  "event_time_forgotten", "marks_ignored", "bundles_split", "idle_by_timer", "gap_after_a_refusal",
                  "gap_after_overtaking", "forget_the_absent_replica", "doubt_no_tail", "doubt_every_tail",
                  "fence_beside_the_unheard",
                  "acks_one_waits_for_the_leader", "recent_producers_forgotten",
                  "wait_for_abandoned_batch", "skip_a_refused_first_batch", "epoch_file_needs_space", "reused_sequences_repeat",
                  "recreated_topic_at_epoch_zero", "acceptance_before_its_store", "delivery_before_its_store",
                  "acquired_range_spans_gaps", "store_of_an_ended_claim", "delayed_record_frees_its_key", "letters_repeated_as_new",
                  "progress_beyond_the_log", "retry_mark_stands_still", "retry_before_its_store", "retried_record_passes_a_hold",
                  "selected_retry_moves_the_mark", "selected_retry_is_repeated",
                  "unanswered_job_is_confirmed", "acknowledgement_not_repeated", "follower_ignores_open_transactions",
                  "follower_says_out_of_range", "follower_serves_uncommitted", "answers_to_old_fetches", "sent_counts_as_synced",
                  "restore_after_promotion", "objects_overwritten", "upload_answer_replaces_listing", "uncommitted_records_uploaded",
                  "objects_deleted_before_publishing", "dead_objects_swept_once", "deposed_leader_abandons", "higher_epoch_fits",
                  "start_at_the_head_unpublished", "abandoned_objects_swept", "lost_start_passes_the_fork",
                  "head_compared_by_epoch_alone", "permit_beside_foreign_catalogs", "evicted_producers_not_handed_over",
                  "local_start_becomes_log_start", "blocks_without_aborted_ranges", "eviction_passes_the_head",
                  "search_skips_an_object", "repeated_answer_is_a_divergence", "deleted_folders_checked_once", "catalog_misses_topics",
                  "seek_forgets_the_epoch", "eviction_ignores_length", "follower_trusts_the_listing", "moved_bucket_not_probed",
                  "offsets_saved_before_results", "inherited_objects_deleted",
                  "restore_ignores_length", "restore_checks_the_newest_alone", "believe_a_refuted_witness", "leaders_return_at_once",
                  "local_state_trusted", "last_writes_forgotten", "output_checked_once", "tombstones_not_counted", "mark_taken_anew",
                  "positions_not_proven", "changelog_not_proven", "proof_replaced_unchecked",
                  "retraction_left_out", "change_in_two_records", "bad_row_keeps_contribution", "reread_sends_old_versions",
                  "unchanged_rows_not_sent", "older_generations_stay", "opening_without_a_sweep", "changed_statement_not_reread",
                  "reread_ends_early", "missed_deletions_not_reread", "empty_group_keeps_result", "addition_before_retraction",
                  "view_reads_beyond_the_cut", "view_ignores_gaps", "view_takes_an_old_cut", "view_keeps_old_results",
                  "view_misses_deletions", "view_saves_no_deletion_mark", "cut_within_a_transaction", "compaction_passes_the_cut",
                  "load_moves_at_once", "overload_by_the_average", "load_ignores_the_counts", "slight_load_moves",
                  "replicas_stay_under_load", "delta_without_a_new_epoch",
                  "lookup_without_confirmation", "lookup_before_the_index", "lookup_passes_a_transaction",
                  "condition_ignores_recent_keys", "aborted_record_is_found", "queue_end_passes_the_index",
                  "due_cursor_not_stored", "job_opened_by_the_second",
                  "expiry_by_the_clock_alone", "keys_outlive_the_retention", "expiry_takes_younger_records", "raise_revives_keys",
                  "sole_stale_replica_leads", "forgotten_producer_ids_reused", "voter_without_journal_votes", "lost_journal_not_stale"]


def sim(*arguments, patience=PATIENCE):
    with subprocess.Popen([SIM, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, start_new_session=True) as process:
        try:
            stdout, stderr = process.communicate(timeout=patience)
        except BaseException:
            os.killpg(process.pid, signal.SIGKILL)  # its children run the seeds, and would slow all later tests
            raise
    return subprocess.CompletedProcess(process.args, process.returncode, stdout, stderr)


def first_fresh_seed():
    """Other seeds with every commit, the same ones for the same commit: a red run can be had again."""
    here = os.path.dirname(os.path.abspath(__file__))
    head = subprocess.run(["git", "-C", here, "rev-parse", "HEAD"], capture_output=True, text=True)
    return (int(head.stdout[:12], 16) if head.returncode == 0 else int(time.time())) % 1_000_000_000


def lines(run):
    return [json.loads(line) for line in run.stdout.splitlines()]


class Seeds(unittest.TestCase):
    def test_fresh_seeds_hold(self):
        first = first_fresh_seed()
        print(f"fresh seeds {first}..{first + FRESH - 1}", file=sys.stderr)
        run = sim("--seeds", f"{first}..{first + FRESH - 1}", "--jobs", str(os.cpu_count()), "--probes", patience=BATCH_PATIENCE)
        self.assertEqual(run.returncode, 0, run.stderr[:6000])
        told = lines(run)
        self.assertEqual(len(told), FRESH)
        self.assertEqual({line["rerun"] for line in told if line["seed"] % 50 == 0} or {True}, {True})
        self.assertEqual({line["rerun"] for line in told if line["seed"] % 50 != 0}, {None})
        self.assertGreater(sum(sum(line["faults"].values()) for line in told), FRESH, "hardly anything went wrong")
        if FRESH >= 20:  # fewer say nothing as a whole
            probes = {p["name"] for p in json.loads(sim("--list", "probes").stdout)}
            report = run.stderr[run.stderr.index("probes, and the percentage"):].splitlines()[1:]
            self.assertEqual({line.split()[0] for line in report}, probes)
            reached = {name for line in told for name in line["probes"]}
            self.assertEqual({line.split()[0] for line in report if line.endswith("never")}, probes - reached)

    def test_a_seed_is_the_same_alone_and_after_others(self):
        # Seed 2 was not, while the producer woke its partitions in the order of their addresses.
        batch = {line["seed"]: line["trace"] for line in lines(sim("--seeds", "1..2"))}
        for seed, trace in batch.items():
            self.assertEqual(lines(sim("--seed", str(seed)))[0]["trace"], trace, f"seed {seed}")
        self.assertEqual(len(set(batch.values())), 2)

    def test_a_query_over_tables_rereads_after_missed_deletions(self):
        for seed in range(1, 11):
            run = sim("--scenario", "table_workers", "--seed", str(seed))
            self.assertEqual(run.returncode, 0, run.stderr[-3000:])
            if "table_deletion_missed" in lines(run)[0]["probes"]:
                return
        self.fail("no task has missed a deletion")


class KeptSeeds(unittest.TestCase):
    @long_test
    def test_kept_seeds_hold(self):
        with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "kept_seeds.txt")) as file:
            kept = [line.split()[:2] for line in file if line.strip() and not line.startswith("#")]
        self.assertTrue(kept)
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            runs = list(pool.map(lambda one: sim("--scenario", one[0], "--seed", one[1]), kept))
        for (scenario, seed), run in zip(kept, runs):
            with self.subTest(scenario=scenario, seed=seed):
                self.assertEqual(run.returncode, 0, run.stderr[-3000:])


class Plants(unittest.TestCase):
    @long_test
    @searches_plants
    def test_planted_bugs_are_found_and_replayed(self):
        def where(plant):
            return ["--plant", plant] + (["--scenario", PLANTS[plant]] if PLANTS[plant] else [])

        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            runs = list(pool.map(lambda plant: sim("--seeds", "1..40", "--stop-at-first", *where(plant)), PLANTS))
        for plant, run in zip(PLANTS, runs):
            with self.subTest(plant=plant):
                self.assertEqual(run.returncode, 1, f"{plant} was not found")
                found = lines(run)[-1]
                seed = str(found["seed"])
                self.assertEqual(found["verdict"], "failed")
                self.assertIn(found["reason"], {c["name"] for c in json.loads(sim("--list", "checkers").stdout)})
                self.assertRegex(run.stderr, f"again: pessoa simulate --seed {seed} .*--plant {plant}")
                again = lines(sim("--seed", seed, *where(plant)))[0]
                self.assertEqual((again["reason"], again["trace"]), (found["reason"], found["trace"]))
                whole = sim("--seed", seed, *where(plant)[2:])
                self.assertEqual(lines(whole)[0]["verdict"], "ok", "it fails without the plant")

    @long_test
    def test_the_search_for_a_planted_bug_is_a_table(self):
        run = sim("--find-plants", "1..3", "--plant", "no_epoch_bump", "--scenario", "default")
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assertIn("| no_epoch_bump | 1 | epoch_is_served_once | ok |", run.stdout)
        # A bug that no seed can show is reported as missing: a single node never truncates its log.
        run = sim("--find-plants", "1..1", "--plant", "scan_behind_truncation", "--scenario", "two_owners")
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertIn("| scan_behind_truncation | not in 1 | | | two_owners |", run.stdout)

    @long_test
    def test_the_product_has_no_sites(self):
        with open(PRODUCT, "rb") as file:
            product = file.read()
        with open(SIM, "rb") as file:
            simulator = file.read()
        bugs = json.loads(sim("--list", "bugs").stdout)
        self.assertGreaterEqual(len(bugs), 20)
        for bug in bugs:
            self.assertIn(bug["name"].encode(), simulator)
            self.assertNotIn(bug["name"].encode(), product, "the product could be told to fail")


class ClusterPlants(unittest.TestCase):
    @long_test
    @searches_plants
    def test_a_rule_of_the_cluster_is_missed_in_its_scenario(self):
        def search(plant):
            try:
                run = sim("--find-plants", "1..100", "--plant", plant, patience=BATCH_PATIENCE)
            except subprocess.TimeoutExpired:
                print(f"{plant}: not found in {BATCH_PATIENCE} s", file=sys.stderr)
                return False
            print(run.stderr, end="", file=sys.stderr)
            return run.returncode == 0 and bool(re.search(rf"\| {plant} \| \d+ \| \w+ \| ok \| \w+ \|", run.stdout))

        plants = CLUSTER_PLANTS[GROUP - 1::GROUPS]
        self.assertTrue(plants)
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            missed = [plant for plant, found in zip(plants, pool.map(search, plants)) if not found]
        self.assertFalse(missed, "these planted bugs were not found")


class Words(unittest.TestCase):
    def test_wrong_commands_are_told(self):
        for arguments, word in [(("--seeds", "9..1"), "no range"), (("--seeds", "x"), "no range"), (("--seed", "1..2"), "no seed"),
                                (("--plant", "nothing"), "--list bugs"), (("--scenario", "nowhere"), "built in are"),
                                (("--find-plants", "9..1"), "no range"), (("--list", "stars"), "--list knows")]:
            with self.subTest(arguments=arguments):
                run = sim(*arguments)
                self.assertEqual(run.returncode, 2, run.stderr)
                self.assertIn(word, run.stderr)
                self.assertEqual(run.stdout, "")
        self.assertEqual(sim("--nonsense").returncode, 2)
        self.assertEqual(sim("--help").returncode, 0)

    def test_the_command_hands_its_words_on(self):
        for arguments in (["--seed", "3"], ["--list", "faults"], ["--plant", "nothing"], ["--help"]):
            with self.subTest(arguments=arguments):
                own = sim(*arguments)
                run = subprocess.run([PRODUCT, "simulate", *arguments], stdin=subprocess.DEVNULL,
                                     capture_output=True, timeout=PATIENCE, text=True)
                self.assertEqual((run.returncode, run.stdout, run.stderr), (own.returncode, own.stdout, own.stderr))

    def test_lists_are_whole(self):
        for name in ("scenarios", "checkers", "faults", "probes", *([] if is_short_tier else ["bugs"])):
            listed = json.loads(sim("--list", name).stdout)
            self.assertTrue(listed)
            for entry in listed:
                self.assertTrue(entry["name"] and entry["about"], (name, entry))


if __name__ == "__main__":
    unittest.main(verbosity=2)
