// The module libpessoa_parquet.so: Parquet files through Arrow's column readers and writers.
#include "services/lake/parquet_api.hpp"

#include <arrow/buffer.h>
#include <arrow/io/interfaces.h>
#include <arrow/memory_pool.h>
#include <parquet/column_reader.h>
#include <parquet/column_writer.h>
#include <parquet/file_reader.h>
#include <parquet/file_writer.h>

#include <algorithm>
#include <stdexcept>

namespace pessoa::lake {

namespace {

using parquet::LogicalType;
using parquet::Repetition;
using parquet::Type;
using parquet::schema::GroupNode;
using parquet::schema::Node;
using parquet::schema::NodePtr;

constexpr int64_t levels_per_read = 1024, read_buffers_bytes = 8 << 20;

class callback_output final : public arrow::io::OutputStream {
public:
  explicit callback_output(parquet_library::output to) : to_(std::move(to)) {}
  arrow::Status Close() override { return {}; }
  [[nodiscard]] bool closed() const override { return false; }
  [[nodiscard]] arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Status Write(const void* data, int64_t size) override {
    position_ += size;
    return to_({static_cast<const char*>(data), static_cast<size_t>(size)}) ? arrow::Status{}
                                                                            : arrow::Status::IOError("write");
  }
  using OutputStream::Write;

private:
  parquet_library::output to_;
  int64_t position_ = 0;
};

class callback_input final : public arrow::io::RandomAccessFile {
public:
  callback_input(int64_t size, parquet_library::input from) : from_(std::move(from)), size_(size) {}
  arrow::Status Close() override { return {}; }
  [[nodiscard]] bool closed() const override { return false; }
  [[nodiscard]] arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Result<int64_t> GetSize() override { return size_; }
  arrow::Status Seek(int64_t position) override {
    position_ = std::clamp<int64_t>(position, 0, size_);
    return {};
  }
  arrow::Result<int64_t> Read(int64_t size, void* into) override {
    size = std::min(size, size_ - position_);
    if (size > 0 && !from_(position_, {static_cast<char*>(into), static_cast<size_t>(size)}))
      return arrow::Status::IOError("read");
    position_ += size;
    return size;
  }
  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(int64_t size) override {
    ARROW_ASSIGN_OR_RAISE(
        auto buffer, arrow::AllocateBuffer(std::min(size, size_ - position_), arrow::system_memory_pool()));
    ARROW_RETURN_NOT_OK(Read(buffer->size(), buffer->mutable_data()));
    return std::shared_ptr<arrow::Buffer>{std::move(buffer)};
  }

private:
  parquet_library::input from_;
  int64_t size_, position_ = 0;
};

// -- schemas ---

NodePtr node_of(const field& of);

parquet::schema::NodeVector nodes_of(const fields& all) {
  parquet::schema::NodeVector out;
  std::ranges::transform(all, std::back_inserter(out), node_of);
  return out;
}

NodePtr node_of(const field& of) {
  const auto repetition = of.is_required ? Repetition::REQUIRED : Repetition::OPTIONAL;
  const auto leaf = [&](Type::type physical, std::shared_ptr<const LogicalType> logical = LogicalType::None(),
                        int size = -1) {
    return parquet::schema::PrimitiveNode::Make(of.name, repetition, std::move(logical), physical, size,
                                                of.id);
  };
  const auto repeated = [&](const char* name, std::shared_ptr<const LogicalType> logical) {
    return GroupNode::Make(of.name, repetition,
                           {GroupNode::Make(name, Repetition::REPEATED, nodes_of(of.parts))},
                           std::move(logical), of.id);
  };
  switch (of.kind) {
  case type_kind::boolean:
    return leaf(Type::BOOLEAN);
  case type_kind::int32:
    return leaf(Type::INT32);
  case type_kind::int64:
    return leaf(Type::INT64);
  case type_kind::float32:
    return leaf(Type::FLOAT);
  case type_kind::float64:
    return leaf(Type::DOUBLE);
  case type_kind::date:
    return leaf(Type::INT32, LogicalType::Date());
  case type_kind::timestamp:
  case type_kind::instant:
    return leaf(Type::INT64,
                LogicalType::Timestamp(of.kind == type_kind::instant, LogicalType::TimeUnit::MICROS));
  case type_kind::string:
    return leaf(Type::BYTE_ARRAY, LogicalType::String());
  case type_kind::uuid:
    return leaf(Type::FIXED_LEN_BYTE_ARRAY, LogicalType::UUID(), 16);
  case type_kind::binary:
    return leaf(Type::BYTE_ARRAY);
  case type_kind::decimal:
    if (const auto size = decimal_bytes(of.precision); size > 0)
      return leaf(Type::FIXED_LEN_BYTE_ARRAY, LogicalType::Decimal(of.precision, of.scale), size);
    return leaf(of.precision <= 9 ? Type::INT32 : Type::INT64, LogicalType::Decimal(of.precision, of.scale));
  case type_kind::record:
    return GroupNode::Make(of.name, repetition, nodes_of(of.parts), parquet::ConvertedType::NONE, of.id);
  case type_kind::list:
    return repeated("list", LogicalType::List());
  case type_kind::map:
    return repeated("key_value", LogicalType::Map());
  }
  throw std::logic_error{"a field has no kind"};
}

type_kind kind_of(Type::type physical) {
  switch (physical) {
  case Type::BOOLEAN:
    return type_kind::boolean;
  case Type::INT32:
    return type_kind::int32;
  case Type::INT64:
    return type_kind::int64;
  case Type::FLOAT:
    return type_kind::float32;
  case Type::DOUBLE:
    return type_kind::float64;
  case Type::BYTE_ARRAY:
  case Type::FIXED_LEN_BYTE_ARRAY:
    return type_kind::binary;
  default:
    throw std::runtime_error{"it has a column of the type INT96"};
  }
}

fields fields_of(const GroupNode& group) {
  fields out;
  for (int i = 0; i < group.field_count(); ++i) {
    const auto& node = *group.field(i);
    if (node.is_repeated() || node.field_id() < 0)
      throw std::runtime_error{"its column " + node.name()
                               + " has no field id, or is a list without three levels"};
    auto& added = out.emplace_back(
        field{.name = node.name(), .id = node.field_id(), .is_required = node.is_required()});
    if (node.is_primitive()) {
      added.kind = kind_of(static_cast<const parquet::schema::PrimitiveNode&>(node).physical_type());
      continue;
    }
    const auto& nested = static_cast<const GroupNode&>(node);
    const bool repeats =
        nested.field_count() == 1 && nested.field(0)->is_repeated() && nested.field(0)->is_group();
    added.parts = fields_of(repeats ? static_cast<const GroupNode&>(*nested.field(0)) : nested);
    added.kind = !repeats                         ? type_kind::record
                 : node.logical_type()->is_list() ? type_kind::list
                                                  : type_kind::map;
    if (added.parts.empty()) throw std::runtime_error{"its column " + node.name() + " has no field"};
  }
  return out;
}

// Calls `use` with an object of Arrow's type for the physical type.
template <class Use>
void with_data_type(Type::type physical, const Use& use) {
  switch (physical) {
  case Type::BOOLEAN:
    return use(parquet::BooleanType{});
  case Type::INT32:
    return use(parquet::Int32Type{});
  case Type::INT64:
    return use(parquet::Int64Type{});
  case Type::FLOAT:
    return use(parquet::FloatType{});
  case Type::DOUBLE:
    return use(parquet::DoubleType{});
  case Type::BYTE_ARRAY:
    return use(parquet::ByteArrayType{});
  default:
    return use(parquet::FLBAType{});
  }
}

// -- files ---

class file_writer final : public parquet_writer {
public:
  file_writer(const fields& columns, parquet_library::output to) {
    parquet::WriterProperties::Builder options;
    // A small dictionary is given up early for a column of unique values, which halves the time.
    options.memory_pool(arrow::system_memory_pool())
        ->compression(parquet::Compression::ZSTD)
        ->compression_level(1)
        ->dictionary_pagesize_limit(64 << 10)
        ->data_pagesize(256 << 10);
    file_ = parquet::ParquetFileWriter::Open(std::make_shared<callback_output>(std::move(to)),
                                             std::static_pointer_cast<GroupNode>(GroupNode::Make(
                                                 "table", Repetition::REQUIRED, nodes_of(columns))),
                                             options.build());
  }

  void write_group(const std::vector<leaf_values>& leaves) override {
    auto* group = file_->AppendRowGroup();
    for (const auto& leaf : leaves) {
      auto& column = *group->NextColumn();
      with_data_type(column.type(), [&]<class Data>(Data) {
        write(static_cast<parquet::TypedColumnWriter<Data>&>(column), leaf);
      });
    }
    group->Close();
  }
  void close() override { file_->Close(); }

private:
  template <class Data>
  static void write(parquet::TypedColumnWriter<Data>& column, const leaf_values& leaf) {
    using value = typename Data::c_type;
    const auto count = leaf.integers.size() + leaf.reals.size() + leaf.ends.size();
    const auto values = std::make_unique<value[]>(count);
    for (size_t i = 0; i < count; ++i) {
      if constexpr (std::is_integral_v<value>)
        values[i] = static_cast<value>(leaf.integers[i]);
      else if constexpr (std::is_floating_point_v<value>)
        values[i] = static_cast<value>(leaf.reals[i]);
      else if constexpr (std::is_same_v<value, parquet::ByteArray>)
        values[i] = leaf.bytes_at(i);
      else
        values[i] = value{reinterpret_cast<const uint8_t*>(leaf.bytes_at(i).data())};
    }
    column.WriteBatch(std::ssize(leaf.definitions), leaf.definitions.data(), leaf.repetitions.data(),
                      values.get());
  }

  std::unique_ptr<parquet::ParquetFileWriter> file_;
};

class file_reader final : public parquet_reader {
public:
  file_reader(int64_t size, parquet_library::input from) {
    const auto source = std::make_shared<callback_input>(size, std::move(from));
    parquet::ReaderProperties options{arrow::system_memory_pool()};
    const auto footer = parquet::ParquetFileReader::Open(source, options)->metadata();
    options.enable_buffered_stream();
    options.set_buffer_size(
        std::clamp<int64_t>(read_buffers_bytes / std::max(footer->num_columns(), 1), 32 << 10, 1 << 20));
    file_ = parquet::ParquetFileReader::Open(source, options, footer);
    columns_ = fields_of(*footer->schema()->group_node());
    cursors_.resize(static_cast<size_t>(footer->num_columns()));
  }

  [[nodiscard]] const fields& columns() const override { return columns_; }
  [[nodiscard]] int64_t row_count() const override { return file_->metadata()->num_rows(); }

  void read(size_t leaf, leaf_values& into) override {
    into.clear();
    auto& at = cursors_.at(leaf);
    while (!at.column || !at.column->HasNext()) {
      if (at.next_group == file_->metadata()->num_row_groups()) return;
      at.column = file_->RowGroup(at.next_group++)->Column(static_cast<int>(leaf));
    }
    with_data_type(at.column->type(), [&]<class Data>(Data) {
      read(static_cast<parquet::TypedColumnReader<Data>&>(*at.column), into);
    });
  }

private:
  struct cursor {
    int next_group = 0;
    std::shared_ptr<parquet::ColumnReader> column;
  };

  template <class Data>
  static void read(parquet::TypedColumnReader<Data>& column, leaf_values& into) {
    using value = typename Data::c_type;
    value values[levels_per_read];
    into.definitions.assign(levels_per_read, 0);
    into.repetitions.assign(levels_per_read, 0);
    int64_t count = 0;
    const auto levels =
        column.ReadBatch(levels_per_read, into.definitions.data(), into.repetitions.data(), values, &count);
    into.definitions.resize(static_cast<size_t>(levels));
    into.repetitions.resize(static_cast<size_t>(levels));
    for (const auto& each : std::span{values, static_cast<size_t>(count)}) {
      if constexpr (std::is_integral_v<value>)
        into.integers.push_back(each);
      else if constexpr (std::is_floating_point_v<value>)
        into.reals.push_back(each);
      else if constexpr (std::is_same_v<value, parquet::ByteArray>)
        into.add_bytes({reinterpret_cast<const char*>(each.ptr), each.len});
      else
        into.add_bytes(
            {reinterpret_cast<const char*>(each.ptr), static_cast<size_t>(column.descr()->type_length())});
    }
  }

  std::unique_ptr<parquet::ParquetFileReader> file_;
  fields columns_;
  std::vector<cursor> cursors_;
};

class arrow_library final : public parquet_library {
public:
  [[nodiscard]] std::unique_ptr<parquet_writer> open_writer(const fields& columns, output to) const override {
    return std::make_unique<file_writer>(columns, std::move(to));
  }
  [[nodiscard]] std::unique_ptr<parquet_reader> open_reader(int64_t size, input from) const override {
    return std::make_unique<file_reader>(size, std::move(from));
  }
};

} // namespace

} // namespace pessoa::lake

extern "C" [[gnu::visibility("default")]] const pessoa::lake::parquet_library* pessoa_parquet_1() {
  static const auto* const library = new pessoa::lake::arrow_library; // threads may outlive main()
  return library;
}
