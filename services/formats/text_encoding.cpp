#include "services/formats/text_encoding.hpp"

#include "schema/remedies.hpp"
#include "services/formats/input_option_table.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::formats {

namespace {

constexpr size_t piece_bytes = 64 << 10;

} // namespace

std::string describe_binary_file(std::string_view front, remedy_wording wording) {
  const auto save = "save the sheet as CSV in UTF-8 for " + remedy_text(remedy_code::format_csv, wording);
  if (front.starts_with("PK\x03\x04"))
    return "the input is a workbook (.xlsx, .ods) or a ZIP archive; " + save + ", or unpack the archive";
  if (front.starts_with("\xd0\xcf\x11\xe0")) return "the input is a workbook (.xls); " + save;
  if (front.starts_with("\x1f\x8b")) return "the input is compressed with gzip; pipe it through zcat";
  return {};
}

std::string suggest_encoding(std::string_view text, remedy_wording wording) {
  const auto option = [wording](std::string_view name) { return option_text("--encoding", wording, name); };
  if (text.find('\0') != std::string_view::npos)
    return "for UTF-16 without a byte-order mark, give " + option("UTF-16LE") + " or " + option("UTF-16BE");
  return "give its encoding, such as " + option("windows-1252") + " for Excel's plain CSV";
}

bool utf8_source::ready_within(std::chrono::milliseconds timeout) {
  return taken_ < ready_.size() || damage_ || has_ended_ || from_.ready_within(timeout);
}

result<size_t> utf8_source::read(char* into, size_t size) {
  if (!has_begun_) PESSOA_CHECK(read_mark());
  while (taken_ == ready_.size()) {
    if (damage_) return *damage_;
    if (has_ended_) return size_t{0};
    if (!decoder_) return from_.read(into, size);
    ready_.clear();
    taken_ = 0;
    PESSOA_CHECK(fill());
    convert();
  }
  auto count = std::min(size, ready_.size() - taken_);
  std::memcpy(into, ready_.data() + taken_, count);
  taken_ += count;
  return count;
}

result<void> utf8_source::fill() {
  auto before = raw_.size();
  raw_.resize(before + piece_bytes);
  auto got = from_.read(raw_.data() + before, piece_bytes);
  raw_.resize(before + (got ? *got : 0));
  if (!got) return got.error();
  has_ended_ = *got == 0;
  return {};
}

result<void> utf8_source::read_mark() {
  while (!has_ended_ && raw_.size() < 4)
    PESSOA_CHECK(fill());
  has_begun_ = true;
  const auto mark = marked_encoding(raw_);
  if (mark == "UTF-8" || (mark.empty() && encoding_.empty())) {
    ready_ = std::exchange(raw_, {}).substr(mark.empty() ? 0 : 3);
    return {};
  }
  PESSOA_TRY(decoder_, text_decoder::open(mark.empty() ? encoding_ : std::string{mark}));
  convert();
  return {};
}

void utf8_source::convert() {
  if (const auto taken = decoder_->take(raw_, ready_, has_ended_); !taken) damage_ = taken.error();
}

} // namespace pessoa::formats
