#include "services/lake/avro_file.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/result.hpp"
#include "schema/base/varint.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <utility>
#include <zlib.h>

namespace pessoa::lake {

namespace {

constexpr std::string_view avro_magic{"Obj\1", 4};
constexpr size_t marker_bytes = 16, block_bytes_max = 256 << 20;
constexpr int raw_deflate = -15;

error damaged_avro(const std::string& why) { return {ec::invalid_record, why}; }

std::string deflated(std::string_view bytes) {
  z_stream stream{};
  ::deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, raw_deflate, 8, Z_DEFAULT_STRATEGY);
  std::string out(::deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  const int status = ::deflate(&stream, Z_FINISH);
  PESSOA_ASSERT(status == Z_STREAM_END, status);
  out.resize(stream.total_out);
  ::deflateEnd(&stream);
  return out;
}

result<void> append_inflated(std::string_view bytes, std::string& out) {
  z_stream stream{};
  ::inflateInit2(&stream, raw_deflate);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  int status = Z_OK;
  for (std::string piece(64 << 10, '\0'); status == Z_OK && out.size() < block_bytes_max;) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = static_cast<uInt>(piece.size());
    status = ::inflate(&stream, Z_NO_FLUSH);
    out.append(piece, 0, piece.size() - stream.avail_out);
  }
  ::inflateEnd(&stream);
  return status == Z_STREAM_END ? result<void>{} : damaged_avro("a block cannot be decompressed");
}

class avro_input {
public:
  explicit avro_input(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool is_at_end() const { return rest_.empty(); }
  result<std::string_view> take(size_t size) {
    if (size > rest_.size()) return damaged_avro("it ends too early");
    return std::exchange(rest_, rest_.substr(size)).substr(0, size);
  }
  result<int64_t> number() {
    const auto* begin = reinterpret_cast<const uint8_t*>(rest_.data());
    int64_t value = 0;
    const auto* end = read_varlong(begin, begin + rest_.size(), value);
    if (end == nullptr) return damaged_avro("it has a broken number");
    rest_.remove_prefix(static_cast<size_t>(end - begin));
    return value;
  }
  result<std::string_view> text() {
    PESSOA_TRY(const auto size, number());
    return take(static_cast<size_t>(size));
  }
  result<std::map<std::string, std::string>> properties() {
    std::map<std::string, std::string> out;
    for (;;) {
      PESSOA_TRY(auto count, number());
      if (count == 0) return out;
      if (count < 0) PESSOA_CHECK(number()); // the block's size
      for (; count != 0; count += count < 0 ? 1 : -1) {
        PESSOA_TRY(const auto name, text());
        PESSOA_TRY(out[std::string{name}], text());
      }
    }
  }

private:
  std::string_view rest_;
};

} // namespace

void avro_output::number(int64_t value) {
  uint8_t encoded[varlong_bytes_max];
  bytes.append(encoded, write_varlong(encoded, value));
}

void avro_output::text(std::string_view value) {
  number(std::ssize(value));
  bytes += value;
}

std::string make_avro_file(const json& schema, std::map<std::string, std::string> properties, size_t count,
                           std::string_view records) {
  properties["avro.schema"] = json_io::print(schema);
  properties["avro.codec"] = "deflate";
  const auto marker = digest_of(digest_kind::sha256, records).substr(0, marker_bytes);
  avro_output out{std::string{avro_magic}};
  out.array(properties, [&out](const auto& entry) {
    out.text(entry.first);
    out.text(entry.second);
  });
  out.bytes += marker;
  if (count == 0) return out.bytes;
  out.number(static_cast<int64_t>(count));
  out.text(deflated(records));
  return out.bytes + marker;
}

// A block is decoded as an array of records, which it is but for its framing.
result<void> read_avro_file(std::string_view file, const std::function<result<void>(const json&)>& visit) {
  if (!file.starts_with(avro_magic)) return damaged_avro("it is no Avro file");
  avro_input in{file.substr(avro_magic.size())};
  PESSOA_TRY(auto properties, in.properties());
  PESSOA_TRY(const auto marker, in.take(marker_bytes));
  const auto& codec = properties["avro.codec"];
  if (codec != "deflate" && codec != "null" && !codec.empty())
    return damaged_avro(
        "it is compressed with " + codec
        + "; set the table's write.avro.compression-codec and write.manifest.compression-codec to gzip");
  PESSOA_TRY(const auto schema,
             pessoa::registry::parse_schema(pessoa::registry::schema_format::avro,
                                            R"({"type":"array","items":)" + properties["avro.schema"] + '}'));
  while (!in.is_at_end()) {
    PESSOA_TRY(const auto count, in.number());
    PESSOA_TRY(const auto block, in.text());
    PESSOA_TRY(const auto end, in.take(marker_bytes));
    if (end != marker || count < 0) return damaged_avro("a block lacks its marker");
    if (count == 0) continue;
    avro_output array;
    array.number(count);
    if (codec == "deflate")
      PESSOA_CHECK(append_inflated(block, array.bytes));
    else
      array.bytes += block;
    array.number(0);
    std::string text;
    PESSOA_CHECK(schema->decode(array.bytes, text));
    for (const auto& record : json_io::parse<json>(text))
      PESSOA_CHECK(visit(record));
  }
  return {};
}

} // namespace pessoa::lake
