#include "tools/kubernetes/leftovers.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

using program::json;

// Helm writes the first key, and does not know the second.
constexpr const char *present_key = "objects", *earlier_key = "earlier-objects";

json objects_in(const json& state, const char* key) {
  auto objects = json_io::try_parse<json>(text_at(state, {"data", key}));
  return objects.is_array() ? objects : json::array();
}

client::result<void> store_earlier(release& of, const json& objects) {
  auto patch = json::object();
  patch["data"][earlier_key] = program::print(objects);
  return of.api().merge("configmaps", of.state_name(), patch);
}

std::string plural_of(const json& object) { return lower_case(text_at(object, {"kind"})) + 's'; }

client::result<void> remove_object(release& of, const json& earlier) {
  const auto kind = plural_of(earlier);
  const auto live = of.api().get(of.api().path_of(kind, name_of(earlier)));
  // The right to a PodMonitor comes and goes with it.
  if (!live && live.error().code == ec::denied && kind == "podmonitors") return {};
  if (!live) return live.error();
  if (live->is_null() || text_at(*live, {"metadata", "annotations", "helm.sh/resource-policy"}) == "keep")
    return {};
  of.term().say(joined("removing ", kind, '/', name_of(earlier), ", which the values no longer have"));
  return of.api().remove(kind, *live, "Background");
}

client::result<void> remove_fields(release& of, const json& earlier, const json& wanted) {
  auto rest = earlier;
  remove_stale_fields(rest, earlier, wanted);
  if (rest == earlier) return {};
  const auto kind = plural_of(earlier);
  return of.wait_until([&]() -> client::result<std::string> {
    PESSOA_TRY(const auto live, of.api().get(of.api().path_of(kind, name_of(earlier))));
    auto cleaned = live;
    remove_stale_fields(cleaned, earlier, wanted);
    if (cleaned == live) return std::string{};
    PESSOA_TRY(const bool is_replaced, of.api().replace(kind, cleaned));
    if (!is_replaced) return joined(kind, '/', name_of(earlier), " to stop changing");
    of.term().say(joined("removed from ", kind, '/', name_of(earlier), " what the values no longer have"));
    return std::string{};
  });
}

} // namespace

client::result<void> remember_objects(release& of, const json& state) {
  auto all = objects_in(state, earlier_key);
  const auto known = all.size();
  for (const auto& object : objects_in(state, present_key))
    if (std::find(all.begin(), all.end(), object) == all.end()) all.push_back(object);
  if (all.size() == known) return {};
  return store_earlier(of, all);
}

bool has_rolled_out(const json& state) { return !objects_in(state, earlier_key).empty(); }

client::result<void> remove_leftovers(release& of) {
  PESSOA_TRY(const auto state, of.api().get(of.api().path_of("configmaps", of.state_name())));
  const auto present = objects_in(state, present_key);
  if (present.empty())
    return with_remedy(ec::invalid_config,
                       joined("the ConfigMap ", of.state_name(), " does not list the release's objects"),
                       "upgrade again, with the chart of this image's release");
  for (const auto& earlier : objects_in(state, earlier_key)) {
    const auto wanted = std::find_if(present.begin(), present.end(), [&earlier](const json& each) {
      return plural_of(each) == plural_of(earlier) && name_of(each) == name_of(earlier);
    });
    PESSOA_CHECK(wanted == present.end() ? remove_object(of, earlier) : remove_fields(of, earlier, *wanted));
  }
  return store_earlier(of, present);
}

} // namespace pessoa::kubernetes
