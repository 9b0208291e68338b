#include "services/formats/text_encoding.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/endian.hpp"
#include "schema/remedies.hpp"

#include <kj/encoding.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

namespace pessoa::formats {

namespace {

constexpr size_t piece_bytes = 64 << 10;

error damaged(std::string what) {
  return {ec::invalid_argument, "the input is UTF-16 and damaged: " + std::move(what)};
}

} // namespace

std::string_view marked_encoding(std::string_view front) {
  using namespace std::string_view_literals;
  if (front.starts_with("\xff\xfe\0\0"sv) || front.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  if (front.starts_with("\xff\xfe"sv) || front.starts_with("\xfe\xff"sv)) return "UTF-16";
  if (front.starts_with("\xef\xbb\xbf"sv)) return "UTF-8";
  return {};
}

std::string describe_binary_file(std::string_view front, remedy_wording wording) {
  const auto save = "save the sheet as CSV in UTF-8 for " + remedy_text(remedy_code::format_csv, wording);
  if (front.starts_with("PK\x03\x04"))
    return "the input is a workbook (.xlsx, .ods) or a ZIP archive; " + save + ", or unpack the archive";
  if (front.starts_with("\xd0\xcf\x11\xe0")) return "the input is a workbook (.xls); " + save;
  if (front.starts_with("\x1f\x8b")) return "the input is compressed with gzip; pipe it through zcat";
  return {};
}

bool utf8_source::ready_within(std::chrono::milliseconds timeout) {
  bool buffered = taken_ < ready_.size() || (encoding_ == encoding::utf8 && !raw_.empty());
  return buffered || damage_ || from_.ready_within(timeout);
}

result<size_t> utf8_source::read(char* into, size_t size) {
  if (encoding_ == encoding::unknown) PESSOA_CHECK(find_out());
  while (taken_ == ready_.size()) {
    ready_.clear();
    taken_ = 0;
    if (encoding_ == encoding::utf8) {
      if (raw_.empty()) return from_.read(into, size); // nothing is left of the first look
      ready_.swap(raw_);
      continue;
    }
    if (damage_) return *damage_;
    PESSOA_TRY(bool more, fill());
    if (!more && raw_.empty()) return size_t{0};
    if (!more) return damaged("it ends within a character");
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
  auto at = [&](size_t i) { return i < raw_.size() ? static_cast<unsigned char>(raw_[i]) : 1; };
  auto mark = marked_encoding(raw_);
  bool wide = at(0) == 0 ? at(1) == 0 : at(1) == 0 && at(2) == 0;
  if (mark == "UTF-32" || (mark.empty() && wide))
    return error{ec::invalid_argument, "the input is UTF-32: 'iconv -f UTF-32 -t UTF-8' converts it"};
  if (mark == "UTF-16")
    encoding_ = at(0) == 0xff ? encoding::utf16_little : encoding::utf16_big;
  else if (mark.empty() && (at(0) == 0 || at(1) == 0))
    encoding_ = at(0) == 0 ? encoding::utf16_big : encoding::utf16_little;
  else
    encoding_ = encoding::utf8;
  raw_.erase(0, mark == "UTF-8" ? 3 : mark == "UTF-16" ? 2 : 0);
  if (encoding_ != encoding::utf8) convert();
  return {};
}

// As many characters as are whole.
void utf8_source::convert() {
  const auto load = encoding_ == encoding::utf16_little ? load_le<uint16_t> : load_be<uint16_t>;
  std::u16string units(raw_.size() / 2, u'\0');
  for (size_t i = 0; i < units.size(); ++i)
    units[i] = load(as_bytes(raw_).data() + 2 * i);
  if (!units.empty() && (units.back() & 0xfc00) == 0xd800) units.pop_back(); // its pair is still to come
  raw_.erase(0, 2 * units.size());
  const auto text = kj::decodeUtf16(kj::arrayPtr(std::as_const(units).data(), units.size()));
  if (text.hadErrors) damage_ = damaged("a surrogate is not part of a pair");
  // KJ writes such a surrogate as if it were a character.
  const auto is_surrogate = [](uint8_t first, uint8_t second) { return first == 0xed && second >= 0xa0; };
  ready_.append(text.begin(), std::adjacent_find(text.begin(), text.end(), is_surrogate));
}

} // namespace pessoa::formats
