// A tag that names no operator, and is not recorded. A row_node rereads its partition when this one or statement_tag changes.
// SQL needs both, because its released checksum takes some different statements for one.
#pragma once

namespace pessoa::streams {

inline constexpr const char* reread_tag = "#reread";
// Its text goes on with this and a digest, if the description of a topic decides results.
inline constexpr const char* reread_types_label = "; columns ";

} // namespace pessoa::streams
