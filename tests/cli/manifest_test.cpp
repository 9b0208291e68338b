#include "services/backup/manifest.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::backup;

namespace {

manifest example_manifest() {
  saved_topic topic{
      "orders", "AAAAAAAAAAAAAAAAAAAAAQ", 1234, 3, {{"retention.ms", "-1"}}, {{{1, 5, 9, 100, 77}}, {}}, {}};
  topic.groups[std::string{"100%41 \"\xff\0", 10}] = {{1, 7, "\xc3\x28%"}};
  return {"cluster", {{topic.name, topic}}};
}

} // namespace

TEST_CASE("manifest: group ids and metadata keep every byte", "[cli][backup]") {
  const auto written = example_manifest();
  const auto read = decode_manifest(encode_manifest(written));
  REQUIRE(read.ok());
  const auto& [id, offsets] = *read->topics.at("orders").groups.begin();
  CHECK(id == written.topics.at("orders").groups.begin()->first);
  CHECK(offsets.at(0).metadata == "\xc3\x28%");
  CHECK(encode_manifest(*read) == encode_manifest(written));
}

TEST_CASE("manifest: a changed byte is refused, or changes nothing", "[cli][backup]") {
  const auto text = encode_manifest(example_manifest());
  for (size_t i = 0; i < text.size(); ++i) {
    auto changed = text;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    if (const auto read = decode_manifest(changed)) CHECK(encode_manifest(*read) == text);
    if (i + 1 < text.size()) CHECK_FALSE(decode_manifest(text.substr(0, i)).ok());
  }
  CHECK_FALSE(decode_manifest(std::string(100'000, '[') + std::string(100'000, ']')).ok());
}

TEST_CASE("manifest: a topic id that is a path is refused", "[cli][backup]") {
  auto backup = example_manifest();
  backup.topics.at("orders").id = "../../../../etc/passwd";
  CHECK(decode_manifest(encode_manifest(backup)).error().code == ec::corrupt_data);
}

TEST_CASE("manifest: the fingerprint follows the content, not the time", "[cli][backup]") {
  auto topic = example_manifest().topics.at("orders");
  const auto before = topic.fingerprint();
  ++topic.saved_at_ms;
  CHECK(topic.fingerprint() == before);
  ++topic.partitions[0].stable.end;
  CHECK(topic.fingerprint() != before);
}
