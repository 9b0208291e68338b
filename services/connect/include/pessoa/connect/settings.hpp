// A connector's section of the TOML file.
#pragma once

#include "pessoa/error.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>

namespace pessoa::connect {

// A text that is neither printed nor stored.
class secret {
public:
  enum class place : uint8_t { literal, variable, file };
  secret(place kind, std::string name) : kind_(kind), name_(std::move(name)) {}

  // Reads it again. A file's last line break does not count. The error is `blocked`.
  [[nodiscard]] client::result<std::string> reveal() const;
  [[nodiscard]] bool is_literal() const { return kind_ == place::literal; } // it stands in the TOML file

private:
  place kind_;
  std::string name_;
};

// Reading never fails: a mistake gives a neutral value, and is reported with its line when the connector has been constructed.
// So is a key that nobody has read.
class settings {
public:
  struct entry {
    std::variant<std::monostate, std::string, int64_t, bool, std::vector<std::string>, connect::secret> value;
    uint32_t line = 0;
  };
  // The keys of nested tables are joined with a dot.
  settings(std::string file, std::string section, std::string name, std::map<std::string, entry> entries);

  [[nodiscard]] const std::string& name() const { return name_; } // of the connector
  [[nodiscard]] bool has(const std::string& key);

  std::string text(const std::string& key); // required
  std::string text(const std::string& key, const std::string& fallback);
  std::vector<std::string> texts(const std::string& key); // required; one text, or a list
  // The first one is the default.
  std::string choice(const std::string& key, const std::vector<std::string>& allowed);
  bool flag(const std::string& key);
  int64_t number(const std::string& key, int64_t fallback, int64_t min, int64_t max);
  size_t bytes(const std::string& key, size_t fallback, size_t min, size_t max);                  // "16MiB"
  std::chrono::milliseconds duration(const std::string& key, std::chrono::milliseconds fallback); // "60s"
  // Absolute: a relative one begins in the TOML file's directory. Empty if it is not given.
  std::string path(const std::string& key);
  [[nodiscard]] std::string directory() const; // of the TOML file
  // { env = "NAME" } or { file = "PATH" }
  std::optional<connect::secret> secret(const std::string& key);
  std::optional<connect::secret> text_or_secret(const std::string& key);
  // "a.b" and "a.c" for the table "a".
  std::vector<std::string> keys_in(const std::string& table);

  void refuse(const std::string& key, const std::string& why);
  void require(const std::string& key);

  // The first mistake. Error: invalid_config.
  [[nodiscard]] client::result<void> verdict() const;
  [[nodiscard]] const std::map<std::string, entry>& entries() const { return entries_; }

private:
  template <class T>
  const T* find(const std::string& key, const char* expected);
  [[nodiscard]] client::error mistake(const std::string& key, const std::string& why) const;

  std::string file_, section_, name_;
  std::map<std::string, entry> entries_;
  std::set<std::string> asked_;
  std::optional<client::error> mistake_;
};

} // namespace pessoa::connect
