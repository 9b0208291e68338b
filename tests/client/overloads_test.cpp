// Calls of released programs that a new overload could make ambiguous. Compiled alone, because they see only installed headers.
#include "pessoa/client.hpp"

#include <catch2/catch.hpp>

namespace pessoa::client::test {

TEST_CASE("consumer: to_string() takes a partition in braces") { CHECK(to_string({"t", 0}) == "t-0"); }

} // namespace pessoa::client::test
