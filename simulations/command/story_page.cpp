#include "simulations/command/story_page.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_io.hpp"
#include "simulations/command/report.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <charconv>
#include <sstream>

namespace pessoa::sim {

// story_page.js, and the console's style and timeline; tools/console/embed.cmake defines it.
std::optional<std::string_view> embedded_file(std::string_view name);

namespace {

// A fault has only its sentence. It goes into the lane of the first node that it names.
int32_t first_node_in(std::string_view text) {
  int32_t node = -1;
  if (const auto at = text.find("node "); at != std::string_view::npos) {
    const auto [end, failure] = std::from_chars(text.data() + at + 5, text.data() + text.size(), node);
    if (end != text.data() + text.size() && *end == '.') return -1; // an address
  }
  return node;
}

// In the form of the HTTP API's events, with milliseconds from the start of the load.
nlohmann::ordered_json page_events(const outcome& of) {
  auto events = nlohmann::ordered_json::array();
  for (const auto& line : of.story) {
    if (line.at < of.load_began) continue;
    const auto text = line.event && line.text.empty() ? describe(*line.event, line.recorded_by) : line.text;
    events.push_back({{"time", static_cast<double>(line.at - of.load_began) / millisecond},
                      {"kind", line.event      ? to_string(line.event->kind)
                               : line.is_fault ? "fault"
                                               : "note"},
                      {"node", line.event ? line.event->node.value() : first_node_in(text)},
                      {"text", text}});
  }
  return events;
}

std::string page_data(const outcome& of, const std::string& replay) {
  auto data = json_io::parse<nlohmann::ordered_json>(json_line(of, std::nullopt));
  data["seed"] = std::to_string(of.seed); // JavaScript would round it
  data["why"] = of.why;
  data["allReadBack"] = of.all_read_back;
  data["replay"] = replay;
  data["endMs"] = of.virtual_seconds * 1000 - static_cast<double>(of.load_began) / millisecond;
  data["events"] = page_events(of);
  std::string escaped; // so that no text can end the element
  for (const char c : json_io::print(data, {.replaces_invalid_utf8 = true}))
    escaped += c == '<' ? std::string{"\\u003c"} : std::string{c};
  return escaped;
}

// A file cannot import, so the modules become one.
std::string page_script() {
  std::string script;
  for (const auto* name : {"dom.js", "format.js", "widgets.js", "timeline.js", "story_page.js"}) {
    std::istringstream source{std::string{*embedded_file(name)}};
    for (std::string line; std::getline(source, line);)
      if (!line.starts_with("import ")) script += line + '\n';
  }
  return script;
}

} // namespace

std::string story_page(const outcome& of, const std::string& replay) {
  const auto script = page_script();
  const auto style = *embedded_file("style.css");
  const auto hash = [](std::string_view text) { return to_base64(digest_of(digest_kind::sha256, text)); };
  return fmt::format(R"(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; require-trusted-types-for 'script'">
<title>Seed {} · Pessoa simulation</title>
<style>{}</style>
<main><noscript>This page needs JavaScript.</noscript></main>
<div id="toasts" role="status"></div>
<script type="application/json" id="run">{}</script>
<script type="module">{}</script>
</html>
)",
                     hash(script), hash(style), of.seed, style, page_data(of, replay), script);
}

} // namespace pessoa::sim
