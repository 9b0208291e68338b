#include "simulations/run/knobs.hpp"

#include "client/core/client_config.hpp"
#include "schema/base/assert.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/topic_config.hpp"
#include "simulations/world/bucket.hpp"
#include "simulations/world/node_flags.hpp"
#include "simulations/world/streams.hpp"

namespace pessoa::sim {

namespace {

constexpr int tiny = 0, usual = 1, huge = 2;

} // namespace

int knobs::draw(bool drawn, const std::string& owner, std::string_view setting) const {
  if (!drawn) return usual;
  // One seed in ten is as people run it.
  if (seeded_random{seed_ ^ 0x6b6e6f6273}.below(10) == 0) return usual;
  auto name = owner + "/" + std::string{setting};
  seeded_random random{seed_ ^ uint64_t{crc32c(as_bytes(name))} << 32};
  auto number = random.below(4);
  return number == 0 ? tiny : number == 1 ? huge : usual;
}

void knobs::note(const std::string& owner, const std::map<std::string, std::string>& settings) {
  auto& line = drawn_[owner];
  line.clear();
  for (auto& [name, value] : settings)
    line += (line.empty() ? "" : " ") + name + "=" + value;
}

node::node_settings knobs::of_node(const std::string& address, const std::string& join, size_t index) {
  auto flags = node_flags(address, join);
  what_.sites.add_flags(index, flags);
  for (auto& info : node::setting_table()) {
    if (info.tiny.empty() || (info.name.starts_with("bucket-") && !what_.has_bucket())) continue;
    // Counters in offsets have to outlast the run, and a partition refuses transactional producers beyond its limit.
    if (what_.has_transactions() && (info.name == "offsets-retention" || info.name == "producers-max"))
      continue;
    auto drawn = draw(what_.draw_node, address, info.name);
    // A new coordinator waits a whole session for a dead member, which must be over within the run.
    if (drawn == huge && info.name == "group-session" && what_.group_newer_members > 0) continue;
    if (drawn == usual && !depends_on_machine(info)) continue;
    flags.emplace(info.name, drawn == huge ? info.huge : info.tiny);
  }
  for (auto& [name, value] : what_.node)
    flags[name] = value;
  if (what_.has_bucket()) flags["bucket"] = sim_bucket::address;
  note("node " + address, flags);
  if (what_.founders == 0) flags.emplace("listen-first", "off");
  auto loaded = node::load_settings({flags, {}, std::nullopt});
  PESSOA_ASSERT(loaded.ok(), loaded.error());
  // The records of a run would never fill the smallest memory that the setting allows.
  if (!what_.node.contains("bucket-memory") && draw(what_.has_bucket(), address, "bucket-memory") == tiny)
    loaded->settings.bucket_memory_bytes = 512U << 10U;
  return std::move(loaded->settings);
}

std::map<std::string, std::string> knobs::of_client(const std::string& name, const std::string& bootstrap) {
  std::map<std::string, std::string> out{{"bootstrap.servers", bootstrap}, {"auto.offset.reset", "earliest"}};
  for (auto& ends : client::settings_to_draw()) {
    auto drawn = draw(what_.draw_clients, name, ends.name);
    if (drawn != usual) out.emplace(ends.name, drawn == tiny ? ends.tiny : ends.huge);
  }
  constexpr const char* codecs[] = {"none", "none", "gzip", "snappy", "lz4", "zstd"};
  seeded_random random{seed_ ^ uint64_t{crc32c(as_bytes(name))} << 32};
  if (!what_.timeline || what_.draw_clients)
    out.emplace("compression.type", codecs[random.below(std::size(codecs))]);
  if (auto rack = what_.sites.rack_of_client(seed_, name); !rack.empty())
    out.emplace("client.rack", std::move(rack));
  for (auto& [setting, value] : what_.client)
    out[setting] = value;
  note(name, out);
  return out;
}

std::map<std::string, std::string> knobs::of_topic(const std::string& name, bool may_shrink) {
  std::map<std::string, std::string> out;
  for (auto& key : topic_config_keys()) {
    if (key.tiny.empty() || (!may_shrink && key.name.starts_with("retention."))) continue;
    if ((is_bucket_setting(key.name) && !what_.has_bucket()) || is_index_setting(key.name)) continue;
    auto drawn = draw(what_.draw_topics, name, key.name);
    if (drawn != usual) out.emplace(key.name, drawn == tiny ? key.tiny : key.huge);
  }
  for (auto& [setting, value] : what_.topic)
    out[setting] = value;
  note("topic " + name, out);
  return out;
}

} // namespace pessoa::sim
