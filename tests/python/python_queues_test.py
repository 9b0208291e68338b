"""Workers of queues, and their administration."""
import asyncio
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import pessoa
from pessoa.types import JobCounts
from world import PATIENCE, suspend

QUICK = {"share.retry.backoff.ms": 0, "share.delivery.count.limit": 2}
VALUES = [b"%d" % number for number in range(10)]


@pytest.fixture
def admin(cluster):
    return cluster.admin()


@pytest.fixture
def queue(admin, ten):
    """Has the ten records. One that is released comes again at once, and dies the second time."""
    admin.create_queue(f"q{ten}", [ten], config=QUICK)
    return f"q{ten}"


@pytest.fixture
def letters(cluster, queue, admin, until):
    def read(count):
        until(lambda: admin.describe_queue(queue).counts.dead == count)
        return [(letter.value, dict(letter.headers)["__dlq.errors.message"].decode())
                for letter in cluster.consumer(f"{queue}.dead").until_end()]
    return read


def finish(cluster, queue, count):
    """Accepts so many jobs, which must be all, and returns the deliveries of each value."""
    seen = []
    with cluster.queue(queue, credit=10) as worker:
        while len(seen) < count:
            assert (jobs := worker.poll(PATIENCE))
            for job in jobs:
                job.accept()
            seen += jobs
    assert len(seen) == count and cluster.admin().describe_queue(queue).lag == 0
    return {job.value: job.deliveries for job in seen}


def run(bootstrap, body):
    async def main():
        async with pessoa.aio.connect(bootstrap) as cluster:
            await asyncio.wait_for(body(cluster), PATIENCE)
    asyncio.run(main(), debug=True)


def test_the_plain_loop_creates_its_queue_and_leaves_it_at_a_break(cluster, admin, ten, until):
    name, seen = f"q{ten}", []
    for job in cluster.queue(name, topics=[ten]):
        with job:
            seen.append(job.value)
        if len(seen) == 4:
            break
    described = admin.describe_queue(name)
    assert (seen, described.lag, described.counts.held) == (VALUES[:4], 6, 0)
    until(lambda: admin.describe_queue(name).workers == 0)
    assert finish(cluster, name, 6) == dict.fromkeys(VALUES[4:], 1)


def test_a_job_has_the_fields_of_its_record(cluster, topic):
    cluster.producer().send(topic, None, key=b"\xff", headers=[("a", b"1"), ("a", None)], timestamp_ms=1_700_000_000_000).result()
    [record] = cluster.consumer(topic).until_end()
    with cluster.queue(f"q{topic}", topic) as worker:
        [job] = worker.poll(PATIENCE)
        assert job.record == record == tuple(getattr(job, field) for field in record._fields)
        assert (job.deliveries, job.lost, worker.topics(), worker.troubles()) == (1, False, [topic], [])


def test_an_exception_ends_in_one_letter_and_a_retry_brings_it_back_once(cluster, admin, queue, letters):
    with cluster.queue(queue) as worker:
        for number, job in enumerate(worker, 1):
            try:
                with job:
                    if job.value == b"3":
                        raise LookupError("no such file: \udcff")
            except LookupError:
                assert job.value == b"3"
            if number == 11:
                worker.stop()
        assert worker.counts() == JobCounts(accepted=9, released=2, rejected=0, lost=0)
        [(value, message)] = letters(1)
        assert value == b"3" and r"LookupError: no such file: \udcff" in message
        [dead] = admin.list_dead_jobs(queue).jobs
        assert (dead.letter, dead.value_start, dead.reason) == (0, b"3", message)
        assert admin.retry_dead_jobs(queue, []).retried == 0
        assert admin.retry_queue(queue) == pessoa.types.RetryReport(f"{queue}.dead", 1, [], 0, 0)
        assert admin.retry_queue(queue).retried == admin.retry_dead_jobs(queue, [dead.letter]).retried == 0
    assert finish(cluster, queue, 1) == {b"3": 1}


def test_an_explicit_call_wins(cluster, queue, letters):
    with cluster.queue(queue) as worker:
        [rejected] = worker.poll(PATIENCE)
        with rejected:
            rejected.reject(ValueError("no address"))
        [accepted] = worker.poll(PATIENCE)
        with pytest.raises(KeyError), accepted:
            accepted.accept()
            raise KeyError
        worker.flush()
        assert worker.counts() == JobCounts(accepted=1, released=0, rejected=1, lost=0)
        [(value, message)] = letters(1)
        assert value == b"0" and "ValueError: no address" in message


@pytest.mark.parametrize("error, deliveries", [(KeyboardInterrupt, 1), (asyncio.CancelledError, 1), (SystemExit, 2), (OSError, 2)])
def test_only_an_interruption_is_no_fault_of_the_record(cluster, queue, error, deliveries):
    with pytest.raises(error):
        for job in cluster.queue(queue, credit=5):
            with job:
                raise error
    assert finish(cluster, queue, 10) == dict.fromkeys(VALUES, 1) | {b"0": deliveries}


@pytest.mark.parametrize("credit, message", [(None, "not finished"), (4, "dropped")])
def test_a_loop_that_finishes_nothing_fails_before_a_record_dies(cluster, queue, credit, message):
    with cluster.queue(queue, credit=credit) as worker, pytest.raises(pessoa.Error, match=message) as raised:
        for job in worker:
            pass
    assert "with job:" in raised.value.hint
    assert finish(cluster, queue, 10)[b"0"] == 2


def test_a_program_that_keeps_its_jobs_is_warned(cluster, queue, monkeypatch):
    monkeypatch.setattr("pessoa._queue._STALL_WARNING_AFTER", 0.05)
    with cluster.queue(queue, credit=1) as worker, pytest.warns(RuntimeWarning, match="with job:"):
        held = worker.poll(PATIENCE)
        assert (len(held), worker.poll(0.5)) == (1, [])


def test_a_job_that_has_gone_back_cannot_be_accepted(cluster, queue):
    with cluster.queue(queue) as worker:
        for after_loop in worker:
            break
        with pytest.raises(pessoa.Error, match="loop has ended"), after_loop:
            pytest.fail("another worker may have it")
        [after_close] = worker.poll(PATIENCE)
    with pytest.raises(pessoa.Error, match="closed"):
        after_close.accept()
    assert after_loop.lost and after_close.lost and worker.counts() == JobCounts(0, 2, 0, 0)


def test_threads_finish_jobs_within_the_credit(cluster, admin, queue):
    in_hand, counts, together = set(), [], threading.Barrier(2, timeout=PATIENCE)

    def work(job):
        with job:
            together.wait()
            in_hand.remove(job.offset)

    with cluster.queue(queue, credit=2) as worker, ThreadPoolExecutor(4) as pool:
        for job in worker:
            in_hand.add(job.offset)
            counts.append(len(in_hand))
            pool.submit(work, job)
            if len(counts) == 10:
                worker.stop()
    assert (max(counts), worker.counts(), admin.describe_queue(queue).lag) == (2, JobCounts(10, 0, 0, 0), 0)


def test_unfinished_jobs_keep_a_dropped_worker_open(cluster, queue):
    jobs = cluster.queue(queue, credit=1).poll(PATIENCE)
    jobs[0].accept()
    assert finish(cluster, queue, 9) == dict.fromkeys(VALUES[1:], 1)


@pytest.mark.parametrize("end", ["stop", "close"])
@pytest.mark.parametrize("waits_for", ["jobs", "room"])
def test_another_thread_ends_a_wait(cluster, topic, until, end, waits_for):
    with ThreadPoolExecutor(1) as pool, cluster.queue(f"q{topic}", topic, credit=1) as worker:
        held = []
        if waits_for == "room":
            cluster.producer().send(topic).result()
            held = worker.poll(PATIENCE)
        loop = pool.submit(list, worker)
        until(lambda: worker._core._waiting)
        with pytest.raises(pessoa.Error, match="another thread"):
            worker.poll(0)
        getattr(worker, end)()
        assert loop.result(PATIENCE) == [] and all(job.lost == (end == "close") for job in held)


def test_tasks_finish_jobs_within_the_credit(bootstrap, queue):
    async def body(cluster):
        worker, tasks, counts = cluster.queue(queue, credit=3), [], []

        async def work(job):
            with job:
                await asyncio.sleep(0.01)

        async for job in worker:
            tasks.append(asyncio.create_task(work(job)))
            counts.append(sum(not task.done() for task in tasks))
            if len(tasks) == 10:
                worker.stop()
        await asyncio.gather(*tasks)
        await worker.flush()
        assert (max(counts), worker.counts()) == (3, JobCounts(10, 0, 0, 0))
        assert (await cluster.admin().describe_queue(queue)).lag == 0
    run(bootstrap, body)


def test_a_cancelled_task_gives_its_job_back(bootstrap, cluster, queue):
    async def body(cluster):
        begun = asyncio.Event()

        async def work():
            async for job in cluster.queue(queue):
                with job:
                    if job.offset == 2:
                        begun.set()
                        await asyncio.sleep(PATIENCE)

        task = asyncio.create_task(work())
        await begun.wait()
        task.cancel()
        await asyncio.wait([task])
    run(bootstrap, body)
    assert finish(cluster, queue, 8) == dict.fromkeys(VALUES[2:], 1)


def test_a_cancelled_wait_holds_no_job(bootstrap, topic):
    async def body(cluster):
        cancelled, other = (cluster.queue(f"q{topic}", topic) for _ in range(2))
        await cancelled.ready()
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(cancelled.poll(), 0.2)
        await cluster.producer().send(topic)
        assert [job.deliveries for job in await other.poll()] == [1]
    run(bootstrap, body)


HOLD_A_JOB = """
    import sys, pessoa
    for job in pessoa.connect(sys.argv[1]).queue(sys.argv[2], settings={"session.timeout.ms": 1000}):
        with job:
            input("holding\\n")
        break
    """


def test_a_killed_workers_job_goes_to_another(bootstrap, cluster, queue, program):
    process = program(HOLD_A_JOB, bootstrap, queue)
    assert process.stdout.readline() == "holding\n", process.stderr.read()
    process.kill()
    assert finish(cluster, queue, 10) == dict.fromkeys(VALUES, 1) | {b"0": 2}


def test_a_worker_that_has_lost_its_job_says_so(bootstrap, cluster, queue, program):
    process = program(HOLD_A_JOB, bootstrap, queue)
    assert process.stdout.readline() == "holding\n", process.stderr.read()
    suspend(process)
    with cluster.queue(queue, credit=10) as worker:
        held = []
        while len(held) < 10:
            assert (jobs := worker.poll(PATIENCE))
            held += jobs
        process.send_signal(signal.SIGCONT)
        assert "lost its hold on 1 of its jobs" in process.communicate("\n", timeout=PATIENCE)[1]


@pytest.mark.parametrize("end", ["break", "sys.exit()", "1 / 0"])
@pytest.mark.parametrize("loop", [
    "for job in pessoa.connect(address).queue(queue, credit=5):\n    {body}\ngc.collect()",
    "async def main():\n  async for job in (await pessoa.aio.connect(address)).queue(queue, credit=5):\n    {body}\nasyncio.run(main())"],
    ids=["blocking", "asyncio"])
def test_a_program_that_forgets_to_close_repeats_nothing(bootstrap, cluster, queue, program, loop, end):
    body = f"with job: pass\n    if job.offset == 2: {end}"
    process = program(f"import asyncio, gc, sys, pessoa\naddress, queue = sys.argv[1:]\n{loop.format(body=body)}", bootstrap, queue)
    errors = process.communicate(timeout=PATIENCE)[1]
    assert errors.endswith("ZeroDivisionError: division by zero\n") if end == "1 / 0" else errors == ""
    assert finish(cluster, queue, 7) == dict.fromkeys(VALUES[3:], 1)


def test_an_acceptance_without_an_answer_is_reported(world, program):
    node = world.start()
    with pessoa.connect(node.rpc) as cluster:
        cluster.admin().create_topic("jobs", 1)
        with cluster.producer() as producer:
            for value in VALUES:
                producer.send("jobs", value)
        process = program("import pessoa._queue\npessoa._queue.CLOSE_TIMEOUT = 0.2\nif True:" + HOLD_A_JOB, node.rpc, "mail")
        worker = cluster.queue("mail", "jobs")
        [job] = worker.poll(PATIENCE)
        assert process.stdout.readline() == "holding\n", process.stderr.read()
        suspend(node.process)
        job.accept()
        for call in (worker.flush, worker.close):
            with pytest.raises(pessoa.Error, match="timed_out"):
                call(0.1)
        assert "pessoa: while closing: timed_out" in process.communicate("\n", timeout=PATIENCE)[1]
        node.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("wait", ["list(worker)", "[job.accept() for job in worker]"], ids=["room", "jobs"])
def test_ctrl_c_ends_a_wait_and_counts_against_no_record(bootstrap, cluster, admin, queue, program, until, wait):
    process = program(f"""
        import signal, sys, pessoa
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with pessoa.connect(sys.argv[1]).queue(sys.argv[2], credit=2) as worker:
            held = worker.poll()
            {"held += worker.poll(1)" if wait == "list(worker)" else "[job.accept() for job in held]"}
            {wait}
        """, bootstrap, queue)
    left = 10 if wait == "list(worker)" else 0
    until(lambda: (described := admin.describe_queue(queue)).lag == left and described.counts.held == min(left, 2))
    process.send_signal(signal.SIGINT)
    assert process.wait(PATIENCE) == -signal.SIGINT
    assert set(finish(cluster, queue, left).values()) <= {1}


def test_a_fork_is_told_to_connect_again_and_leaves_the_jobs_alone(bootstrap, queue, program):
    process = program("""
        import os, sys, warnings, pessoa
        warnings.filterwarnings("ignore", ".*use of fork")
        cluster = pessoa.connect(sys.argv[1])
        worker = cluster.queue(sys.argv[2])
        for job in worker:
            with job:
                if os.fork() == 0:
                    for call in (job.accept, job.release, lambda: job.lost, worker.poll, worker.flush, worker.counts, worker.stop,
                                 lambda: next(iter(worker)), lambda: cluster.queue("other")):
                        try:
                            print("no error:", call())
                        except pessoa.Error as error:
                            assert "fork" in error.message and "connect again" in error.hint, error
                    sys.exit()
                assert os.wait()[1] == 0
            worker.stop()
        print(worker.counts())
        """, bootstrap, queue)
    assert process.communicate(timeout=PATIENCE) == (f"{JobCounts(1, 0, 0, 0)}\n", "")


def test_a_queue_is_described_altered_sought_and_deleted(cluster, admin, ten, queue, until):
    assert queue in admin.list_queues()
    with pytest.raises(pessoa.Error, match="exists"):
        admin.create_queue(queue)
    assert admin.create_queue(queue, config={"share.order": "key"}, exist_ok=True) is False
    described = admin.describe_queue(queue)
    assert (described.name, described.topics, described.lag, described.workers) == (queue, [ten], 10, 0)
    assert described.config["share.order"] == "none" and "share.order" not in described.chosen_config
    admin.alter_queue(queue, config={"share.order": "key"})
    assert admin.describe_queue(queue).chosen_config["share.order"] == "key"

    admin.seek_queue(queue, {(ten, 0): 7})
    for job in cluster.queue(queue):
        with job:
            until(lambda: admin.describe_queue(queue).workers == 1)
            [partition] = admin.describe_queue(queue).partitions
            assert (partition.partition, partition.start, partition.log_start, partition.high_watermark) == ((ten, 0), 7, 0, 10)
            assert (job.offset, partition.counts.held, partition.lag) == (7, 1, 3)
            with pytest.raises(pessoa.Error, match="worker"):
                admin.delete_queue(queue)
        break
    admin.delete_queue_offsets(queue, ten)
    assert admin.describe_queue(queue).topics == []
    admin.delete_queue(queue)
    assert queue not in admin.list_queues()


def test_a_retry_lists_the_records_that_are_gone(cluster, admin, ten, queue, letters):
    with cluster.queue(queue) as worker:
        worker.poll(PATIENCE)[0].reject()
        letters(1)
    admin.delete_records((ten, 0), 1)
    assert admin.retry_queue(queue).expired == [pessoa.types.ExpiredLetter(0, (ten, 0), 0)]


def test_a_loop_raises_when_its_topic_is_deleted(cluster, admin, topic):
    with cluster.queue(f"q{topic}", topic) as worker:
        admin.delete_topic(topic)
        with pytest.raises(pessoa.Error, match="unknown_topic"):
            worker.poll(PATIENCE)


def test_wrong_names_and_arguments(bootstrap, cluster, admin, ten, queue):
    admin.seek_group(ten, {(ten, 0): 0})
    closed = cluster.queue(queue)
    closed.close()
    for code, call in [
            ("not_found", lambda: cluster.queue("missing")), ("unknown_topic", lambda: cluster.queue(queue, ["missing"])),
            ("invalid_argument", lambda: cluster.queue(ten, ten)), ("invalid_argument", lambda: cluster.queue(queue, f"{queue}.dead")),
            ("invalid_config", lambda: cluster.queue(queue, settings={"no.such": 1})),
            ("invalid_config", lambda: admin.alter_queue(queue, config={"share.order": "random"})),
            ("not_found", lambda: admin.describe_queue("missing")), ("not_found", lambda: admin.retry_queue("missing")),
            ("not_found", lambda: admin.delete_queue("missing")), ("unknown_partition", lambda: admin.seek_queue(queue, {(ten, 9): 0})),
            ("shutting_down", closed.poll), ("shutting_down", lambda: list(closed))]:
        with pytest.raises(pessoa.Error) as raised:
            call()
        assert raised.value.code == code
    for kind, arguments in [(ValueError, {"credit": 0}), (TypeError, {"credit": 1.5}), (TypeError, {"topics": [b"jobs"]})]:
        with pytest.raises(kind, match=next(iter(arguments))):
            cluster.queue(queue, **arguments)
    for call in (closed.poll, closed.flush, closed.close):
        with pytest.raises(ValueError, match="timeout"):
            call(-1)

    async def body(cluster):
        with pytest.raises(pessoa.Error, match="not_found"):
            await anext(aiter(cluster.queue("missing")))
    run(bootstrap, body)
