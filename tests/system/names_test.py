"""Names that others choose cannot command the terminal, forge lines, or run in a shell that a remedy is pasted into."""
import os
import re
import socket
import struct
import subprocess
import unittest
from pathlib import Path

from record_history import Transaction
from world import BINARY, PATIENCE, World

NAME = "größe\x1b[2J\nFORGED\n  try: \x9b\u202e\u200b"
SHOWN = r"größe\x1b[2J\x0aFORGED\x0a  try: \xc2\x9b\xe2\x80\xae\xe2\x80\x8b"


def kafka_string(text):
    data = os.fsencode(text)
    return struct.pack(">h", len(data)) + data


class Names(World):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.ok("topic", "create", "t")

    def join(self, group, client_id):
        """Sends a JoinGroup of version 3, whose member stays for five minutes."""
        request = (struct.pack(">hhi", 11, 3, 1) + kafka_string(client_id) + kafka_string(group) + struct.pack(">ii", 300_000, 300_000)
                   + kafka_string("") + kafka_string("consumer") + struct.pack(">i", 1) + kafka_string("range") + struct.pack(">i", 0))
        host, port = self.node.kafka.rsplit(":", 1)
        self.ok("group", "seek", "--topic", "t", "--to", "start", "--", group)  # waits for the coordinator
        connection = self.enterContext(socket.create_connection((host, int(port)), PATIENCE))
        connection.sendall(struct.pack(">i", len(request)) + request)
        self.assertEqual(connection.recv(14, socket.MSG_WAITALL)[12:], b"\0\0")

    def shows(self, status, *command, shown=SHOWN):
        with self.subTest(command[:2]):
            ended = self.run_command(*command)
            self.assertEqual(ended.status, status, ended)
            self.assertIn(shown.encode(), ended.out + ended.err)
            self.assertNotRegex((ended.out + ended.err).decode(), "[\x1b\x9b\u202e\u200b]|\nFORGED")

    def test_a_members_name_is_escaped_but_exact_in_json(self):
        self.join("g", NAME)
        self.shows(0, "group", "describe", "g")
        self.shows(0, "group", "members", "g")
        self.shows(1, "group", "seek", "g", "--to", "end")
        self.assertEqual(self.ok("group", "members", "g", "--output", "json").json()[0]["clientId"], NAME)

    def test_a_transactional_id_is_escaped(self):
        Transaction(self, "t", NAME).write(["0 k v\n"])
        self.shows(0, "txn", "list")
        self.shows(0, "txn", "describe", NAME)

    def test_confirmations_are_escaped(self):
        self.ok("group", "seek", NAME, "--topic", "t", "--to", "start")
        self.shows(2, "group", "delete", NAME)
        self.shows(0, "group", "delete", NAME, "--yes")
        self.ok("queue", "create", NAME, "--from", "t", "-c", "errors.deadletterqueue.topic.name=")
        self.shows(2, "queue", "delete", NAME)
        self.shows(0, "queue", "delete", NAME, "--yes")
        self.shows(2, "group", "delete", os.fsdecode(b"\xff\xc3"), shown=r"\xff\xc3")

    def test_a_pasted_remedy_acts_on_its_group_and_runs_nothing_else(self):
        path = f"{os.path.dirname(BINARY)}:{self.env['PATH']}"
        for number, group in enumerate(("g$(touch PWNED)", "-x 'a' \"b\" \\ `touch PWNED`", "it's\nfine\x1b; touch PWNED #é")):
            with self.subTest(group):
                self.join(group, f"client{number}")
                said = self.fails(1, "try: ", "group", "delete", "--yes", "--", group).err
                pasted = subprocess.run(["bash", "-c", re.search(rb"try: .*?(pessoa group members.*)", said)[1]],
                                        cwd=self.root, env={**self.env, "PATH": path}, capture_output=True, timeout=PATIENCE)
                self.assertFalse(Path(self.root, "PWNED").exists())
                self.assertIn(b"client%d" % number, pasted.stdout, pasted)

    def test_a_syntax_error_is_escaped_and_keeps_its_marker(self):
        self.shows(2, "sql", 'SELECT "\x9b" a "b\x1b[2J\u202e"',
                   shown='\n    SELECT "\\xc2\\x9b" a "b\\x1b[2J\\xe2\\x80\\xae"\n' + " " * 24 + "^\n")

    def test_a_plan_has_one_line_for_each_change(self):
        file = Path(self.path("cluster.toml"))
        file.write_text('[queues."a\\nFORGED"]\ntopics = ["t"]\nconfig = {"errors.deadletterqueue.topic.name" = ""}\n[topics.t]\n')
        self.shows(0, "apply", str(file), "--dry-run", shown=r"a\x0aFORGED")

    def test_letters_stay_readable_and_columns_aligned(self):
        self.shows(2, "topic", "create", "größe", shown="topic name 'größe' has 'ö'")
        for group in "größe", "日本語", "e\u0301", "plain":
            self.ok("group", "seek", group, "--topic", "t", "--to", "start")
        self.assertCountEqual(re.findall(r"^(.*)Empty", self.ok("group", "list").out.decode(), re.M),
                              ["größe   ", "日本語  ", "e\u0301       ", "plain   "])

    def test_our_own_colours_stay(self):
        terminal, its_end = os.openpty()
        with open(terminal, "rb", buffering=0) as screen, open(its_end, "wb") as errors:
            subprocess.run([BINARY, "group", "delete", NAME], stderr=errors, env={**self.env, "NO_COLOR": "", "TERM": "xterm"},
                           timeout=PATIENCE)
            self.assertIn(f"\x1b[31merror:\x1b[0m deleting {SHOWN} ".encode(), screen.readline())


if __name__ == "__main__":
    unittest.main()
