"""No replica gives up records that its own node has not just found in a store that it can trust."""
import re
import shutil
import signal
import threading
import time
import unittest
from pathlib import Path

from bucket_command_world import BucketCommandWorld
from s3_stand_in import S3StandIn, refusal
from tier import long_test
from world import PATIENCE

PART = 500  # records; their object is longer than the request for its header


def part(number):
    return b"".join(b"%0100d\n" % each for each in range(number * PART, (number + 1) * PART))


class Checks(BucketCommandWorld):
    def first(self):
        return self.status("--topic", "t")["partitions"][0]

    def await_first(self, **wanted):
        return self.eventually(self.first, lambda found: all(found[name] == value for name, value in wanted.items()))

    def upload(self, *numbers):
        for number in numbers:
            self.ok("produce", "t", stdin=part(number))
            self.await_first(uploadedEnd=(number + 1) * PART)

    def await_reason(self, pattern):
        def reasons():
            return "\n".join(self.run_command("cluster", "health", "--output", "json").json()["reasons"])
        self.eventually(reasons, lambda text: re.search(pattern, text))

    def assert_has_parts(self, count):
        self.assertTrue(self.ok("consume", "t", "-e").out == b"".join(map(part, range(count))))

    def let_node_work(self, number):
        """For ten upkeep intervals, in which an eviction would have happened."""
        node, listings = self.numbered[number], r'pessoa_bucket_requests_total\{request="list"\}'
        enough = node.metric(listings) + 10
        self.eventually(lambda: node.metric(listings), lambda count: count >= enough)

    def described(self):
        return self.ok("topic", "describe", "t", "--output", "json").json()

    def create_on(self, *numbers):
        """The first one leads."""
        self.ok("topic", "create", "t", "-p", "1", "-r", str(len(numbers)), "-c", "segment.bytes=16KiB")
        self.ok("topic", "move", "t", "-p", "0", "--to", ",".join(map(str, numbers)))
        self.eventually(lambda: self.described()["partitions"][0],
                        lambda found: (found["leader"], len(found["isr"])) == (numbers[0], len(numbers)))

    def bytes_on_disk(self, number):
        try:
            return sum(file.stat().st_size for file in Path(self.path(str(number), "topics", self.described()["id"] + "-0")).glob("*.log"))
        except FileNotFoundError:  # evicted meanwhile
            return -1


class InADirectory(Checks):
    def test_the_scrub_finds_a_damaged_object_and_its_records_stay_on_the_disk(self):
        self.start_numbered(1, *self.bucket_flags(), "--scrub-interval", "1s")
        self.create_on(1)
        self.upload(0, 1, 2, 3, 4, 5)
        for file in self.objects("t"):
            if (whole := file.read_bytes()).count(b"0" * 90):
                file.write_bytes(whole.replace(b"0" * 90, b"1" * 90, 1))
        self.await_reason("the object .* is damaged")
        first_damaged = int(re.search(r"offsets (\d+) to", self.first()["damage"])[1])
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        for _ in range(2):
            self.let_node_work(1)
        self.assertLessEqual(self.first()["localStart"], first_damaged)

    def damage_first_records(self):
        """Returns the object and its intact content, once the scrub has found the damage and the bucket has a note of it."""
        file = next(each for each in self.objects("t") if b"0" * 90 in each.read_bytes())
        whole = file.read_bytes()
        file.write_bytes(whole.replace(b"0" * 90, b"1" * 90, 1))
        self.await_reason(f"{file.name}.* is damaged")
        self.let_node_work(1)
        return file, whole

    def test_a_restart_forgets_no_damage(self):
        self.start_numbered(1, *self.bucket_flags(), "--scrub-interval", "1s")
        self.create_on(1)
        self.upload(0)
        file, whole = self.damage_first_records()
        self.start_numbered(1, *self.bucket_flags())
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        for _ in range(2):
            self.let_node_work(1)
        self.assertEqual(self.first()["localStart"], 0)
        self.await_reason(f"{file.name}.* is damaged")
        file.write_bytes(whole)
        self.await_first(localStart=PART, damage=None)

    @long_test
    def test_a_late_follower_keeps_the_last_copy_of_damaged_records(self):
        for number in 1, 2, 3:
            self.start_numbered(number, *self.bucket_flags(), "--scrub-interval", "1s")
        self.ok("cluster", "health", "-e")
        self.create_on(1, 2, 3)
        self.upload(0)
        self.numbered[3].end()
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=PART)
        file, whole = self.damage_first_records()
        self.start_numbered(3, *self.bucket_flags())
        for _ in range(2):
            self.let_node_work(3)
        self.assertGreater(self.bytes_on_disk(3), len(part(0)))
        self.await_reason(rf"t\[0\]: node 3 keeps offsets 0 to .*{file.name}.* is damaged")
        file.write_bytes(whole)
        self.eventually(lambda: self.bytes_on_disk(3), lambda size: size == 0)

    def test_eviction_stops_before_an_object_that_is_cut_short(self):
        self.start_numbered(1, *self.bucket_flags())
        self.create_on(1)
        self.upload(0, 1, 2)
        file = max(self.objects("t")[1:-1], key=lambda each: each.stat().st_size)
        whole = file.read_bytes()
        file.write_bytes(whole[:-1])
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        found = self.eventually(self.first, lambda found: found["damage"] or found["localStart"] == 3 * PART)
        self.assert_has_parts(3)
        self.assertRegex(found["damage"], f"{file.name}.* is cut short")
        self.await_reason("is cut short.*no record from offset .* is lost")
        file.write_bytes(whole)
        self.await_first(localStart=3 * PART, damage=None)
        self.assert_has_parts(3)

    @long_test
    def test_followers_that_do_not_see_the_archive_keep_their_copies(self):
        self.start_numbered(1, *self.bucket_flags())
        self.eventually(self.status, lambda status: status["archive"])
        for number in 2, 3:
            self.start_numbered(number, *self.bucket_flags(self.path(f"unmounted-{number}")))
        self.eventually(lambda: self.numbered[1].metric("pessoa_bucket_ready"), bool)
        self.create_on(1, 2, 3)
        self.upload(0)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=PART)
        self.let_node_work(2)
        self.assertGreater(min(self.bytes_on_disk(2), self.bytes_on_disk(3)), len(part(0)))
        self.assertEqual([node["mayEvict"] for node in self.status()["nodes"]], [True, False, False])
        self.start_numbered(2, *self.bucket_flags())
        self.eventually(lambda: self.bytes_on_disk(2), lambda size: size == 0)

    def test_an_outrun_follower_keeps_the_last_copy(self):
        for number in 1, 2, 3:
            self.start_numbered(number, *self.bucket_flags())
        self.ok("cluster", "health", "-e")
        self.create_on(1, 2, 3)
        self.upload(0)
        self.numbered[3].end(signal.SIGKILL)
        self.upload(1, 2)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=3 * PART)
        self.eventually(lambda: self.bytes_on_disk(2), lambda size: size == 0)
        file = self.objects("t")[0]
        away = file.rename(self.path("away"))
        node = self.start_numbered(3, *self.bucket_flags())
        self.let_node_work(3)
        self.assertGreater(self.bytes_on_disk(3), len(part(0)))
        self.await_reason(rf"t\[0\]: node 3 keeps offsets 0 to {PART - 1} .*cannot catch up.*{file.name}.* is missing.*put the object back")
        self.assertEqual((self.run_command("bucket").status, node.metric("pessoa_bucket_kept_partitions")), (3, 1))
        away.rename(file)
        self.ok("cluster", "health", "-e")
        self.assertEqual((self.bytes_on_disk(3), node.metric("pessoa_bucket_kept_partitions")), (0, 0))

    @long_test
    def test_a_reader_gets_an_error_where_a_shorter_object_has_replaced_a_longer_one(self):
        def write(text, end):
            self.ok("produce", "t", stdin=text)
            self.await_first(uploadedEnd=end)

        self.start_numbered(1, *self.bucket_flags())
        self.create_on(1)
        write(b"a\n", 1)
        self.numbered[1].end()
        for name in "1", "bucket":
            shutil.copytree(self.path(name), self.path("earlier", name))
        self.start_numbered(1, *self.bucket_flags())
        write(b"b\n", 2)
        file = self.objects("t")[1]
        shorter = file.read_bytes()
        self.numbered[1].end()
        for name in "1", "bucket":
            shutil.rmtree(self.path(name))
            shutil.move(self.path("earlier", name), self.path(name))
        self.start_numbered(1, *self.bucket_flags())
        write(b"b\nc\n", 3)
        write(b"d\n", 4)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=4)
        self.numbered[1].end()
        longer = file.read_bytes()
        file.write_bytes(shorter)
        self.start_numbered(1, *self.bucket_flags())
        self.fails(1, "no object has offsets 2 to 2", "consume", "t", "-e")
        self.await_reason(f"has a gap.*{file.name}")
        file.write_bytes(longer)
        self.eventually(lambda: self.run_command("consume", "t", "-e").out, lambda out: out == b"a\nb\nc\nd\n")
        self.ok("cluster", "health", "-e")


class OnAServer(Checks):
    def setUp(self):
        super().setUp()
        self.env = {name: value for name, value in self.env.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        self.server = S3StandIn(self.addCleanup)
        self.env.update(AWS_ACCESS_KEY_ID=self.server.USER, AWS_SECRET_ACCESS_KEY=self.server.PASSWORD)

    def start_on(self, server, *flags, number=1):
        return self.start_numbered(number, *self.bucket_flags(f"s3://bucket/prod?endpoint={server.url}"), *flags)

    def second_server(self):
        """With the same objects."""
        server = S3StandIn(self.addCleanup)
        server.buckets = self.server.buckets
        return server

    def test_a_move_to_a_server_that_fails_the_probe_stops_uploads_and_eviction(self):
        self.start_on(self.server)
        self.create_on(1)
        self.upload(0)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=PART)
        moved = self.second_server()

        def overwrites(request):
            if request.method == "PUT":
                moved.buckets["bucket"].pop(request.path.removeprefix("/bucket/"), None)

        def has_no_conditions(request):
            return "If-None-Match" in request.headers and refusal(501, "NotImplemented")

        def lists_late(request):
            return "list-type" in request.path and "probe" in request.path and (200, "<ListBucketResult></ListBucketResult>")

        for count, (fault, words) in enumerate([(overwrites, "probe.*If-None-Match"), (has_no_conditions, "501"),
                                                (lists_late, "probe.*does not list new objects at once")], 1):
            self.numbered[1].end()
            moved.fault = fault
            self.start_on(moved)
            self.ok("produce", "t", stdin=part(count))
            self.let_node_work(1)
            self.assertEqual([self.first()[name] for name in ("localStart", "uploadedEnd")], [PART, PART], words)
            self.await_reason(words)
            self.assert_has_parts(count + 1)
        moved.fault = None
        self.await_first(localStart=4 * PART)
        self.ok("cluster", "health", "-e")
        self.eventually(lambda: self.server.keys("prod/"), lambda keys: not any("/probe/" in key for key in keys))

    @long_test
    def test_a_follower_evicts_a_backlog_while_its_checks_are_fresh(self):
        for number in 1, 2, 3:
            self.start_on(self.server, number=number)
        self.ok("cluster", "health", "-e")
        self.create_on(1, 2, 3)
        self.upload(0, 1, 2, 3, 4)
        self.eventually(lambda: self.bytes_on_disk(3), lambda size: size > 5 * len(part(0)))
        self.numbered[3].end()
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=5 * PART)
        folder = f"/{self.described()['id']}/0/"
        second_newest = sorted(key for key in self.server.keys("prod/") if folder in key)[1]

        def is_slow_and_lacks_one(request):
            if request.method == "GET" and folder in request.path.partition("?")[0]:
                time.sleep(0.5)
            return request.path.endswith(second_newest) and refusal(404, "NoSuchKey")

        view = self.second_server()
        view.fault = is_slow_and_lacks_one
        self.start_on(view, number=3)
        self.eventually(lambda: self.bytes_on_disk(3), lambda size: 0 < size < 5 * len(part(0)))
        view.fault = None
        self.eventually(lambda: self.bytes_on_disk(3), lambda size: size == 0)

    def test_a_server_that_takes_one_write_a_second_to_a_key_passes_the_probe(self):
        written = {}

        def limit(request):
            if request.method not in ("PUT", "DELETE"):
                return None
            before, written[request.path] = written.get(request.path), request.time
            return before is not None and request.time - before < 1 and refusal(429, "TooManyRequests")

        self.server.fault = limit
        self.start_on(self.server)
        self.create_on(1)
        self.upload(0)

    def test_a_store_that_stops_answering_is_named_before_a_request_times_out(self):
        answers = threading.Event()
        self.addCleanup(answers.set)
        self.start_on(self.server)
        self.create_on(1)
        self.upload(0)
        self.server.fault = lambda request: answers.wait(PATIENCE) and None
        self.await_reason("has answered no request for [0-9] s")
        answers.set()
        self.ok("cluster", "health", "-e")

    def test_an_announced_expiry_stops_eviction(self):
        def announce(request):
            status, content, headers = (*self.server.follow_rules(request), {})[:3]
            expires = "/topics/" in request.path and request.method != "DELETE" and status < 300
            rule = {"x-amz-expiration": 'expiry-date="Fri, 1 Jan 2100 00:00:00 GMT", rule-id="all"'}
            return status, content, {**headers, **(rule if expires else {})}

        self.server.fault = announce
        node = self.start_on(self.server)
        self.create_on(1)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.upload(0)
        self.let_node_work(1)
        self.assertEqual(self.first()["localStart"], 0)
        self.await_reason('evicts nothing: remove that lifecycle rule.*rule-id="all"')
        self.assertEqual(self.run_command("bucket").status, 3)
        self.assertEqual([node.metric("pessoa_bucket_" + name) for name in ("may_evict", "ready")], [0, 0])
        self.server.fault = None
        self.await_first(localStart=PART)
        self.ok("cluster", "health", "-e")

    def test_a_lifecycle_rule_that_is_only_listed_stops_eviction(self):
        def rule(name, status="Enabled", where="<Prefix>prod/</Prefix>", what="<Expiration><Days>30</Days></Expiration>"):
            return f"<Rule><ID>{name}</ID><Status>{status}</Status><Filter>{where}</Filter>{what}</Rule>"

        rules = [rule("off", status="Disabled"), rule("elsewhere", where="<Prefix>prod/logs/</Prefix>"),
                 rule("tagged", where="<And><Prefix>prod/</Prefix><Tag><Key>old</Key><Value>yes</Value></Tag></And>"),
                 rule("markers", what="<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"),
                 rule("instant", what="<Transition><Days>1</Days><StorageClass>GLACIER_IR</StorageClass></Transition>"),
                 rule("cold", what="<Transition><Days>0</Days><StorageClass>DEEP_ARCHIVE</StorageClass></Transition>"),
                 rule("company")]
        self.server.fault = lambda request: "?lifecycle" in request.path and (
            200, f"<LifecycleConfiguration>{''.join(rules)}</LifecycleConfiguration>")
        self.start_on(self.server)
        self.create_on(1)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.upload(0)
        self.let_node_work(1)
        self.assertEqual(self.first()["localStart"], 0)
        for name in "cold", "company":
            self.await_reason(f"evicts nothing: remove that lifecycle rule.*the rule '{name}'")
            rules.pop(5)
        self.await_first(localStart=PART)

    def answer_for_rules(self, answer):
        self.server.fault = lambda request: "?lifecycle" in request.path and answer

    def test_nothing_is_evicted_until_the_key_may_read_the_lifecycle_rules(self):
        self.answer_for_rules(refusal(403, "AccessDenied"))
        self.start_on(self.server)
        self.create_on(1)
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.upload(0)
        self.let_node_work(1)
        self.assertEqual(self.first()["localStart"], 0)
        self.await_reason("evicts nothing: .*s3:GetLifecycleConfiguration.*lifecycle=none.*AccessDenied")
        for answer, words in ((200, "<html>Welcome</html>"), "malformed"), (refusal(500, "InternalError"), "InternalError"):
            self.answer_for_rules(answer)
            self.await_reason(f"the lifecycle rules cannot be read: .*{words}")
        self.assertEqual(self.first()["localStart"], 0)
        self.answer_for_rules(refusal(404, "NoSuchLifecycleConfiguration"))
        self.await_first(localStart=PART)
        self.ok("cluster", "health", "-e")

    def test_a_store_without_lifecycle_rules_evicts_and_so_does_one_that_is_vouched_for(self):
        cases = (refusal(501, "NotImplemented"), ""), (refusal(403, "AccessDenied"), "&lifecycle=none")
        for count, (answer, option) in enumerate(cases):
            self.answer_for_rules(answer)
            self.start_numbered(1, *self.bucket_flags(f"s3://bucket/prod?endpoint={self.server.url}{option}"))
            if count == 0:
                self.create_on(1)
                self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
            self.upload(count)
            self.await_first(localStart=(count + 1) * PART)
            self.ok("cluster", "health", "-e")

    def test_a_rule_that_was_read_outweighs_a_refusal_and_the_operators_word(self):
        self.answer_for_rules((200, "<LifecycleConfiguration><Rule><ID>company</ID><Status>Enabled</Status>"
                                    "<Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>"))
        self.start_numbered(1, *self.bucket_flags(f"s3://bucket/prod?endpoint={self.server.url}&lifecycle=none"))
        self.await_reason("the rule 'company'")
        self.answer_for_rules(refusal(403, "AccessDenied"))
        before = len(self.server.requests)
        self.eventually(lambda: [each for each in self.server.requests[before:] if "?lifecycle" in each.path][1:], bool)
        self.assertFalse(self.status()["nodes"][0]["mayEvict"])

    def test_a_disk_that_is_short_of_space_waits_for_the_check(self):
        self.start_on(self.server)
        self.create_on(1)
        self.upload(0, 1)
        self.numbered[1].end()
        oldest = max(key for key in self.server.keys("prod/") if "/topics/" in key and not key.endswith(".receipt"))
        self.server.fault = lambda request: request.path.endswith(oldest) and refusal(403, "AccessDenied")
        self.start_on(self.server, "--disk-reserve", str(min(shutil.disk_usage(self.root).free // 3, 1 << 40)))
        self.eventually(lambda: [each for each in self.server.requests if each.method == "GET" and each.path.endswith(oldest)][1:], bool)
        self.let_node_work(1)
        self.assertEqual(self.first()["localStart"], 0)
        self.server.fault = None
        self.await_first(localStart=2 * PART)

    def test_a_follower_checks_in_its_own_view_of_the_bucket(self):
        view = self.second_server()
        self.start_on(self.server)
        self.start_on(view, number=2)
        self.ok("cluster", "health", "-e")
        self.create_on(1, 2)
        self.upload(0, 1)
        oldest = max(key for key in self.server.keys("prod/") if "/topics/" in key and not key.endswith(".receipt"))
        view.fault = lambda request: request.path.endswith(oldest) and refusal(404, "NoSuchKey")
        self.ok("topic", "alter", "t", "-c", "local.retention.ms=1")
        self.await_first(localStart=2 * PART)
        self.let_node_work(2)
        self.assertGreater(self.bytes_on_disk(2), 2 * len(part(0)))
        self.await_reason(r"t\[0\]: node 2 keeps offsets 0 to .* is missing")

        # Nor does a move away from that node delete its copy.
        self.ok("topic", "move", "t", "-p", "0", "--to", "1")
        self.eventually(lambda: self.described()["partitions"][0]["replicas"], lambda replicas: replicas == [1])
        self.let_node_work(2)
        self.assertGreater(self.bytes_on_disk(2), 2 * len(part(0)))
        view.fault = None
        self.eventually(lambda: self.bytes_on_disk(2), lambda size: size == 0)
        self.ok("cluster", "health", "-e")


if __name__ == "__main__":
    unittest.main(verbosity=2)
