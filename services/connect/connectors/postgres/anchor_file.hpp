// libpq trusts an issuing authority only together with its root. It is given a copy of the CA file, in memory, in which each listed
// authority is a trust anchor.
#pragma once

#include <string>

namespace pessoa::connect {

class anchor_file {
public:
  explicit anchor_file(const std::string& ca_file);
  ~anchor_file();
  anchor_file(const anchor_file&) = delete;
  anchor_file& operator=(const anchor_file&) = delete;

  // Empty if no copy is needed or possible; libpq then reads the CA file, and reports its errors.
  [[nodiscard]] const std::string& path() const { return path_; }

private:
  int descriptor_ = -1;
  std::string path_;
};

} // namespace pessoa::connect
