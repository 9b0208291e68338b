#include "connect/connectors/s3/object_reader.hpp"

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

constexpr int64_t range_bytes = 4 << 20;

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

std::unique_ptr<object_reader::expander> expander_for(const std::string& key) {
  if (key.ends_with(".zst")) return std::make_unique<zstd_expander>();
  if (key.ends_with(".gz")) return std::make_unique<gzip_expander>();
  return nullptr;
}

} // namespace

object_reader::object_reader(s3_client& client, s3_object object, int64_t taken, size_t line_bytes_max)
    : client_(client), object_(std::move(object)), expander_(expander_for(object_.key)),
      lines_(taken, false, line_bytes_max), fetched_(expander_ ? 0 : taken), to_skip_(expander_ ? taken : 0) {
}

object_reader::~object_reader() = default;

result<bool> object_reader::fetch() {
  const auto end = std::min(fetched_ + range_bytes, object_.size);
  PESSOA_TRY(auto answer,
             client_.send("GET", object_.key,
                          {{"If-Match", object_.etag}, {"Range", joined("bytes=", fetched_, '-', end - 1)}}));
  if (answer.status == 412 || answer.status == 416 || answer.status == 404) return false;
  if (!answer.succeeded()) return client_.failure("read", object_.key, answer);
  if (std::ssize(answer.body) != end - fetched_)
    return unavailable(joined(client_.name_of(object_.key), " gave ", answer.body.size(),
                              " bytes for a range of ", end - fetched_));
  unread_ = range_ = std::move(answer.body);
  fetched_ = end;
  return true;
}

result<object_reader::progress> object_reader::read(const line_splitter::emit& each) {
  if (unread_.empty() && unfetched_bytes() > 0) {
    PESSOA_TRY(const bool is_there, fetch());
    if (!is_there) return progress::gone;
  }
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
      return blocked(client_.name_of(object_.key) + " is cut off, or not compressed as its name says",
                     "replace or delete the object");
    piece = {expanded.data(), *count};
  } else {
    unread_.remove_prefix(piece.size());
  }
  const auto skipped = std::min(to_skip_, std::ssize(piece));
  to_skip_ -= skipped;
  if (lines_.fed() == 0) PESSOA_CHECK(check_line_encoding(piece, client_.name_of(object_.key)));
  lines_.feed(piece.substr(static_cast<size_t>(skipped)), each);
  return progress::more;
}

} // namespace pessoa::connect
