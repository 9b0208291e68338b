#include "services/connect/connectors/s3/object_reader.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

namespace pessoa::connect {

// Expands a stream of one or more frames as its bytes arrive.
class object_reader::expander {
public:
  expander() = default;
  expander(const expander&) = delete;
  expander& operator=(const expander&) = delete;
  virtual ~expander() = default;

  // Takes from the front of `in`. Returns the bytes written; none for damage.
  virtual std::optional<size_t> expand(std::string_view& in, std::span<char> out) = 0;
  bool between_frames = true;
};

namespace {

class zstd_expander final : public object_reader::expander {
public:
  std::optional<size_t> expand(std::string_view& in, std::span<char> out) override {
    ZSTD_inBuffer source{in.data(), in.size(), 0};
    ZSTD_outBuffer target{out.data(), out.size(), 0};
    const auto status = ZSTD_decompressStream(state_.get(), &target, &source);
    if (ZSTD_isError(status) != 0) return std::nullopt;
    between_frames = status == 0;
    in.remove_prefix(source.pos);
    return target.pos;
  }

private:
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> state_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

class gzip_expander final : public object_reader::expander {
public:
  gzip_expander() { inflateInit2(&state_, MAX_WBITS + 16); }
  ~gzip_expander() override { inflateEnd(&state_); }

  std::optional<size_t> expand(std::string_view& in, std::span<char> out) override {
    state_.next_in = as_bytes(in).data();
    state_.avail_in = static_cast<uInt>(in.size());
    state_.next_out = reinterpret_cast<Bytef*>(out.data());
    state_.avail_out = static_cast<uInt>(out.size());
    const int status = inflate(&state_, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR) return std::nullopt;
    in.remove_prefix(in.size() - state_.avail_in);
    const auto written = out.size() - state_.avail_out;
    between_frames = status == Z_STREAM_END;
    if (between_frames) inflateReset(&state_);
    return written;
  }

private:
  z_stream state_{};
};

std::unique_ptr<object_reader::expander> expander_for(object_compression used) {
  if (used == object_compression::zstd) return std::make_unique<zstd_expander>();
  if (used == object_compression::gzip) return std::make_unique<gzip_expander>();
  return nullptr;
}

} // namespace

object_reader::object_reader(s3_bucket& client, s3_object object, object_place from, size_t line_bytes_max,
                             int64_t range_bytes)
    : client_(client), object_(std::move(object)), lines_(from.taken, false, line_bytes_max), from_(from),
      line_bytes_max_(line_bytes_max), range_bytes_(range_bytes) {}

object_reader::~object_reader() = default;

// The first bytes tell the format, also when it goes on further in.
result<bool> object_reader::start() {
  if (object_.size > 0) {
    PESSOA_TRY(const bool is_there,
               fetch(from_.taken > 0 ? static_cast<int64_t>(line_piece_bytes) : range_bytes_));
    if (!is_there) return false;
  }
  const auto used = compression_of(unread_);
  expander_ = expander_for(used);
  hides_compression_ = expander_ && used != compression_by_name(object_.key);
  if (hides_compression_ && !from_.is_by_content) lines_ = line_splitter{0, false, line_bytes_max_};
  if (expander_) {
    to_skip_ = lines_.taken();
  } else {
    PESSOA_CHECK(check_is_text(unread_, client_.name_of(object_.key)));
    is_checked_ = true;
    if (from_.taken > 0) {
      unread_ = {};
      fetched_ = from_.taken;
    }
  }
  started_ = true;
  return true;
}

result<bool> object_reader::fetch(int64_t bytes) {
  const auto end = std::min(fetched_ + bytes, object_.size);
  s3_headers conditions;
  if (!object_.etag.empty()) conditions.emplace_back("If-Match", object_.etag);
  PESSOA_TRY(auto reply, client_.read(object_.key, static_cast<uint64_t>(fetched_),
                                      static_cast<uint64_t>(end - fetched_), std::move(conditions)));
  auto& answer = reply.answer;
  if (answer.status == 412 || answer.status == 416 || answer.status == 404) return false;
  PESSOA_CHECK(outcome_of(reply));
  if (std::ssize(answer.body) != end - fetched_)
    return unavailable(joined(client_.name_of(object_.key), " gave ", answer.body.size(),
                              " bytes for a range of ", end - fetched_));
  unread_ = range_ = std::move(answer.body);
  fetched_ = end;
  return true;
}

result<object_reader::progress> object_reader::read(const line_splitter::emit& each) {
  if (!started_ || (unread_.empty() && unfetched_bytes() > 0)) {
    PESSOA_TRY(const bool is_there, started_ ? fetch(range_bytes_) : start());
    if (!is_there) return progress::gone;
  }
  // Zeros may pad a frame.
  if (expander_ && expander_->between_frames)
    unread_.remove_prefix(std::min(unread_.find_first_not_of('\0'), unread_.size()));
  if (unread_.empty() && unfetched_bytes() > 0) return progress::more;
  const bool input_has_ended = unread_.empty();
  if (input_has_ended && (!expander_ || expander_->between_frames)) {
    lines_.finish(each);
    return progress::finished;
  }
  std::array<char, line_piece_bytes>
      expanded; // NOLINT(cppcoreguidelines-pro-type-member-init): an output buffer
  auto piece = unread_.substr(0, line_piece_bytes);
  if (expander_) {
    const auto count = expander_->expand(unread_, expanded);
    if (!count || (*count == 0 && input_has_ended && !expander_->between_frames))
      return blocked(client_.name_of(object_.key) + " is cut off, or its compressed data are damaged",
                     "replace or delete the object");
    piece = {expanded.data(), *count};
  } else {
    unread_.remove_prefix(piece.size());
  }
  if (!is_checked_ && !piece.empty()) {
    PESSOA_CHECK(check_is_text(piece, "the content of " + client_.name_of(object_.key)));
    is_checked_ = true;
  }
  const auto skipped = std::min(to_skip_, std::ssize(piece));
  to_skip_ -= skipped;
  lines_.feed(piece.substr(static_cast<size_t>(skipped)), each);
  return progress::more;
}

} // namespace pessoa::connect
