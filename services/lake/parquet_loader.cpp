#include "services/lake/parquet_loader.hpp"

#include "schema/base/joined.hpp"

#include <dlfcn.h>
#include <filesystem>

namespace pessoa::lake {

namespace {

result<const parquet_library*> open_module() {
  constexpr const char* file = "libpessoa_parquet.so";
  std::error_code unknown;
  const auto own = std::filesystem::read_symlink("/proc/self/exe", unknown).parent_path();
  for (const auto& path : {own / file, own.parent_path() / "lib/pessoa" / file}) {
    if (!std::filesystem::exists(path, unknown)) continue;
    void* module = ::dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
    void* entry = module != nullptr ? ::dlsym(module, parquet_entry_name) : nullptr;
    if (entry == nullptr)
      return connect::blocked(joined("the module for Parquet cannot be loaded: ", ::dlerror()),
                              "install pessoa-connect again");
    return reinterpret_cast<const parquet_library* (*)()>(entry)();
  }
  return connect::blocked(joined("Iceberg tables need the module ", file, ", which this installation lacks"),
                          "install the package pessoa-connect; in a source tree, run scripts/build --lake");
}

} // namespace

result<const parquet_library*> load_parquet() {
  static const auto loaded = open_module();
  return loaded;
}

} // namespace pessoa::lake
