// main() for a fuzz target without libFuzzer: NAME_replay DIRECTORY runs it once on each file there.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

int main(int argc, char** argv) {
  std::error_code unreadable;
  std::vector<std::filesystem::path> inputs;
  if (argc == 2) inputs.assign(std::filesystem::directory_iterator{argv[1], unreadable}, {});
  if (inputs.empty()) {
    std::cerr << "usage: NAME_replay DIRECTORY, with at least one input in it\n";
    return 2;
  }
  std::ranges::sort(inputs);
  for (const auto& path : inputs) {
    std::cerr << path.string() << '\n'; // the last line before a crash names its input
    std::ifstream file{path, std::ios::binary};
    if (!file) return 1;
    std::vector<uint8_t> input{std::istreambuf_iterator<char>{file}, {}};
    input.reserve(1); // libFuzzer never passes a null pointer
    LLVMFuzzerTestOneInput(input.data(), input.size());
  }
  return 0;
}
