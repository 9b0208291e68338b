// A table without a catalog: version N + 1 is a file that is created only if it is absent. docs/internals/protocols/lake.md
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/lake/catalog.hpp"

#include <charconv>
#include <set>

namespace pessoa::lake {

namespace {

constexpr int64_t versions_kept = 10;
constexpr int load_attempts_max = 5;
constexpr const char *version_prefix = "metadata/v", *hint_name = "metadata/version-hint.text";

std::string version_name(int64_t number) { return joined(version_prefix, number, ".metadata.json"); }

int64_t leading_number(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

class file_catalog final : public catalog {
public:
  file_catalog(std::shared_ptr<file_store> store, surroundings world)
      : store_(std::move(store)), world_(std::move(world)) {}

  [[nodiscard]] const char* commit_method() const override { return "files"; }

  result<std::optional<table_metadata>> load() override {
    for (int attempt = 0; attempt < load_attempts_max; ++attempt) {
      PESSOA_TRY(const auto versions, list_versions());
      if (versions.empty()) return std::optional<table_metadata>{};
      PESSOA_TRY(auto newest, read_version(*versions.rbegin()));
      if (!newest) continue;
      if (newest->document.is_object()) return newest;
      return connect::blocked(
          newest->path + " is not JSON",
          "restore that file; if it cannot be, delete it to return to the version before");
    }
    return connect::unavailable("the versions in " + store_->location() + " keep changing");
  }

  result<void> create(fields columns, const json& properties) override {
    PESSOA_TRY(auto names, store_->list(""));
    std::erase_if(
        names, [](const std::string& name) { return name[name.rfind('/') + 1] == '.' || name == hint_name; });
    if (!names.empty()) {
      PESSOA_TRY(const auto versions, list_versions());
      if (!versions.empty()) return {};
      return connect::blocked(
          joined(store_->location(), " has files of another table or program, such as ", names.front()),
          "choose another place, or empty this one");
    }
    int32_t last_id = 0;
    assign_ids(columns, last_id);
    const auto first =
        new_metadata(world_.new_uuid(), store_->location(), columns, last_id, properties, world_.now_ms());
    PESSOA_CHECK(store_->create(version_name(1), json_io::print(first)));
    return {};
  }

  result<std::optional<table_metadata>> commit(const table_metadata& base, const json& updates) override {
    const auto name = version_name(base.number + 1);
    table_metadata next{base.document, store_->path_of(name), base.number + 1};
    apply_updates(next.document, updates, world_.now_ms());
    auto& log = next.document["metadata-log"];
    log.push_back({{"metadata-file", base.path}, {"timestamp-ms", base.document.at("last-updated-ms")}});
    while (std::ssize(log) > versions_kept)
      log.erase(log.begin());
    const auto text = json_io::print(next.document);
    next.bytes = text.size();
    PESSOA_TRY(const bool is_created, store_->create(name, text));
    if (!is_created) return std::optional<table_metadata>{};
    // The name may have been free because its version was deleted. The base was then deleted before it.
    PESSOA_TRY(const auto before, read_version(base.number));
    if (before && before->document == base.document) return std::optional{std::move(next)};
    PESSOA_CHECK(store_->remove(name));
    return std::optional<table_metadata>{};
  }

  // Some readers trust the hint. A folder cannot replace it conditionally, so the listing after the write decides.
  result<void> announce(const table_metadata& newest) override {
    auto number = newest.number;
    for (int attempt = 0; attempt < load_attempts_max; ++attempt) {
      PESSOA_TRY(const bool is_written, raise_hint(number));
      PESSOA_TRY(const auto versions, list_versions());
      if (versions.empty()) return {};
      if (is_written && *versions.rbegin() <= number)
        return delete_versions(versions, number - versions_kept);
      number = *versions.rbegin();
    }
    return connect::unavailable("another writer keeps changing " + store_->path_of(hint_name));
  }

  // The version before the newest stays, because the newest one's writer may be about to check it.
  result<bool> make_room(const table_metadata& newest) override {
    PESSOA_CHECK(announce(newest));
    PESSOA_TRY(const auto versions, list_versions());
    PESSOA_CHECK(delete_versions(versions, newest.number - 1));
    return !versions.empty() && *versions.begin() < newest.number - 1;
  }

private:
  result<std::set<int64_t>> list_versions() {
    PESSOA_TRY(const auto names, store_->list(version_prefix));
    std::set<int64_t> out;
    for (const auto& name : names) {
      const auto number =
          leading_number(std::string_view{name}.substr(std::string_view{version_prefix}.size()));
      if (name == version_name(number)) out.insert(number);
      if (number > 0 && name.ends_with(".gz.metadata.json"))
        return connect::blocked(store_->path_of(name) + " is compressed, and the sink cannot read it",
                                "decompress it as " + version_name(number)
                                    + ", and unset the table's write.metadata.compression-codec");
    }
    return out;
  }

  result<std::optional<table_metadata>> read_version(int64_t number) {
    PESSOA_TRY(const auto file, store_->read(version_name(number)));
    if (!file) return std::optional<table_metadata>{};
    return std::optional{table_metadata{json_io::try_parse<json>(file->content),
                                        store_->path_of(version_name(number)), number, file->content.size()}};
  }

  // False: another writer came between.
  result<bool> raise_hint(int64_t number) {
    const auto text = std::to_string(number); // some readers refuse a line break
    PESSOA_TRY(const auto hint, store_->read(hint_name));
    if (!hint) return store_->create(hint_name, text);
    if (hint->content == text) return true;
    if (const auto other = leading_number(hint->content); other > number) {
      PESSOA_TRY(const auto newer, store_->read(version_name(other)));
      if (newer) return false;
    }
    return store_->replace(hint_name, text, *hint);
  }

  // The oldest first, which commit() relies on.
  result<void> delete_versions(const std::set<int64_t>& versions, int64_t first_kept) {
    for (const auto number : versions)
      if (number < first_kept) PESSOA_CHECK(store_->remove(version_name(number)));
    return {};
  }

  std::shared_ptr<file_store> store_;
  surroundings world_;
};

} // namespace

std::unique_ptr<catalog> make_file_catalog(std::shared_ptr<file_store> store, surroundings world) {
  return std::make_unique<file_catalog>(std::move(store), std::move(world));
}

} // namespace pessoa::lake
