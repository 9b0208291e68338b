#include "services/lake/file_rewriter.hpp"

#include "schema/base/endian.hpp"
#include "schema/base/result.hpp"
#include "services/lake/data_reader.hpp"

#include <optional>

namespace pessoa::lake {

result<void> rewrite_files(table& of, table_content& content, const std::vector<std::string>& paths,
                           const row_layout& from, const row_layout& to, const table_options& options,
                           const field_defaults& defaults) {
  std::optional<data_writer> writer;
  const auto finish = [&]() -> result<void> {
    PESSOA_TRY(const auto written, writer->finish(of.store()));
    content.add(written);
    writer.reset();
    return {};
  };
  // Older rows first, so that the bounds of offsets and times stay narrow.
  auto in_order = paths;
  const auto time_id = from.columns()[*index_of(from.columns(), timestamp_column)].id;
  std::ranges::sort(in_order, {}, [&](const std::string& path) {
    const auto& bounds = content.files().at(path).file->statistics.lower_bounds;
    const auto found = bounds.find(time_id);
    const bool is_known = found != bounds.end() && found->second.size() == sizeof(int64_t);
    return is_known ? load_le<int64_t>(reinterpret_cast<const uint8_t*>(found->second.data())) : 0;
  });
  row migrated;
  for (const auto& path : in_order) {
    const auto& source = content.files().at(path);
    const row_visitor copy = [&](int64_t position, row& values) -> result<void> {
      if (source.is_dead(position)) return {};
      if (&from != &to) to.migrate(from, values, migrated, defaults);
      if (!writer) writer.emplace(to.columns(), of.new_name("data/", ".parquet"), source.file->partition);
      writer->add(&from != &to ? migrated : values);
      if (writer->buffered_bytes() < group_bytes_max(options)) return {};
      PESSOA_CHECK(writer->flush());
      return is_full(*writer, options) ? finish() : result<void>{};
    };
    if (source.dead_count < source.file->rows)
      PESSOA_CHECK(read_rows(of, *source.file, from.columns(), copy));
    PESSOA_CHECK(content.remove(path));
  }
  return writer ? finish() : result<void>{};
}

} // namespace pessoa::lake
