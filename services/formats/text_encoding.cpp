#include "services/formats/text_encoding.hpp"

#include "schema/remedies.hpp"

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

bool utf8_source::ready_within(std::chrono::milliseconds timeout) {
  bool buffered = taken_ < ready_.size() || (encoding_ == text_encoding::utf8 && !raw_.empty());
  return buffered || damage_ || from_.ready_within(timeout);
}

result<size_t> utf8_source::read(char* into, size_t size) {
  if (!encoding_) PESSOA_CHECK(find_out());
  while (taken_ == ready_.size()) {
    ready_.clear();
    taken_ = 0;
    if (encoding_ == text_encoding::utf8) {
      if (raw_.empty()) return from_.read(into, size); // nothing is left of the first look
      ready_.swap(raw_);
      continue;
    }
    if (damage_) return *damage_;
    PESSOA_TRY(bool more, fill());
    if (!more && raw_.empty()) return size_t{0};
    if (!more)
      return error{ec::invalid_argument, "the input is UTF-16 and damaged: it ends within a character"};
    convert();
  }
  auto count = std::min(size, ready_.size() - taken_);
  std::memcpy(into, ready_.data() + taken_, count);
  taken_ += count;
  return count;
}

result<bool> utf8_source::fill() {
  auto before = raw_.size();
  raw_.resize(before + piece_bytes);
  auto got = from_.read(raw_.data() + before, piece_bytes);
  raw_.resize(before + (got ? *got : 0));
  if (!got) return got.error();
  return *got > 0;
}

result<void> utf8_source::find_out() {
  for (bool more = true; more && raw_.size() < 4;) {
    PESSOA_TRY(more, fill());
  }
  PESSOA_TRY(encoding_, take_encoding(raw_));
  if (encoding_ != text_encoding::utf8) convert();
  return {};
}

void utf8_source::convert() {
  if (const auto taken = take_utf16(raw_, *encoding_, ready_); !taken) damage_ = taken.error();
}

} // namespace pessoa::formats
