"""The console with 10,000 topics, and with a search through 1 GiB. It measures times, so only scripts/interop runs it."""
import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from browser import Browser
from console_world import ConsoleWorld

TOPICS = int(os.environ.get("PESSOA_CONSOLE_TOPICS", 10_000))
MEBIBYTES = int(os.environ.get("PESSOA_CONSOLE_MIB", 1024))


def cpu_ticks(process):
    return sum(map(int, Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]))


class Scale(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()

    def tearDown(self):
        print(f"peak memory of the console: {self.api.peak_memory() >> 20} MiB")
        self.assert_within_memory(self.api)

    def test_the_topics_page_is_usable_within_a_second(self):
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda n: self.api.call("POST", "topics", {"name": f"topic-{n:05}"}), range(TOPICS)))
        self.stop_console(self.api.process)
        self.api = self.start_console()
        browser = Browser(self, self.api.url)
        browser.visit("moves")
        times = []
        for _ in range(5):
            browser.driver.get("about:blank")
            time.sleep(1.5)
            browser.driver.get(self.api.url + "/#/topics")
            # The browser's own clock, from the start of the navigation.
            times.append(round(browser.driver.execute_async_script("""const done = arguments[0];
                const look = () => document.querySelector('td a') ? done(performance.now()) : setTimeout(look, 5);
                look()""")))
        print(f"{TOPICS} topics: the first rows after {times} ms")
        browser.see(f"of {TOPICS:,}")
        browser.fill(search=f"{TOPICS - 1:05}")
        browser.see("1–1 of 1")
        for route in "overview", "actors":
            browser.visit(route)
            self.assertEqual(browser.text(".notice.bad"), "")
        self.assertLess(sorted(times)[2], 1000)

    def test_a_long_search_can_be_cancelled_and_continued(self):
        self.api.call("POST", "topics", {"name": "large", "partitions": 4})
        block = (b'{"value":"' + b"0123456789abcdef" * 64 + b'"}\n') * 8192
        for _ in range(MEBIBYTES // 8):
            self.api.call("POST", "topics/large/records", block)
        self.api.call("POST", "topics/large/records", {"value": "needle"})
        browser = Browser(self, self.api.url)
        browser.visit("topics/large")
        browser.fill(contains="needle")
        # Within the page, because the search may be over before the driver has clicked.
        browser.driver.execute_async_script("""const done = arguments[0];
            document.querySelector('form').requestSubmit();
            const look = () => /searched/.test(document.body.textContent)
              ? done([...document.querySelectorAll('button')].find(e => e.textContent === 'Cancel').click()) : setTimeout(look, 5);
            look()""")
        browser.see("Stopped")
        time.sleep(0.5)
        shown, ticks = browser.text("h2"), cpu_ticks(self.api.process)
        time.sleep(1)
        self.assertEqual(browser.text("h2"), shown)
        self.assertLess(cpu_ticks(self.api.process) - ticks, 10)
        began = time.monotonic()
        browser.click("Continue")
        browser.see(f"1 record in {MEBIBYTES * 1024 + 1:,} searched")
        print(f"{shown}; the rest of {MEBIBYTES} MiB took {time.monotonic() - began:.1f} s")


if __name__ == "__main__":
    unittest.main()
