// Access rules as people type them. Not installed.
#pragma once

#include "schema/access/access_records.hpp"

namespace pessoa::client {

// "app" is "User:app".
std::string principal_named(const std::string& user);
// "pay*" is a prefix, and "*" every name.
access_rule rule_for(const std::string& user, access_operation operation, resource_kind kind,
                     const std::string& pattern);
std::string pattern_of(const access_rule& rule);

// Deletes the user, and those of `rules` that allow it something. Denials stay: a certificate with this name still logs in.
access_changed user_removal(const std::string& user, std::vector<access_rule> rules);

} // namespace pessoa::client
