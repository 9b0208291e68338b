# Finds the tools that `scripts/setup --tools` has put into third_party. scripts/setup and scripts/interop read this file.
export PATH=$PWD/third_party/tools/go/bin:$PWD/third_party/tools/node/bin:$PATH
