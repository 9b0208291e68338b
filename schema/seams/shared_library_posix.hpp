// A library that is loaded at run time, and stays loaded. Its symbols, and those of the libraries that it needs, are not
// visible to any other library.
#pragma once

#include <dlfcn.h>

namespace pessoa {

class shared_library {
public:
  explicit shared_library(const char* file) : handle_(::dlopen(file, RTLD_NOW | RTLD_LOCAL)) {}

  // False if the library or one of the requested functions is missing.
  [[nodiscard]] bool is_loaded() const { return handle_ != nullptr; }

protected:
  template <class Function>
  Function* find(const char* name) {
    void* address = is_loaded() ? ::dlsym(handle_, name) : nullptr;
    if (address == nullptr) handle_ = nullptr;
    return reinterpret_cast<Function*>(address);
  }

private:
  void* handle_;
};

} // namespace pessoa
