// An ordered map of bytes whose entries lie side by side in small pages, so that each costs little more than its bytes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::sql {

class packed_items {
public:
  // False ends the scan. It may call replace() for its item, which ends its views.
  using visitor = std::function<bool(std::string_view item, std::string_view value)>;
  // The heap that the changed pages took, and take now.
  struct resized {
    size_t before = 0, after = 0;
  };

  [[nodiscard]] bool empty() const { return first_.empty() && !later_; }
  // The view is valid until the next change.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view item) const;
  // The items from `from` on.
  void scan(std::string_view from, const visitor& visit) const;

  // Their arguments may be views of an entry.
  resized put(std::string_view item, std::string_view value);
  resized erase(std::string_view item);
  // Requires: it has the item.
  resized replace(std::string_view item, std::string_view value);

private:
  using pages = std::map<std::string, std::string, std::less<>>; // by a bound below or at their items

  auto& page_of(this auto& self, std::string_view item) {
    if (!self.later_) return self.first_;
    const auto next = self.later_->upper_bound(item);
    return next == self.later_->begin() ? self.first_
                                        : std::forward_like<decltype(self)>(std::prev(next)->second);
  }
  size_t split(std::string& page);

  std::string first_;
  std::unique_ptr<pages> later_; // null or not empty, as is each of them
};

} // namespace pessoa::sql
