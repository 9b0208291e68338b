#include "services/sql/operators/packed_items.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr size_t page_bytes_max = 512, page_node_bytes = tree_node_bytes + 2 * sizeof(std::string);

struct packed_entry {
  size_t begin, end; // in its page
  std::string_view item = {}, value = {};
};

packed_entry entry_at(std::string_view page, size_t begin) {
  auto rest = page.substr(begin);
  const auto item = take_view(rest), value = take_view(rest);
  return {begin, page.size() - rest.size(), item, value};
}

// Without that item, it is the empty range where the item belongs.
packed_entry seek_entry(std::string_view page, std::string_view item) {
  for (size_t begin = 0; begin < page.size();) {
    const auto entry = entry_at(page, begin);
    if (const auto order = entry.item.compare(item); order >= 0)
      return order == 0 ? entry : packed_entry{begin, begin};
    begin = entry.end;
  }
  return {page.size(), page.size()};
}

std::string pack_entry(std::string_view item, std::string_view value) {
  std::string out;
  out.reserve(item.size() + value.size() + 2);
  append_bytes(out, item);
  append_bytes(out, value);
  return out;
}

packed_items::resized overwrite(std::string& page, const packed_entry& at, std::string bytes) {
  const auto before = heap_bytes(page);
  if (at.end - at.begin == page.size())
    page.swap(bytes);
  else
    page.replace(at.begin, at.end - at.begin, bytes);
  if (page.size() < page.capacity() / 4) page.shrink_to_fit();
  return {before, heap_bytes(page)};
}

} // namespace

std::optional<std::string_view> packed_items::find(std::string_view item) const {
  const auto entry = seek_entry(page_of(item), item);
  return entry.begin < entry.end ? std::optional{entry.value} : std::nullopt;
}

void packed_items::scan(std::string_view from, const visitor& visit) const {
  const auto visit_page = [&visit](const std::string& page, size_t begin) {
    for (; begin < page.size(); begin = entry_at(page, begin).end)
      if (const auto entry = entry_at(page, begin); !visit(entry.item, entry.value)) return false;
    return true;
  };
  auto next = later_ ? later_->upper_bound(from) : pages::iterator{};
  const auto& page = page_of(from);
  if (!visit_page(page, seek_entry(page, from).begin) || !later_) return;
  while (next != later_->end() && visit_page(next->second, 0))
    ++next;
}

packed_items::resized packed_items::put(std::string_view item, std::string_view value) {
  auto& page = page_of(item);
  auto out = overwrite(page, seek_entry(page, item), pack_entry(item, value));
  if (page.size() > page_bytes_max) out.after = split(page);
  return out;
}

packed_items::resized packed_items::replace(std::string_view item, std::string_view value) {
  auto& page = page_of(item);
  const auto entry = seek_entry(page, item);
  PESSOA_ASSERT(entry.begin < entry.end);
  return overwrite(page, entry, pack_entry(item, value));
}

packed_items::resized packed_items::erase(std::string_view item) {
  auto& page = page_of(item);
  const auto entry = seek_entry(page, item);
  if (&page == &first_ || entry.end - entry.begin < page.size()) return overwrite(page, entry, {});
  const auto emptied = later_->extract(std::prev(later_->upper_bound(item)));
  if (later_->empty()) later_.reset();
  return {page_node_bytes + heap_bytes(emptied.key()) + heap_bytes(emptied.mapped()), 0};
}

// In its middle, unless it has only one entry. Returns the heap that the parts take.
size_t packed_items::split(std::string& page) {
  auto last = entry_at(page, 0);
  if (last.end == page.size()) return heap_bytes(page);
  auto next = entry_at(page, last.end);
  while (last.end < page.size() / 2 && next.end < page.size())
    last = std::exchange(next, entry_at(page, next.end));
  const auto shared = std::ranges::mismatch(last.item, next.item).in2 - next.item.begin();
  if (!later_) later_ = std::make_unique<pages>();
  const auto [added, is_new] =
      later_->emplace(next.item.substr(0, static_cast<size_t>(shared) + 1), page.substr(next.begin));
  PESSOA_ASSERT(is_new);
  page.substr(0, last.end).swap(page);
  return heap_bytes(page) + page_node_bytes + heap_bytes(added->first) + heap_bytes(added->second);
}

} // namespace pessoa::sql
