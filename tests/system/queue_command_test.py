"""`pessoa queue`: its workers with their programs, and the commands that manage queues."""
import base64
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
import unittest

from queue_world import QueueWorld
from record_history import Transaction, await_markers, write_transaction
from tier import long_test
from world import BINARY, PATIENCE, suspend

# Notes its start, and runs until the file "go" exists.
LONG_JOB = 'echo "$PESSOA_JOB_OFFSET $PESSOA_JOB_DELIVERIES" >> started; until [ -e go ]; do sleep 0.05; done'
# Has descendants in its own process group and in another one, and notes all their ids.
FAMILY = "sleep 600 & a=$!; timeout 600 sh -c 'echo $$ >> pids; exec sleep 600' & printf '%s\\n' $$ $a $! >> pids; wait"


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] not in "ZX"
    except (FileNotFoundError, ProcessLookupError):
        return False


def as_base64(data):
    return {"base64": base64.b64encode(data).decode()}


class CommandWorld(QueueWorld):
    def setUp(self):
        super().setUp()
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.root)

    def prepare(self, *values, topic_flags=(), **settings):
        """The topic "jobs" with these values, and the queue "mail", which retries at once. Underscores stand for dots."""
        if not self.nodes:
            self.start()
        self.ok("topic", "create", "jobs", *topic_flags)
        settings = {"share_retry_backoff_ms": 0, "share_delivery_count_limit": 3, **settings}
        self.ok("queue", "create", "mail", "--from", "jobs", *(f"-c{name.replace('_', '.')}={value}" for name, value in settings.items()))
        self.send(*values)

    def send(self, *values):
        """A value that is no text is a JSON record."""
        lines = [json.dumps(value if isinstance(value, dict) else {"value": value}) + "\n" for value in values]
        self.ok("produce", "jobs", "-f", "json", stdin="".join(lines).encode())

    def drain(self, script, *flags):
        return self.ok("queue", "work", "mail", "--until-empty", *flags, "--", "sh", "-c", script)

    def background(self, *arguments, **options):
        log = self.enterContext(tempfile.TemporaryFile(dir=self.root))
        process = self.enterContext(subprocess.Popen([BINARY, *arguments], stdin=subprocess.DEVNULL, stderr=log, env=self.env,
                                                     start_new_session=True, **options))
        self.addCleanup(process.kill)
        process.errors = lambda: os.pread(log.fileno(), 1 << 20, 0).decode()
        return process

    def work(self, script, *flags, **options):
        worker = self.background("queue", "work", "mail", *flags, "--", "sh", "-c", script, **options)
        self.says(worker, "working on queue mail")
        return worker

    def says(self, process, text):
        self.until(lambda: text in process.errors() or process.poll() is not None)
        self.assertIn(text, process.errors())

    def ends(self, process, status=0):
        self.assertEqual(process.wait(PATIENCE), status, process.errors())

    def lines(self, name):
        return pathlib.Path(name).read_text().splitlines() if os.path.exists(name) else []

    def family(self):
        self.until(lambda: len(self.lines("pids")) == 4)
        return self.lines("pids")

    def described(self, *fields):
        queue = self.ok("queue", "describe", "mail", "--output", "json").json()
        return tuple(queue[field] for field in fields) if fields else queue

    def without_workers(self):
        self.eventually(lambda: self.described("workers"), (0,))

    def dead_letters(self):
        """The value, the deliveries and the reason of each."""
        letters = [json.loads(line) for line in self.ok("consume", "mail.dead", "-e", "-f", "json").out.splitlines()]
        headers = [{header["key"]: header["value"] for header in letter["headers"]} for letter in letters]
        return [(letter["value"], int(its["__dlq.errors.delivery.count"]), its["__dlq.errors.message"])
                for letter, its in zip(letters, headers)]


class Programs(CommandWorld):
    def test_work_creates_the_queue_and_passes_arguments_unchanged(self):
        self.start()
        self.fails(4, "--from", "queue", "work", "mail", "--", "cat")
        self.fails(4, "jobs", "queue", "work", "mail", "--from", "jobs", "--", "cat")
        for topic in "jobs", "more":
            self.ok("produce", topic, "--create", stdin=topic.encode())
        arguments = ["[a,b]", "[]", "", "-j", "--help", "--", "$HOME; *", "list"]
        ended = self.ok("queue", "work", "mail", "--from", "jobs,more", "-e", "--", "printf", "%s\\n", *arguments)
        self.assertEqual(ended.out.decode().splitlines(), arguments * 2)
        self.assertIn(b"2 accepted, 0 released, 0 rejected", ended.err)
        self.assertEqual(self.described("topics", "lag"), (["jobs", "more"], 0))

    def test_the_program_gets_the_whole_record(self):
        headers = [{"key": "a b", "value": "x\0\"y"}, {"key": "a b", "value": None}, {"key": "raw", "value": as_base64(b"\xff")}]
        large = [{"key": "large", "value": "h" * 200_000}]
        records = [{"key": "$(k) é\n", "value": "text", "headers": headers, "timestamp": 1_700_000_000_000},
                   {"key": None, "value": None}, {"key": "", "value": ""}, {"key": "a\0b", "value": as_base64(b"\0\xff")},
                   {"key": as_base64(b"\xfe"), "value": "v"}, {"key": "k" * 200_000, "value": "v", "headers": large}]
        self.prepare(*records)
        self.env["PESSOA_JOB_KEY"] = "of an outer worker"
        ended = self.drain('n=$PESSOA_JOB_OFFSET; cat > value$n; env -0 > variables$n; cat $PESSOA_JOB_FILE > file$n')
        self.assertEqual(ended.err.count(b"do not fit"), 1, ended)
        self.assertEqual([pathlib.Path(f"value{n}").read_bytes() for n in range(6)], [b"text", b"", b"", b"\0\xff", b"v", b"v"])
        files = [json.loads(pathlib.Path(f"file{n}").read_bytes()) for n in range(6)]
        self.assertEqual([(file["key"], file["headers"]) for file in files], [(each["key"], each.get("headers", [])) for each in records])
        self.assertEqual(files[0], {"queue": "mail", "topic": "jobs", "partition": 0, "offset": 0, "timestamp": 1_700_000_000_000,
                                    "deliveries": 1, "key": records[0]["key"], "headers": headers})
        found = [dict(entry.split("=", 1) for entry in pathlib.Path(f"variables{n}").read_text().split("\0") if entry.startswith("PESSOA_"))
                 for n in range(6)]
        self.assertEqual([tuple(each.get("PESSOA_JOB_" + name) for name in ("KEY", "NULL_VALUE", "OMITTED")) for each in found[1:]],
                         [(None, "1", None), ("", None, None), (None, None, "PESSOA_JOB_KEY"), (None, None, "PESSOA_JOB_KEY"),
                          (None, None, "PESSOA_JOB_KEY PESSOA_JOB_HEADERS")])
        self.assertEqual(json.loads(found[0].pop("PESSOA_JOB_HEADERS")), files[0].pop("headers"))
        del found[0]["PESSOA_JOB_FILE"]
        self.assertEqual(found[0], {"PESSOA_BOOTSTRAP": self.env["PESSOA_BOOTSTRAP"],
                                    **{"PESSOA_JOB_" + name.upper(): str(value) for name, value in files[0].items()}})

    @long_test
    def test_a_key_is_omitted_if_exec_has_no_room_for_it(self):
        self.prepare({"key": "k" * 30_000, "value": "v"})
        ended = subprocess.run(["sh", "-c", 'ulimit -s 512; exec "$0" queue work mail -e -- printenv PESSOA_JOB_OMITTED', BINARY],
                               env={"PESSOA_BOOTSTRAP": self.env["PESSOA_BOOTSTRAP"], "LARGE": "x" * 110_000}, capture_output=True,
                               timeout=PATIENCE)
        self.assertEqual((ended.returncode, ended.stdout), (0, b"PESSOA_JOB_KEY\n"), ended.stderr)

    def test_the_program_inherits_no_socket_or_signal_state_and_can_produce(self):
        self.prepare("a")
        self.drain(f'ls -l /proc/$$/fd > open; "{BINARY}" produce results --create')
        self.assertEqual(self.ok("consume", "results", "-e").out, b"a\n")
        self.assertNotRegex(pathlib.Path("open").read_text(), "socket|anon_inode")
        self.send("b")
        masks = self.ok("queue", "work", "mail", "-e", "--", "grep", "^Sig[BI]", "/proc/self/status").out.split()[1::2]
        ours = sum(1 << (number - 1) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGCHLD, signal.SIGPIPE))
        self.assertEqual([int(mask, 16) & ours for mask in masks], [0, 0])

    @long_test
    def test_a_value_of_10_megabytes_whether_it_is_read_or_not(self):
        value = os.urandom(5_000_000).hex()
        self.prepare(value, value, topic_flags=["-c", "max.message.bytes=20MB"])
        self.drain('[ "$PESSOA_JOB_OFFSET" = 1 ] || cat > value')
        self.assertTrue(pathlib.Path("value").read_text() == value)
        self.assertEqual(self.described("lag", "dead"), (0, 0))

    def test_a_record_that_kills_its_program_is_one_dead_letter(self):
        self.prepare(*map(str, range(20)))
        ended = self.drain('v=$(cat); [ $v = 7 ] && kill -9 $$; echo $v', "-j", "4")
        self.assertEqual(sorted(map(int, ended.out.split())), [n for n in range(20) if n != 7])
        self.assertEqual([line for line in ended.err.decode().splitlines() if "offset" in line],
                         [f"warning: jobs-0 offset 7, delivery {n}: signal 9 (Killed); released" for n in (1, 2, 3)])
        (value, deliveries, reason), = self.dead_letters()
        self.assertEqual((value, deliveries), ("7", 3))
        self.assertIn("signal 9", reason)

    def test_65_rejects_and_other_statuses_release(self):
        self.prepare("65", "3")
        self.assertIn(b"0 accepted, 3 released, 1 rejected", self.drain("exit $(cat)").err)
        self.assertEqual([(value, count, f"exit status {value}" in reason) for value, count, reason in self.dead_letters()],
                         [("65", 1, True), ("3", 3, True)])

    def test_a_program_that_cannot_start_uses_no_delivery(self):
        self.prepare("a", "b")
        for name, text, mode in ("plain", "#!/bin/sh\n", 0o644), ("bare", "true\n", 0o755), ("lost", "#!/nowhere/sh\n", 0o755):
            pathlib.Path(name).write_text(text)
            os.chmod(name, mode)
        for status, message, program in ((4, "on the PATH", "no-such-program"), (4, r"write \./", "bare"), (4, "no program", "./missing"),
                                         (2, "may execute", "./plain"), (2, "may execute", "/"), (1, "#!/bin/sh", "./bare"),
                                         (1, "interpreter", "./lost")):
            self.fails(status, message, "queue", "work", "mail", "-j", "2", "--", program)
        self.assertEqual(self.drain("echo $PESSOA_JOB_DELIVERIES").out, b"1\n1\n")

    def test_jobs_run_side_by_side_up_to_the_limit(self):
        self.prepare(*"abcdef")
        worker = self.work(LONG_JOB, "-j", "4", "-e")
        self.until(lambda: len(self.lines("started")) >= 4)
        self.eventually(lambda: self.described("held", "lag", "workers"), (4, 6, 1))
        self.assertEqual(len(self.lines("started")), 4)
        pathlib.Path("go").touch()
        self.ends(worker)
        self.assertEqual(sorted(self.lines("started")), [f"{n} 1" for n in range(6)])

    def test_order_by_key_with_eight_jobs_at_a_time(self):
        self.prepare(*({"key": f"key{n % 12}", "value": str(n)} for n in range(120)), share_order="key")
        self.drain('v=$(cat); echo "begin $v" >> $PESSOA_JOB_KEY; sleep 0.01;'
                   '[ $((v % 7)) = 0 ] && [ $PESSOA_JOB_DELIVERIES = 1 ] && exit 1;'
                   'echo "end $v" >> $PESSOA_JOB_KEY', "-j", "8")
        for key in range(12):
            self.assertEqual(self.lines(f"key{key}"),
                             [f"{event} {n}" for n in range(key, 120, 12) for event in ["begin"] * (1 + (n % 7 == 0)) + ["end"]])


class Endings(CommandWorld):
    def test_count_leaves_the_rest_untried(self):
        self.prepare(*"abcdefg")
        self.assertEqual(len(self.ok("queue", "work", "mail", "-n", "3", "-j", "2", "--", "cat").out), 3)
        self.assertEqual(self.drain("echo $PESSOA_JOB_DELIVERIES").out, b"1\n" * 4)

    def test_a_timeout_ends_the_program_with_its_descendants(self):
        self.prepare("a")
        worker = self.work("trap '' TERM; " + FAMILY, "--timeout", "1s", "-n", "1")
        family = self.family()
        self.ends(worker)
        self.assertIn("timed out after 1s; released", worker.errors())
        self.eventually(lambda: list(filter(is_running, family)), [])
        ended = self.ok("queue", "work", "mail", "--timeout", "300ms", "-n", "1", "--", "sh", "-c", "trap 'exit 0' TERM; sleep 600 & wait")
        self.assertIn(b"delivery 2: timed out after 300ms; released", ended.err)

    def test_a_killed_worker_leaves_no_process_and_its_job_is_delivered_again(self):
        self.prepare("a")
        worker = self.work(FAMILY)
        family = self.family()
        os.killpg(worker.pid, signal.SIGKILL)
        self.eventually(lambda: list(filter(is_running, family)), [])
        self.assertEqual(self.drain("cat; echo $PESSOA_JOB_DELIVERIES").out, b"a2\n")

    def test_ctrl_c_lets_running_jobs_finish(self):
        self.prepare(*"abc")
        worker = self.work(LONG_JOB, "-j", "2")
        self.until(lambda: len(self.lines("started")) == 2)
        os.killpg(worker.pid, signal.SIGINT)
        self.says(worker, "stopping after 2 running jobs")
        pathlib.Path("go").touch()
        self.ends(worker)
        self.assertEqual((self.described("lag", "held"), len(self.lines("started"))), ((1, 0), 2))

    def test_a_second_signal_kills_them(self):
        self.prepare("a")
        worker = self.work(FAMILY)
        family = self.family()
        self.until(lambda: worker.terminate() or worker.poll() is not None)
        self.ends(worker, 128 + signal.SIGTERM)
        self.eventually(lambda: list(filter(is_running, family)), [])
        self.assertEqual(self.drain("cat").out, b"a")

    def test_a_lost_job_ends_its_program(self):
        self.prepare("a")
        worker = self.work(FAMILY, "-n", "1")
        family = self.family()
        suspend(worker)
        self.assertEqual(self.drain("cat").out, b"a")
        worker.send_signal(signal.SIGCONT)
        self.ends(worker, 1)
        self.assertIn("offset 0, delivery 1: lost", worker.errors())
        self.eventually(lambda: list(filter(is_running, family)), [])

    def test_a_closed_pipe_ends_the_worker_and_fails_no_job(self):
        self.prepare(*"ab")
        worker = self.work(LONG_JOB + "; echo done", stdout=subprocess.PIPE)
        self.until(lambda: self.lines("started"))
        worker.stdout.close()
        pathlib.Path("go").touch()
        self.ends(worker)
        self.assertEqual(self.drain("echo $PESSOA_JOB_DELIVERIES").out, b"1\n1\n")

    def test_until_empty_waits_for_an_open_transaction_and_passes_markers(self):
        self.prepare()
        write_transaction(self, "jobs", ["aborted"], commit=False)
        transaction = Transaction(self, "jobs", "loader")
        transaction.write(["0 k late\n"])
        interrupted, worker = self.work("false", "-e"), self.work("cat >> values", "-e")
        interrupted.terminate()
        self.ends(interrupted, 1)
        self.assertIn("before queue mail was empty", interrupted.errors())
        self.says(worker, "loader")
        transaction.end(commit=True)
        self.ends(worker)
        self.assertEqual(self.lines("values"), ["late"])

    def test_until_empty_fails_if_letters_cannot_be_written(self):
        self.prepare("a", errors_deadletterqueue_topic_name="letters")
        self.ok("topic", "delete", "letters", "--yes")
        pathlib.Path("settings").write_text("default.api.timeout.ms=2000\n")
        self.fails(3, "1 dead letter that cannot be written", "queue", "work", "mail", "-e", "--client-settings", "settings", "--",
                   "sh", "-c", "exit 65")
        self.assertEqual(self.described("dying", "lag"), (1, 1))

    def test_a_deleted_topic_ends_the_worker(self):
        self.prepare()
        worker = self.work("true")
        self.assertRegex(self.ok("topic", "delete", "jobs", "--yes").err, b"queue 'mail' has lost this topic.*--from jobs")
        self.ends(worker, 4)
        self.assertNotIn(b"warning", self.ok("topic", "delete", "mail.dead", "--yes").err)


class Failures(CommandWorld):
    def restart(self, node):
        return self.start(self.path(node.data), "--listen", node.rpc, "--peer-listen", node.at["peer"], new=False)

    def test_a_long_job_is_not_repeated_when_leaders_stop_or_die(self):
        self.start_three_nodes()
        for node, data in zip(self.nodes, "123"):
            node.data = data
        addresses = self.env["PESSOA_BOOTSTRAP"]
        self.prepare("long")
        worker = self.work(LONG_JOB, "-j", "2", "-e")
        self.until(lambda: self.lines("started"))
        first = self.leader()
        self.assertEqual(first.end(), 0)
        self.restart(first)
        self.env["PESSOA_BOOTSTRAP"] = addresses
        self.ok("cluster", "health", "-e")
        self.leader().end(signal.SIGKILL)
        # This job proves that the new leader has taken over. A hold that nobody renews there ends within 5 s.
        self.send("next")
        self.until(lambda: len(self.lines("started")) >= 2)
        watcher = self.work('echo "$PESSOA_JOB_OFFSET again" >> started')
        time.sleep(6)
        pathlib.Path("go").touch()
        self.ends(worker)
        watcher.terminate()
        self.ends(watcher)
        self.assertEqual(self.lines("started"), ["0 1", "1 1"])
        self.assertIn("2 accepted, 0 released, 0 rejected\n", worker.errors())

    def test_an_outage_is_told_and_the_result_is_confirmed_afterwards(self):
        self.start(None, "--peer-listen", "127.0.0.1:0")
        self.prepare("a")
        node = self.nodes[0]
        node.data = "data"
        worker = self.work(LONG_JOB, "-n", "1")
        self.until(lambda: self.lines("started"))
        node.end(signal.SIGKILL)
        pathlib.Path("go").touch()
        self.says(worker, "warning: waiting: ")
        self.assertIsNone(worker.poll())
        self.restart(node)
        self.ends(worker)
        self.assertEqual(self.described("lag"), (0,))


class Management(CommandWorld):
    def test_create_list_alter_and_delete(self):
        self.start()
        self.assertIn(b"no queues", self.ok("queue", "list").err)
        for topic in "jobs", "more":
            self.ok("produce", topic, "--create", stdin=b"a\nb\n")
        made = self.ok("queue", "create", "mail", "--from", "jobs", "--from", "more", "-c", "share.retry.backoff.ms=2s", "--output", "json")
        self.assertEqual((made.json()["lag"], made.json()["chosenConfig"]["share.retry.backoff.ms"]), (4, "2000"))
        self.fails(1, "exists already", "queue", "create", "mail")
        self.ok("queue", "create", "mail", "--if-not-exists", "-c", "share.order=key")
        self.assertEqual(self.described()["config"]["share.order"], "none")
        self.assertEqual([queue["name"] for queue in self.ok("queue", "list", "--output", "json").json()], ["mail"])
        altered = self.ok("queue", "alter", "mail", "-c", "share.order=key", "-c", "share.delivery.count.limit=")
        self.assertIn(b"share.delivery.count.limit is 10\n  share.order is key", altered.err)
        self.assertRegex(self.ok("queue", "describe", "mail").out.decode(), r"(?s)topics +jobs, more\n.*lag +4\n.*share.order +key\n")
        for name in self.described()["config"]:
            self.assertIn(name, self.ok("queue", "alter", "--help").out.decode())
        self.drain("true")
        self.without_workers()
        self.fails(2, "--yes", "queue", "delete", "mail")
        self.ok("queue", "delete", "mail", "--topic", "more", "--yes")
        self.assertEqual(self.described("topics", "lag"), (["jobs"], 0))
        self.ok("queue", "delete", "mail", "--yes")
        self.assertEqual(self.ok("queue", "list", "--output", "json").json(), [])
        self.ok("topic", "describe", "mail.dead")

    def test_mistakes(self):
        self.prepare()
        self.ok("group", "seek", "readers", "--topic", "jobs", "--to", "start")
        for verb, *flags in (["describe"], ["alter", "-c", "share.order=key"], ["retry"], ["seek", "--to", "end"], ["delete", "--yes"],
                             ["work", "--", "true"], ["dead"]):
            self.fails(4, "nobody", "queue", verb, "nobody", *flags)
            self.fails(1, "consumer group", "queue", verb, "readers", *flags)
        self.fails(2, "did you mean share.order", "queue", "alter", "mail", "-c", "share.ordre=key")
        self.fails(2, "none or key", "queue", "create", "other", "-c", "share.order=time")
        self.fails(2, "5 years", "queue", "alter", "mail", "-c", "share.retry.backoff.ms=5 years")
        self.fails(2, "nothing to alter", "queue", "alter", "mail")
        self.fails(2, "either a PROGRAM after --, or --url", "queue", "work", "mail")
        self.fails(2, r"unexpected argument '\[a,b\]' ", "queue", "list", "[a,b]")
        for flags in ["-j", "0"], ["--timeout", "0s"], ["--timeout", "5"], ["--from", "jobs,"]:
            self.fails(2, flags[0], "queue", "work", "mail", *flags, "--", "true")

    def test_names_cannot_control_the_terminal(self):
        self.prepare()
        self.assertEqual(self.alter({"share.session.timeout.ms": "\x1b[2J"}), (0, ""))
        self.ok("queue", "create", "\x1b[2Jé", "-c", "errors.deadletterqueue.topic.name=")
        for kind in "queue", "group":
            names = [line.split()[0] for line in self.ok(kind, "list").out.splitlines()[1:]]
            self.assertEqual(names, ["\\x1b[2Jé".encode(), b"mail"])
        self.assertNotIn(b"\x1b", self.ok("queue", "describe", "mail").out)

    def test_the_lag_counts_records_at_the_isolation_level_of_the_queue(self):
        self.prepare()
        write_transaction(self, "jobs", ["a", "b"])
        write_transaction(self, "jobs", ["aborted"], commit=False)
        self.assertEqual(self.described("lag", "lagExact"), (2, True))
        transaction = Transaction(self, "jobs", "loader")
        transaction.write(["0 k open\n"])
        self.assertEqual(self.described("lag", "lagExact"), (3, False))
        self.assertRegex(self.ok("queue", "describe", "mail").out.decode(), r"(?s)lag +<=3\n.*<= means at most")
        self.ok("queue", "alter", "mail", "-c", "share.isolation.level=read_uncommitted")
        self.assertEqual(self.described("lag", "lagExact"), (3, False))
        self.ok("topic", "isolation", "jobs", "--as-asked")
        self.assertEqual(self.described("lag", "lagExact"), (4, True))
        transaction.end(commit=True)
        await_markers(self)
        self.assertEqual(self.drain("cat").out, b"ababortedopen")

    def test_watch_prints_changes(self):
        self.prepare()
        watch = self.background("queue", "describe", "mail", "-w", "--output", "json", stdout=self.enterContext(open("seen", "wb")))
        self.until(lambda: self.lines("seen"))
        self.send("a")
        self.until(lambda: len(self.lines("seen")) == 2)
        watch.terminate()
        self.ends(watch)
        self.assertEqual([json.loads(line)["lag"] for line in self.lines("seen")], [0, 1])

    def test_seek(self):
        self.prepare(*"abcd")
        worker = self.work("true")
        self.eventually(lambda: self.described("lag", "workers"), (0, 1))
        self.fails(1, "1 worker", "queue", "seek", "mail", "--to", "start")
        self.fails(1, "worker", "queue", "delete", "mail", "--yes")
        worker.terminate()
        self.ends(worker)
        self.without_workers()
        self.assertEqual(self.ok("queue", "seek", "mail", "--to", "start", "--dry-run", "--output", "json").json(),
                         [{"topic": "jobs", "partition": 0, "old": 4, "new": 0, "difference": -4}])
        self.assertEqual(self.described("lag"), (0,))
        self.fails(1, "0 to 4, not 9", "queue", "seek", "mail", "--to", "9")
        self.ok("queue", "seek", "mail", "--to", "-2")
        self.assertEqual(self.drain("cat").out, b"cd")

    def test_a_seek_puts_back_the_dead_jobs_that_it_delivers_again(self):
        self.prepare(*"abcd")
        self.drain("grep -q c || exit 65")
        self.without_workers()
        self.ok("queue", "seek", "mail", "--to", "1", "--dry-run")
        self.assertEqual(self.described("dead"), (3,))
        sought = self.ok("queue", "seek", "mail", "--to", "1")
        self.assertEqual(self.drain("grep -v d || exit 65").out, b"b\nc\n")
        self.assertEqual(self.described("dead"), (2,))
        self.assertIn(b"put back 2 dead jobs", sought.err)
        self.ok("queue", "retry", "mail")
        self.assertEqual((self.drain("cat").out, self.described("dead")), (b"ad", (0,)))

    @long_test
    def test_a_seek_warns_of_dead_jobs_that_it_cannot_put_back(self):
        self.prepare("a", "b")
        self.drain("exit 65")
        self.without_workers()
        self.ok("queue", "seek", "mail", "--to", "1")
        self.ok("topic", "delete", "mail.dead", "--yes")
        self.assertIn(b"still count as dead", self.ok("queue", "seek", "mail", "--to", "start").err)
        self.assertEqual(self.drain("cat").out, b"ab")

    @long_test
    def test_letters_in_an_earlier_topic_are_not_called_lost(self):
        self.prepare("a")
        self.drain("exit 65")
        setting = "errors.deadletterqueue.topic.name="
        self.assertNotIn(b"warning", self.ok("queue", "alter", "mail", "-c", "share.order=none").err)
        for topic, commands in ("other.dead", ["retry", "dead"]), ("", []):
            with self.subTest(topic):
                self.assertIn(f"only after -c {setting}mail.dead", self.ok("queue", "alter", "mail", "-c", setting + topic).err.decode())
                for verb in commands:
                    self.assertIn(b"another dead-letter topic, set that again", self.ok("queue", verb, "mail").err)
                self.assertIn(b"an earlier one", self.run_command("status", "--output", "json").out)
            self.ok("queue", "alter", "mail", "-c", setting + "mail.dead")
        self.assertIn(b"put back 1 dead letter", self.ok("queue", "retry", "mail").err)

    def test_retry_twice_puts_back_once(self):
        self.prepare(*"abc")
        self.drain("grep -q b || exit 65")
        self.assertEqual(self.described("dead", "lag"), (2, 0))
        self.assertEqual(self.ok("queue", "retry", "mail", "--output", "json").json(),
                         {"letterTopic": "mail.dead", "retried": 2, "expired": [], "foreign": 0, "left": 0})
        self.assertEqual(self.drain("cat; echo $PESSOA_JOB_DELIVERIES").out, b"a1\nc1\n")
        self.assertIn(b"put back 0 dead letters", self.ok("queue", "retry", "mail").err)
        self.assertEqual((self.drain("cat").out, self.described("dead")), (b"", (0,)))

    def test_retry_waits_for_room(self):
        self.prepare(*"abc", share_partition_max_record_locks=1)
        self.drain("exit 65")
        self.fails(3, "no room for the 2 letters left", "queue", "retry", "mail", "--timeout", "500ms")
        retry = self.background("queue", "retry", "mail")
        self.says(retry, "waiting for room")
        self.assertEqual(self.ok("queue", "work", "mail", "-n", "3", "--", "cat").out, b"abc")
        self.ends(retry)

    @long_test
    def test_retry_counts_dead_records_whose_letters_are_gone(self):
        self.prepare("a", "b")
        self.drain("exit 65")
        self.fails(1, "has the dead letters of queue 'mail'", "topic", "alter", "mail.dead", "-c", "cleanup.policy=compact,delete")
        self.ok("topic", "alter", "jobs", "-c", "cleanup.policy=compact")
        deleted = self.ask("delete_records", name="mail.dead", partition_index=0, offset=1, timeout_ms=1000 * PATIENCE)
        self.assertEqual(deleted["error_code"], [0])
        self.assertIn(b"no letter in mail.dead for 1 dead record", self.ok("queue", "retry", "mail").err)

    def test_retry_says_how_to_copy_an_expired_record(self):
        self.prepare({"key": "k", "value": "a", "partition": 1}, topic_flags=["-p", "2"])
        self.drain("exit 65")
        deleted = self.ask("delete_records", name="jobs", partition_index=1, offset=1, timeout_ms=1000 * PATIENCE)
        self.assertEqual(deleted["error_code"], [0])
        ended = self.fails(1, "cannot put back 1 letter", "queue", "retry", "mail")
        self.assertEqual(ended.out.split()[4:], [b"0", b"jobs", b"1", b"0"])
        reading, writing = (command.split()[1:] for command in ended.err.decode().rpartition(": ")[2].split("|"))
        self.ok(*writing, stdin=self.ok(*reading).out)
        self.assertEqual(self.drain('echo "$PESSOA_JOB_PARTITION $PESSOA_JOB_KEY $(cat)"').out, b"1 k a\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
