#include "tools/cli/records/output_queue.hpp"

#include <catch2/catch.hpp>

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <unistd.h>

using namespace pessoa;
using namespace pessoa::cli;
using namespace std::chrono_literals;

namespace {

const client::topic_partition first_partition{"t", 0}, second_partition{"t", 1};

// A queue that writes into a pipe, and the pipe's reader.
struct piped_queue {
  piped_queue() : queue(open_pipe()), old_handler(std::signal(SIGPIPE, SIG_IGN)) {}
  ~piped_queue() {
    close_reader();
    ::close(ends[1]);
    std::signal(SIGPIPE, old_handler);
  }
  int open_pipe() {
    REQUIRE(::pipe(ends) == 0);
    REQUIRE(::fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0);
    return ends[1];
  }
  void close_reader() {
    if (ends[0] >= 0) ::close(std::exchange(ends[0], -1));
  }
  void push(int32_t partition, int64_t offset, std::string_view text) {
    queue.push({"t", partition, offset, 0, {}, {}, {}}, text);
  }
  // Lets the queue write, then reads once.
  std::string read(size_t bytes_max = 1 << 20) {
    std::string out(bytes_max, '\0');
    for (int attempt = 0; attempt < 1000; ++attempt) {
      bool written = queue.write(1ms);
      auto count = ::read(ends[0], out.data(), out.size());
      if (count > 0) return out.substr(0, static_cast<size_t>(count));
      if (written) break;
    }
    return {};
  }
  std::string read_all() {
    std::string out;
    for (auto piece = read(); !piece.empty(); piece = read())
      out += piece;
    return out;
  }

  int ends[2] = {-1, -1};
  output_queue queue;
  void (*old_handler)(int);
};

} // namespace

TEST_CASE("output queue: a record is processed when its last byte has left the pipe", "[cli][output]") {
  piped_queue p;
  p.push(0, 10, "abc\n");
  p.push(1, 20, "def\n");
  CHECK(p.read(3) == "abc");
  CHECK(p.queue.unprocessed() == output_queue::offsets{{first_partition, 10}, {second_partition, 20}});
  CHECK(p.read() == "\n");
  CHECK(p.queue.unprocessed() == output_queue::offsets{{second_partition, 20}});
  CHECK_FALSE(p.queue.wait_until_read(1ms));
  CHECK(p.read() == "def\n");
  CHECK(p.queue.wait_until_read(1ms));
  CHECK(p.queue.unprocessed().empty());
}

TEST_CASE("output queue: a reader that leaves has taken only what it has read", "[cli][output]") {
  piped_queue p;
  for (int offset = 0; offset < 100; ++offset)
    p.push(0, offset, "x\n");
  for (int i = 0; i < 3; ++i)
    CHECK(p.read() == "x\n");
  p.queue.write(1ms);
  p.close_reader();
  CHECK_FALSE(p.queue.write(10s));
  CHECK(p.queue.error() == EPIPE);
  CHECK(p.queue.release({first_partition}) == output_queue::offsets{{first_partition, 3}});
}

TEST_CASE("output queue: a release drops unwritten records, and completes one that is begun",
          "[cli][output]") {
  piped_queue p;
  const std::string larger_than_the_pipe(1 << 21, 'x');
  p.push(0, 10, larger_than_the_pipe);
  p.push(1, 20, "a");
  p.push(0, 11, "dropped");
  p.push(1, 21, "b");
  CHECK(p.read(1) == "x");
  CHECK(p.queue.release({first_partition}) == output_queue::offsets{{first_partition, 10}});
  CHECK(p.queue.unprocessed() == output_queue::offsets{{second_partition, 20}});
  CHECK(p.queue.records() == 3);
  bool intact = "x" + p.read_all() == larger_than_the_pipe + "ab";
  CHECK(intact);
  CHECK(p.queue.unprocessed().empty());
}

TEST_CASE("output queue: another writer of the pipe does not stop it", "[cli][output]") {
  piped_queue p;
  REQUIRE(::write(p.ends[1], "other", 5) == 5);
  p.push(0, 0, "a");
  p.push(0, 1, "b");
  CHECK(p.queue.write(10s));
  CHECK(p.queue.unprocessed() == output_queue::offsets{{first_partition, 0}});
  CHECK(p.read() == "otherab");
  CHECK(p.queue.unprocessed().empty());
}
