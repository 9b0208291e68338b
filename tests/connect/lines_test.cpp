#include "services/connect/connectors/lines.hpp"

#include <catch2/catch.hpp>

using namespace pessoa::connect;

namespace {

struct collected {
  std::vector<std::string> lines;
  std::vector<int64_t> places;
  line_splitter::emit add = [this](const source_record& line) {
    lines.push_back(line.refusal.empty() ? line.record.value.value_or("null") : "bad");
    places.push_back(line.place);
  };
};

} // namespace

TEST_CASE("connect: lines do not depend on how their bytes arrive") {
  const std::string_view text = "\xef\xbb\xbfone\r\n\n0123456789abc\nt\rwo\nopen";
  const size_t piece = GENERATE(range(size_t{1}, size_t{40}));
  collected out;
  line_splitter splitter{0, false, 10};
  for (size_t at = 0; at < text.size(); at += piece)
    splitter.feed(text.substr(at, piece), out.add);
  CHECK(splitter.taken() == 28);
  splitter.finish(out.add);
  CHECK(out.lines == std::vector<std::string>{"one", "", "bad", "t\rwo", "open"});
  CHECK(out.places == std::vector<int64_t>{0, 8, 9, 23, 28});
}

TEST_CASE("connect: the late line break of a line that was taken unfinished makes no record") {
  collected out;
  line_splitter{4, true}.feed("\r\n\nnext\n", out.add);
  CHECK(out.lines == std::vector<std::string>{"", "next"});
}
