#include "tools/cli/records/output_queue.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace pessoa::cli {

namespace {

// The pipe holds one record for so many that were read.
constexpr size_t records_read_per_queued = 32;
// At a release the reader may be idle for this long, and may take this long in all.
constexpr std::chrono::seconds release_idle_max{2}, release_time_max{5};
// No event says that a pipe was read, so it is checked at growing intervals.
constexpr std::chrono::microseconds check_interval_min{20}, check_interval_max{20'000};

// Returns the events that occurred; POLLERR needs no asking.
short poll_output(int descriptor, short events, std::chrono::nanoseconds timeout) {
  auto nanoseconds = std::max<int64_t>(timeout.count(), 0);
  timespec left{static_cast<time_t>(nanoseconds / 1'000'000'000),
                static_cast<long>(nanoseconds % 1'000'000'000)};
  pollfd at{descriptor, events, 0};
  return ::ppoll(&at, 1, &left, nullptr) == 1 ? at.revents : short{0};
}

bool holds_read_end(const std::string& process, const struct stat& pipe) {
  std::error_code unreadable;
  for (std::filesystem::directory_iterator at{process + "/fd", unreadable}, end; at != end;
       at.increment(unreadable)) {
    struct stat target {
    }, link{};
    if (::stat(at->path().c_str(), &target) == 0 && target.st_dev == pipe.st_dev
        && target.st_ino == pipe.st_ino && ::lstat(at->path().c_str(), &link) == 0
        && (link.st_mode & S_IRUSR) != 0)
      return true;
  }
  return false;
}

// 0 if it is unknown.
pid_t parent_of(const std::string& process) {
  std::ifstream status{process + "/status"};
  pid_t parent = 0;
  for (std::string word; status >> word;)
    if (word == "PPid:" && status >> parent) break;
  return parent;
}

} // namespace

output_queue::output_queue(int descriptor) : descriptor_(descriptor) {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0) return;
  if (S_ISFIFO(status.st_mode)) kind_ = kind::pipe;
  if (S_ISREG(status.st_mode)) kind_ = kind::file;
}

void output_queue::push(const client::received& record, std::string_view text) {
  if (written_ == end()) {
    buffer_.clear();
    buffer_begin_ = written_;
  }
  auto* at = entries_.empty() ? nullptr : entries_.back().at;
  if (at == nullptr || at->partition != record.partition || at->topic != record.topic)
    at = &*partitions_.insert({std::string{record.topic}, record.partition}).first;
  entries_.push_back({at, record.offset, end(), end() + text.size()});
  buffer_.append(text);
  ++records_;
}

void output_queue::push_header(std::string_view text) {
  if (text.empty()) return;
  entries_.push_back({nullptr, 0, end(), end() + text.size()});
  buffer_.append(text);
}

bool output_queue::write(std::chrono::milliseconds timeout) {
  return advance(end(), 0, clock::now() + timeout);
}

bool output_queue::wait_until_read(std::chrono::milliseconds timeout) {
  return advance(end(), end(), clock::now() + timeout);
}

// Writes and waits until both positions are reached.
bool output_queue::advance(uint64_t write_to, uint64_t read_to, clock::time_point deadline) {
  auto interval = check_interval_min;
  while (true) {
    update_read();
    if (closed()) return false;
    if (written_ >= write_to && read_ >= read_to) return true;
    if (clock::now() >= deadline) return false;
    if (auto limit = std::min(write_to, write_limit()); limit > written_) {
      write_some(limit, deadline);
      interval = check_interval_min;
    } else {
      if (poll_output(descriptor_, 0, interval) != 0) error_ = EPIPE;
      interval = std::min(interval * 2, check_interval_max);
    }
  }
}

uint64_t output_queue::write_limit() const {
  auto window = std::max<size_t>(1, records_read_ / records_read_per_queued);
  // A shared pipe may never be empty.
  if (kind_ != kind::pipe || shared_ || window >= entries_.size()) return end();
  return entries_[window - 1].end;
}

void output_queue::write_some(uint64_t limit, clock::time_point deadline) {
  if (kind_ != kind::file) {
    if (poll_output(descriptor_, POLLOUT, deadline - clock::now()) == 0) return;
    // A writable pipe takes PIPE_BUF bytes without blocking. O_NONBLOCK would affect other users of the descriptor.
    if (limit > written_ + PIPE_BUF) {
      limit = written_ + PIPE_BUF;
      auto cut =
          std::partition_point(entries_.begin(), entries_.end(), [&](auto& e) { return e.end <= limit; });
      if (cut != entries_.end() && cut->begin > written_) limit = cut->begin; // whole records, if they fit
    }
  }
  auto count = ::write(descriptor_, buffer_.data() + (written_ - buffer_begin_), limit - written_);
  if (count >= 0)
    written_ += static_cast<uint64_t>(count);
  else if (errno != EINTR && errno != EAGAIN)
    error_ = errno == ECONNRESET ? EPIPE : errno;
}

void output_queue::update_read() {
  int in_pipe = 0;
  if (kind_ == kind::pipe && read_ < written_ && ::ioctl(descriptor_, FIONREAD, &in_pipe) != 0) in_pipe = 0;
  // The bytes of another writer count as ours, which can only delay a commit.
  if (auto unread = static_cast<uint64_t>(in_pipe); unread > written_ - read_)
    shared_ = true;
  else
    read_ = written_ - unread;
  for (; !entries_.empty() && entries_.front().end <= read_; ++records_read_)
    entries_.pop_front();
}

bool output_queue::is_ignored_by_caller() const {
  constexpr int ancestors_max = 8;
  struct stat pipe {};
  if (kind_ != kind::pipe || read_ > 0 || ::fstat(descriptor_, &pipe) != 0) return false;
  pid_t ancestor = ::getppid();
  for (int depth = 0; depth < ancestors_max && ancestor > 0; ++depth) {
    const auto process = "/proc/" + std::to_string(ancestor);
    if (holds_read_end(process, pipe)) return true;
    ancestor = parent_of(process);
  }
  return false;
}

output_queue::offsets output_queue::unprocessed() {
  update_read();
  offsets out;
  const client::topic_partition* previous = nullptr;
  for (auto& each : entries_) {
    if (each.at != nullptr && each.at != previous) out.try_emplace(*each.at, each.offset);
    previous = each.at;
  }
  return out;
}

// A record that is partly written stays, or the output would be garbled.
output_queue::offsets output_queue::drop_unwritten(const std::set<client::topic_partition>& partitions) {
  offsets dropped;
  std::deque<entry> kept;
  std::string rest;
  for (auto each : entries_) {
    if (each.begin >= written_ && each.at != nullptr && partitions.contains(*each.at)) {
      dropped.try_emplace(*each.at, each.offset);
      --records_;
      continue;
    }
    if (each.end >= written_) {
      auto from = std::max(each.begin, written_);
      if (each.begin >= written_) each.begin = written_ + rest.size();
      rest.append(buffer_, from - buffer_begin_, each.end - from);
      each.end = written_ + rest.size();
    }
    kept.push_back(each);
  }
  entries_ = std::move(kept);
  buffer_ = std::move(rest);
  buffer_begin_ = written_;
  return dropped;
}

output_queue::offsets output_queue::release(const std::vector<client::topic_partition>& partitions) {
  const std::set<client::topic_partition> leaving{partitions.begin(), partitions.end()};
  auto leaves = [&](const entry& each) { return each.at != nullptr && leaving.contains(*each.at); };
  auto dropped = drop_unwritten(leaving);
  if (auto last = std::find_if(entries_.rbegin(), entries_.rend(), leaves); last != entries_.rend()) {
    auto position = last->end;
    auto deadline = clock::now() + release_time_max;
    for (auto before = read_;
         !advance(position, position, std::min(deadline, clock::now() + release_idle_max)); before = read_)
      if (closed() || read_ == before || clock::now() >= deadline) break;
  }
  update_read();
  offsets out;
  for (auto& each : entries_)
    if (leaves(each)) out.try_emplace(*std::exchange(each.at, nullptr), each.offset);
  out.merge(dropped);
  return out;
}

} // namespace pessoa::cli
