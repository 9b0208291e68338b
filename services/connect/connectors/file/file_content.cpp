#include "services/connect/connectors/file/file_content.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

namespace pessoa::connect {

namespace {

constexpr int64_t block_bytes = 64 << 10;

std::string_view compression_of(std::string_view front) {
  if (front.starts_with("\x1f\x8b")) return "gzip";
  if (front.starts_with("\x28\xb5\x2f\xfd") || front.starts_with("P*M\x18")) return "zstd";
  if (front.starts_with("\3757zXZ")) return "xz";
  if (front.starts_with("BZh") && (front.find("1AY&SY") == 4 || front.find("\x17rE8P") == 4)) return "bzip2";
  if (front.starts_with("\x04\x22\x4d\x18")) return "LZ4";
  if (front.starts_with("\x89LZO")) return "lzop";
  if (front.starts_with("LZIP\x01")) return "lzip";
  if (front.starts_with("\x1f\x9d")) return "LZW";
  if (front.starts_with("PK\x03\x04")) return "ZIP";
  return {};
}

std::optional<file_status> status_at(int directory, const char* path, int flags) {
  struct statx found {};
  if (::statx(directory, path, flags, STATX_BASIC_STATS | STATX_BTIME, &found) != 0) return std::nullopt;
  const auto nanoseconds = [](const statx_timestamp& time) {
    constexpr int64_t seconds_max = 9'000'000'000;
    return std::clamp<int64_t>(time.tv_sec, 0, seconds_max) * 1'000'000'000 + time.tv_nsec;
  };
  return file_status{.device = makedev(found.stx_dev_major, found.stx_dev_minor),
                     .inode = found.stx_ino,
                     .born_ns = (found.stx_mask & STATX_BTIME) != 0 ? nanoseconds(found.stx_btime) : 0,
                     .modified_ns = nanoseconds(found.stx_mtime),
                     .changed_ns = nanoseconds(found.stx_ctime),
                     .size = static_cast<int64_t>(found.stx_size),
                     .is_regular = S_ISREG(found.stx_mode),
                     .is_directory = S_ISDIR(found.stx_mode),
                     .is_deleted = found.stx_nlink == 0};
}

bool is_all_nul(std::string_view bytes) {
  return bytes.front() == '\0' && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0;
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

std::optional<file_status> status_of(const std::string& path) { return status_at(AT_FDCWD, path.c_str(), 0); }

// A stream of one or more frames, and a window on its output.
class file_content::decompressor {
public:
  explicit decompressor(bool is_gzip) : zstd_(is_gzip ? nullptr : ZSTD_createDCtx(), ZSTD_freeDCtx) {
    inflateInit2(&gzip_, MAX_WBITS + 16);
  }
  decompressor(const decompressor&) = delete;
  decompressor& operator=(const decompressor&) = delete;
  ~decompressor() { inflateEnd(&gzip_); }

  // Moves bytes from `input` to `window`. False for damage.
  bool step() {
    const auto before = window.size();
    window.resize(before + block_bytes);
    ZSTD_inBuffer from{input.data(), input.size(), 0};
    ZSTD_outBuffer to{window.data(), window.size(), before};
    const bool is_sound = zstd_ ? step_zstd(from, to) : step_gzip(from, to);
    input.erase(0, from.pos);
    window.resize(to.pos);
    return is_sound;
  }
  [[nodiscard]] int64_t window_end() const { return window_start + std::ssize(window); }

  std::string input, window;
  int64_t input_end = 0, window_start = 0;
  bool is_between_frames = false;

private:
  bool step_zstd(ZSTD_inBuffer& from, ZSTD_outBuffer& to) {
    const auto status = ZSTD_decompressStream(zstd_.get(), &to, &from);
    is_between_frames = status == 0;
    return ZSTD_isError(status) == 0;
  }

  bool step_gzip(ZSTD_inBuffer& from, ZSTD_outBuffer& to) {
    gzip_.next_in = static_cast<const Bytef*>(from.src);
    gzip_.avail_in = static_cast<uInt>(from.size);
    gzip_.next_out = static_cast<Bytef*>(to.dst) + to.pos;
    gzip_.avail_out = static_cast<uInt>(to.size - to.pos);
    const int status = inflate(&gzip_, Z_NO_FLUSH);
    from.pos = from.size - gzip_.avail_in;
    to.pos = to.size - gzip_.avail_out;
    is_between_frames = status == Z_STREAM_END;
    if (is_between_frames) inflateReset(&gzip_);
    return status == Z_OK || status == Z_STREAM_END || status == Z_BUF_ERROR;
  }

  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> zstd_;
  z_stream gzip_{};
};

file_content::file_content(std::string path, kj::AutoCloseFd descriptor)
    : opened_as_(std::move(path)), descriptor_(std::move(descriptor)) {}

file_content::~file_content() = default;

result<std::unique_ptr<file_content>> file_content::open(const std::string& path) {
  kj::AutoCloseFd descriptor{::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)};
  if (descriptor.get() < 0 && errno == ENOENT) return std::unique_ptr<file_content>{};
  if (descriptor.get() < 0) return file_failure("cannot read", path);
  auto file = std::make_unique<file_content>(path, std::move(descriptor));
  PESSOA_CHECK(file->refresh());
  if (!file->status_.is_regular) file.reset();
  return file;
}

result<void> file_content::refresh() {
  const auto now = status_at(descriptor_, "", AT_EMPTY_PATH);
  if (!now) return file_failure("cannot read", opened_as_);
  if (now->is_regular && !now->is_same_version(status_)) {
    PESSOA_TRY(const auto front, read_raw(0, 16));
    compression_ = compression_of(front);
    first_data_.reset();
    release_buffers();
  }
  status_ = *now;
  return {};
}

bool file_content::is_unchanged() const {
  const auto now = status_at(descriptor_, "", AT_EMPTY_PATH);
  return now && now->is_same_version(status_);
}

result<std::string> file_content::raw_signature() const {
  PESSOA_TRY(const auto head, read_raw(0, look_back_bytes));
  PESSOA_TRY(const auto tail,
             read_raw(std::max<int64_t>(0, status_.size - look_back_bytes), look_back_bytes));
  return joined(status_.size, '-', crc32c(as_bytes(head)), '-', crc32c(as_bytes(tail)));
}

// The kernel refuses a read lease while there is a writer. One that opens the file meanwhile causes a signal, which would end
// this process if it were the usual one.
std::optional<bool> file_content::is_open_for_writing() const {
  ::fcntl(descriptor_, F_SETSIG, SIGURG);
  if (::fcntl(descriptor_, F_SETLEASE, F_RDLCK) != 0)
    return errno == EAGAIN ? std::optional{true} : std::nullopt;
  ::fcntl(descriptor_, F_SETLEASE, F_UNLCK);
  return false;
}

std::string file_content::current_path() const {
  std::error_code no_proc;
  std::string path = std::filesystem::read_symlink(joined("/proc/self/fd/", descriptor_.get()), no_proc);
  constexpr std::string_view mark = " (deleted)";
  if (path.ends_with(mark)) path.resize(path.size() - mark.size());
  return no_proc ? opened_as_ : path;
}

void file_content::release_buffers() { stream_.reset(); }

bool file_content::is_readable() const {
  return !is_compressed() || compression_ == "gzip" || compression_ == "zstd";
}

bool file_content::is_cut_off() const { return stream_ && !stream_->is_between_frames; }

int64_t file_content::bytes_after(int64_t offset) const {
  if (is_compressed()) offset = stream_ ? stream_->input_end : 0;
  return std::max<int64_t>(0, status_.size - offset);
}

result<std::string> file_content::read_at(int64_t offset, int64_t bytes) {
  return is_compressed() ? read_decompressed(offset, bytes) : read_raw(offset, bytes);
}

result<std::string> file_content::read_raw(int64_t offset, int64_t bytes) const {
  std::string out(static_cast<size_t>(std::max<int64_t>(bytes, 0)), '\0');
  const auto count = ::pread(descriptor_, out.data(), out.size(), offset);
  if (count < 0) return file_failure("cannot read", current_path());
  out.resize(static_cast<size_t>(count));
  return out;
}

result<std::string> file_content::read_decompressed(int64_t offset, int64_t bytes) {
  if (!stream_ || offset < stream_->window_start)
    stream_ = std::make_unique<decompressor>(compression_ == "gzip");
  auto& stream = *stream_;
  while (stream.window_end() < offset + bytes) {
    const auto passed =
        std::clamp<int64_t>(offset - look_back_bytes - stream.window_start, 0, std::ssize(stream.window));
    stream.window.erase(0, static_cast<size_t>(passed));
    stream.window_start += passed;
    if (stream.input.empty()) {
      PESSOA_TRY(stream.input, read_raw(stream.input_end, block_bytes));
      stream.input_end += std::ssize(stream.input);
    }
    const bool input_has_ended = stream.input.empty();
    if (input_has_ended && stream.is_between_frames) break;
    const auto before = stream.window_end();
    if (!stream.step()) {
      release_buffers();
      return blocked(joined(current_path(), " is damaged: it is not valid ", compression_),
                     "replace or remove the file");
    }
    if (input_has_ended && stream.window_end() == before) break;
  }
  if (offset >= stream.window_end()) return std::string{};
  return stream.window.substr(static_cast<size_t>(offset - stream.window_start), static_cast<size_t>(bytes));
}

result<std::optional<int64_t>> file_content::find_data(int64_t offset) {
  if (first_data_ && offset <= *first_data_) return first_data_;
  for (int64_t at = offset, bytes = 512;; bytes = block_bytes) {
    if (!is_compressed()) at = std::max<int64_t>(at, ::lseek(descriptor_, at, SEEK_DATA));
    PESSOA_TRY(const auto block, read_at(at, bytes));
    if (block.empty()) return std::optional<int64_t>{};
    if (is_all_nul(block)) {
      at += std::ssize(block);
      continue;
    }
    const std::optional found = at + static_cast<int64_t>(block.find_first_not_of('\0'));
    if (offset == 0) first_data_ = found;
    return found;
  }
}

} // namespace pessoa::connect
