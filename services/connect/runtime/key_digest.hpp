// The entries of a source's digest for the keys that `select` computes. docs/internals/formats/connect.md
#pragma once

namespace pessoa::connect {

// The name of the entry for a statement with FROM is this, followed by its topic. The checksum 0 stands for unchanged keys.
inline constexpr const char* topic_key_entry = "_key of ";
// For a statement without FROM, if it computes the key.
inline constexpr const char* common_key_entry = "_key";

} // namespace pessoa::connect
