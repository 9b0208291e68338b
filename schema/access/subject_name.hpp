// The subject of a certificate as a user name. Nodes spell it as in RFC 2253, such as CN=app,O=shop; other tools spell it differently.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

// The user name for a subject as OpenSSL, Java, Windows or a node prints it. None if `text` is no subject.
std::optional<std::string> normalize_subject(std::string_view text);

// Whether two subjects differ at most in spelling and in the order of their fields.
bool have_same_fields(std::string_view one, std::string_view other);

} // namespace pessoa
