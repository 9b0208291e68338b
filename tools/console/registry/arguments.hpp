// The parts of a request to the registry, checked. An argument that we cannot honour is refused unless it is empty.
#pragma once

#include "services/program/json.hpp"
#include "services/registry/store/rules.hpp"
#include "tools/console/http/message.hpp"

#include <span>

namespace pessoa::console::rest {

using registry::outcome;
using registry::refusal;
using registry::refusal_code;

// For a fault of the request that has no code of its own in Confluent's API.
refusal http_refusal(int status, std::string message);

// Without the default context's prefix ":.:", so it may be empty. Refusal: invalid_subject, for another context.
outcome<std::string> unqualified(std::string_view subject);
// The same, but never empty.
outcome<std::string> subject_in(std::string_view text);
// A number, "latest" or -1. Refusal: invalid_version.
outcome<int32_t> version_in(std::string_view text);

// -- parameters ---

outcome<> refuse_unsupported_parameters(const request& from);
// True or false, in any case.
outcome<bool> flag(const request& from, const std::string& name);
outcome<std::string> subject_prefix(const request& from);

// The parameters `deleted` and `deletedOnly`.
enum class deleted_entries : uint8_t { hidden, included, only };
outcome<deleted_entries> deleted_entries_of(const request& from);
bool is_listed(bool is_deleted, deleted_entries wanted);

// The parameters `offset` and `limit`.
struct page {
  size_t offset = 0, limit = SIZE_MAX;

  template <class T>
  [[nodiscard]] std::span<const T> of(const std::vector<T>& all) const {
    const auto rest = std::span{all}.subspan(std::min(offset, all.size()));
    return rest.first(std::min(limit, rest.size()));
  }
};
outcome<page> page_of(const request& from);

// The parameter `format`.
enum class text_form : uint8_t { plain, serialized, resolved };
outcome<text_form> text_form_of(const request& from);

// -- bodies ---

// The subject is left empty.
outcome<registry::registration> registration_in(const request& from);
struct config_change {
  std::optional<registry::compatibility> level;
  std::optional<bool> validates;
  program::json answer; // also with the settings that are always in force
};
outcome<config_change> config_in(const request& from);
outcome<registry::write_mode> mode_in(const request& from);

} // namespace pessoa::console::rest
