// Which file has created a thing, and which files list it. A file prunes only what it has created and no other file lists.
#pragma once

#include <compare>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace pessoa::cli::apply {

// These words are stored, and are those of the output.
namespace kinds {
inline constexpr const char *topic = "topic", *queue = "queue", *user = "user", *rule = "acl",
                            *quota = "quota", *subject = "schema";
// Only in listings: a user that the file has listed, but not created, and that still exists.
inline constexpr const char* former_user = "former-user";
} // namespace kinds

struct resource {
  std::string kind, name;

  [[nodiscard]] std::string text() const { return kind + ' ' + name; }
  friend auto operator<=>(const resource&, const resource&) = default;
};

// Tells a thing from earlier ones of its name. Rules and quotas have none, nor have users and queues from before feature level 6.
struct identity {
  std::string id = {};
  bool is_first = true; // no earlier one is known
};

struct creator {
  std::string file;
  std::string id = {};     // as in identity; also empty if release 0.6 has recorded anything but a topic
  bool is_pending = false; // the creation is not confirmed, so the id is unknown

  [[nodiscard]] bool has_created(const identity& present) const {
    return id == present.id || (id.empty() && !is_pending && present.is_first);
  }
  friend bool operator==(const creator&, const creator&) = default;
};

struct ownership {
  std::map<resource, creator> creators;
  std::set<std::pair<resource, std::string>> listings; // with the file
};

} // namespace pessoa::cli::apply
