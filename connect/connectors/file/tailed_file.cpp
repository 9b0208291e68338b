#include "connect/connectors/file/tailed_file.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <fcntl.h>
#include <unistd.h>

namespace pessoa::connect {

namespace {

constexpr size_t head_bytes_max = 1024;

// gzip, zstd, xz, bzip2, ZIP
bool is_compressed(std::string_view front) {
  return front.starts_with("\x1f\x8b") || front.starts_with("\x28\xb5\x2f\xfd")
         || front.starts_with("\3757zXZ") || (front.starts_with("BZh") && front.find("1AY&SY") == 4)
         || front.starts_with("PK\x03\x04");
}

} // namespace

error file_failure(const std::string& what, const std::string& path) {
  const int number = errno;
  return blocked(what + ' ' + path + ": " + std::generic_category().message(number),
                 number == ENOSPC || number == EDQUOT ? "free some space"
                 : number == ENOTSUP
                     ? "use a file system with extended attributes and hard links, such as ext4 or XFS"
                 : number == EMFILE ? "match fewer files, or raise the limit of open files"
                                    : "check the path, and this user's rights");
}

std::string file_key(const struct stat& of) {
  return "file/" + std::to_string(of.st_dev) + '/' + std::to_string(of.st_ino);
}

std::string file_position::encode() const {
  return joined(offset, ' ', head_bytes, ' ', head_checksum, ' ', after_unfinished, ' ', path);
}

std::optional<file_position> file_position::decode(const std::string& text) {
  std::istringstream in{text};
  file_position out;
  in >> out.offset >> out.head_bytes >> out.head_checksum >> out.after_unfinished;
  if (!std::getline(in.ignore(), out.path, '\0') || out.offset < 0 || out.head_bytes > head_bytes_max)
    return std::nullopt;
  return out;
}

result<std::unique_ptr<tailed_file>> tailed_file::open(const std::string& path) {
  auto file = std::make_unique<tailed_file>();
  file->path = path;
  file->descriptor_ = kj::AutoCloseFd{::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)};
  if (file->descriptor_.get() < 0 && errno == ENOENT) return std::unique_ptr<tailed_file>{};
  if (file->descriptor_.get() < 0 || ::fstat(file->descriptor_, &file->status_) != 0)
    return file_failure("cannot read", path);
  if (!S_ISREG(file->status_.st_mode)) file.reset();
  return file;
}

result<std::string> tailed_file::read_at(int64_t offset, size_t bytes) const {
  std::string out(bytes, '\0');
  const auto count = ::pread(descriptor_, out.data(), bytes, offset);
  if (count < 0) return file_failure("cannot read", path);
  out.resize(static_cast<size_t>(count));
  return out;
}

result<bool> tailed_file::head_is(size_t bytes, uint32_t checksum) const {
  PESSOA_TRY(const auto head, read_at(0, bytes));
  return head.size() == bytes && crc32c(as_bytes(head)) == checksum;
}

result<bool> tailed_file::resume(const file_position& stored) {
  PESSOA_TRY(const bool same, head_is(stored.head_bytes, stored.head_checksum));
  if (!same) return false;
  lines_ = line_splitter{stored.offset, stored.after_unfinished};
  head_bytes_ = stored.head_bytes;
  head_checksum_ = stored.head_checksum;
  return true;
}

result<std::optional<std::string>> tailed_file::inspect() {
  const auto before = std::pair{status_.st_size, modified()};
  if (::fstat(descriptor_, &status_) != 0) return file_failure("cannot read", path);
  const bool has_changed = before != std::pair{status_.st_size, modified()};
  if (has_changed) quiet_since = clock::now();
  is_skipped_ = is_skipped_ && !has_changed;
  if (!has_changed && status_.st_size == lines_.fed()) return std::optional<std::string>{};
  PESSOA_TRY(const bool same, head_is(head_bytes_, head_checksum_));
  if (same && status_.st_size >= lines_.fed()) return std::optional<std::string>{};
  const auto taken = std::exchange(lines_, line_splitter{0}).taken();
  head_bytes_ = head_checksum_ = 0;
  return std::optional{
      joined(path, " was truncated or overwritten, and is read from its start; what stood behind byte ",
             taken, " is lost. Rotate by renaming, not with copytruncate")};
}

result<bool> tailed_file::is_text() {
  PESSOA_TRY(const auto front, read_at(0, 16));
  if (is_compressed(front)) return false;
  PESSOA_CHECK(check_line_encoding(front, path));
  return true;
}

line_splitter::emit tailed_file::adder(source_batch& batch, const std::string& topic) const {
  batch.origin = path + ", byte";
  return [&batch, &topic](source_record line) {
    line.topic = topic;
    batch.add(std::move(line));
  };
}

result<void> tailed_file::read(source_batch& batch, const std::string& topic, size_t bytes) {
  if (lines_.taken() == 0) {
    PESSOA_TRY(const bool readable, is_text());
    is_skipped_ = !readable;
    if (is_skipped_) batch.warnings.push_back(path + " is compressed, and is skipped");
  }
  const auto add = adder(batch, topic);
  for (size_t fed = 0; unread_bytes() > 0 && std::max(fed, batch.bytes) < bytes;) {
    const auto at = lines_.fed();
    PESSOA_TRY(const auto piece,
               read_at(at, std::min(line_piece_bytes, static_cast<size_t>(unread_bytes()))));
    // The piece may stem from new content, if the file was truncated since it was inspected.
    PESSOA_TRY(const bool same, head_is(head_bytes_, head_checksum_));
    if (piece.empty() || !same) {
      status_.st_size = at;
      break;
    }
    if (const auto known = static_cast<int64_t>(head_bytes_) - at;
        head_bytes_ < head_bytes_max && known < std::ssize(piece)) {
      const auto more =
          std::string_view{piece}.substr(static_cast<size_t>(known), head_bytes_max - head_bytes_);
      head_checksum_ = crc32c(as_bytes(more), head_checksum_);
      head_bytes_ += more.size();
    }
    lines_.feed(piece, add);
    fed += piece.size();
  }
  return {};
}

void tailed_file::finish_line(source_batch& batch, const std::string& topic) {
  lines_.finish(adder(batch, topic));
}

} // namespace pessoa::connect
