#include "protocol/access/decision.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <charconv>

namespace pessoa::protocol {

namespace {

struct ip_network {
  std::array<uint8_t, 16> address{};
  bool is_v6 = false;
  unsigned bits = 0;
};

std::optional<ip_network> parse_network(std::string_view text) {
  const auto slash = text.find('/');
  const std::string address{text.substr(0, slash)};
  ip_network out{.is_v6 = address.find(':') != address.npos};
  const unsigned bits_max = out.bits = out.is_v6 ? 128 : 32;
  if (address.find('\0') != address.npos
      || ::inet_pton(out.is_v6 ? AF_INET6 : AF_INET, address.c_str(), out.address.data()) != 1)
    return std::nullopt;
  if (slash == text.npos) return out;
  const auto read = std::from_chars(text.data() + slash + 1, text.data() + text.size(), out.bits);
  return read.ec == std::errc{} && read.ptr == text.data() + text.size() && out.bits <= bits_max
             ? std::optional{out}
             : std::nullopt;
}

// An address that cannot be read is denied by every rule and allowed by none.
bool host_matches(const access_rule& rule, std::string_view address) {
  if (rule.host == "*") return true;
  const auto network = parse_network(rule.host), peer = parse_network(address);
  if (!network || !peer) return rule.deny;
  for (unsigned bit = 0; bit < network->bits; ++bit)
    if (((network->address[bit / 8] ^ peer->address[bit / 8]) & (0x80U >> bit % 8)) != 0) return false;
  return network->is_v6 == peer->is_v6;
}

bool operation_matches(const access_rule& rule, access_operation asked) {
  using enum access_operation;
  if (rule.operation == all || rule.operation == asked) return true;
  if (rule.deny) return false;
  if (asked == describe_configs) return rule.operation == alter_configs;
  return asked == describe
         && (rule.operation == read || rule.operation == write || rule.operation == remove
             || rule.operation == alter);
}

bool is_for_every_name(const access_rule& rule) { return !rule.prefixed && rule.name == "*"; }

bool name_matches(const access_rule& rule, std::string_view name) {
  return rule.prefixed ? name.starts_with(rule.name) : is_for_every_name(rule) || rule.name == name;
}

bool is_admin(const access_state& state, const access_question& asked) {
  const auto* account = state.account_of(asked.principal);
  return account != nullptr && account->admin;
}

// All that fit the question but for the name.
std::vector<const access_rule*> rules_for(const access_state& state, const access_question& asked) {
  std::vector<const access_rule*> out;
  for (const auto principal : {asked.principal, std::string_view{"User:*"}})
    for (auto rule = state.rules.lower_bound({std::string{principal}, asked.kind});
         rule != state.rules.end() && rule->principal == principal && rule->kind == asked.kind; ++rule)
      if (operation_matches(*rule, asked.operation) && host_matches(*rule, asked.address))
        out.push_back(&*rule);
  return out;
}

} // namespace

bool is_host_pattern(std::string_view text) { return text == "*" || parse_network(text).has_value(); }

access_decision decide_access(const access_state& state, const access_question& asked) {
  if (is_admin(state, asked)) return {true};
  access_decision out;
  for (const auto* rule : rules_for(state, asked)) {
    if (!name_matches(*rule, asked.name)) continue;
    if (rule->deny) return {false, rule};
    if (!out.allowed) out = {true, rule};
  }
  return out;
}

const access_rule* find_wider_reader(const access_state& state, std::string_view copy,
                                     std::string_view original) {
  constexpr std::string_view everybody = "User:*";
  const auto is_about = [](const access_rule& rule, std::string_view topic) {
    return rule.kind == resource_kind::topic && operation_matches(rule, access_operation::read)
           && name_matches(rule, topic);
  };
  std::vector<const access_rule*> readers, allowing, denying;
  for (const auto& rule : state.rules) {
    if (!rule.deny && is_about(rule, copy)) readers.push_back(&rule);
    if (is_about(rule, original)) (rule.deny ? denying : allowing).push_back(&rule);
  }
  for (const auto* reader : readers) {
    const auto includes = [&](const access_rule* rule) {
      return rule->principal == everybody || rule->principal == reader->principal;
    };
    const auto covers = [&](const access_rule* rule) {
      return includes(rule) && (rule->host == "*" || rule->host == reader->host);
    };
    // A denial of both topics opens no way round.
    const auto excludes = [&](const access_rule* rule) {
      return (includes(rule) || reader->principal == everybody) && !name_matches(*rule, copy);
    };
    if (!is_admin(state, {reader->principal})
        && (std::ranges::none_of(allowing, covers) || std::ranges::any_of(denying, excludes)))
      return reader;
  }
  return nullptr;
}

bool may_access_some(const access_state& state, const access_question& asked) {
  const auto rules = rules_for(state, asked);
  const auto is_effective = [&rules](const access_rule* allowing) {
    const bool is_one_name = !allowing->prefixed && !is_for_every_name(*allowing);
    return !allowing->deny && std::ranges::none_of(rules, [&](const access_rule* other) {
      return other->deny
             && (is_for_every_name(*other)
                 || ((is_one_name || (other->prefixed && allowing->prefixed))
                     && name_matches(*other, allowing->name)));
    });
  };
  return is_admin(state, asked) || std::ranges::any_of(rules, is_effective);
}

bool may_access_all(const access_state& state, const access_question& asked) {
  const auto rules = rules_for(state, asked);
  return is_admin(state, asked)
         || (std::ranges::none_of(rules, &access_rule::deny)
             && std::ranges::any_of(rules, [](const auto* rule) { return is_for_every_name(*rule); }));
}

} // namespace pessoa::protocol
