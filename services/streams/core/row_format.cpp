#include "services/streams/core/row_format.hpp"

#include <algorithm>
#include <initializer_list>
#include <tuple>

namespace pessoa::streams {

namespace {

void append_flags(std::string& out, std::initializer_list<bool> flags) {
  int64_t bits = 0, next = 1;
  for (const bool flag : flags) {
    bits |= flag ? next : 0;
    next <<= 1;
  }
  append_number(out, bits);
}

void take_flags(std::string_view& in, std::initializer_list<bool*> flags) {
  auto bits = take_number(in);
  for (bool* flag : flags) {
    *flag = (bits & 1) != 0;
    bits >>= 1;
  }
}

} // namespace

// -- entries ---

detail::state_type row_entry::type() {
  const auto encode = [](const void* value, std::string& out) {
    const auto& row = *static_cast<const row_entry*>(value);
    append_number(out, row.generation);
    append_flags(out, {row.has_columns, row.is_bad, row.must_send});
    append_sized(out, row.columns);
    append_sized(out, row.items);
    append_sized(out, {}); // a field that is always empty
    return true;
  };
  const auto decode = [](std::string_view in) {
    row_entry row;
    row.generation = take_number(in);
    take_flags(in, {&row.has_columns, &row.is_bad, &row.must_send});
    row.columns = take_sized(in);
    row.items = take_sized(in);
    take_sized(in);
    return detail::make_box(std::move(row));
  };
  return {encode, decode};
}

detail::state_type row_progress::type() {
  const auto encode = [](const void* value, std::string& out) {
    const auto& of = *static_cast<const row_progress*>(value);
    for (const auto number : {of.position, of.group_offset, of.generation, of.rows, of.bad_rows,
                              of.read_until, static_cast<int64_t>(of.at)})
      append_number(out, number);
    append_number(out, 0); // a field that is always 0
    append_sized(out, of.statement);
    append_sized(out, of.output_ids);
    return true;
  };
  const auto decode = [](std::string_view in) {
    row_progress of;
    for (auto* number :
         {&of.position, &of.group_offset, &of.generation, &of.rows, &of.bad_rows, &of.read_until})
      *number = take_number(in);
    of.at = static_cast<step>(take_number(in));
    take_number(in);
    of.statement = take_sized(in);
    of.output_ids = take_sized(in);
    return detail::make_box(std::move(of));
  };
  return {encode, decode};
}

// -- contributions ---

void encode_items(std::vector<detail::contribution::item>& items, std::string& out) {
  out.clear();
  if (items.size() > 1)
    std::sort(items.begin(), items.end(), [](const auto& a, const auto& b) {
      return std::tie(a.grouping, a.group, a.value) < std::tie(b.grouping, b.group, b.value);
    });
  for (size_t begin = 0, end = 0; begin < items.size(); begin = end) {
    const auto& first = items[begin];
    while (end < items.size() && items[end].grouping == first.grouping && items[end].group == first.group)
      ++end;
    append_number(out, static_cast<int64_t>(first.grouping));
    append_sized(out, first.group);
    append_number(out, static_cast<int64_t>(end - begin));
    for (auto i = begin; i < end; ++i)
      append_sized(out, items[i].value);
  }
}

group_items take_group(std::string_view& items) {
  group_items out;
  out.grouping = static_cast<size_t>(take_number(items));
  out.group = take_sized(items);
  out.count = take_number(items);
  out.values = items;
  for (int64_t i = 0; i < out.count; ++i)
    take_sized(items);
  out.values.remove_suffix(items.size());
  return out;
}

void encode_change(const group_items& retracted, const group_items& added, std::string& out) {
  out.clear();
  append_number(out, retracted.count);
  out.append(retracted.values).append(added.values);
}

} // namespace pessoa::streams
